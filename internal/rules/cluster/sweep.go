package cluster

import (
	"slices"
	"strings"
	"time"

	"gosentinel/quorum"
)

// Sweeper batches the re-evaluation of failed shards. The decision for one shard depends on all nodes of its cluster,
// so re-evaluating every failed shard after every reply would cost the cube of the cluster's size. Large clusters
// therefore do that work in periodic sweeps, between which the shards share one Decider.
//
// The parameter period of its methods is the result of SweepPeriod. A step is the handling of one input by the Sentinel.
//
// Rule: CL-44.
type Sweeper struct {
	next    time.Duration // the earliest time of the next sweep
	pending bool          // something has changed since the last one

	decider *Decider // shared by all shards; nil = to be computed
	reused  bool     // decider is from an earlier step
	// Computed counts the shared deciders, for tests of how cost grows.
	Computed int
}

// SweepPeriod is the least time between two sweeps: none below 10 shards, 100 ms from 200 on.
func SweepPeriod(shards int) time.Duration {
	return min(time.Duration(shards/10)*5*time.Millisecond, 100*time.Millisecond)
}

// Due is when the pending sweep runs; quorum.DistantFuture if there is none.
func (s *Sweeper) Due() time.Duration {
	if !s.pending {
		return quorum.DistantFuture
	}
	return s.next
}

// TryBegin reports whether a sweep may run now, and if so records it and discards the shared decider.
func (s *Sweeper) TryBegin(now, period time.Duration) bool {
	if now < s.next {
		return false
	}
	s.next, s.pending, s.decider = now+period, false, nil
	return true
}

// Postpone schedules a sweep that may not run yet, and reports whether that has changed Due.
func (s *Sweeper) Postpone() (isNew bool) {
	isNew, s.pending = !s.pending, true
	return isNew
}

// Share stores a decider that was computed in this step.
func (s *Sweeper) Share(d *Decider) {
	s.decider, s.reused = d, false
	s.Computed++
}

// DiscardDecider makes the next decision use current facts.
func (s *Sweeper) DiscardDecider() { s.decider = nil }

// EndStep marks the shared decider as possibly outdated, because the next input may change the facts. A small cluster
// discards it, since computing another is cheap.
func (s *Sweeper) EndStep(period time.Duration) {
	s.reused = true
	if period == 0 {
		s.decider = nil
	}
}

// Shared returns the shared decider, or nil if there is none or it is too old. isActing means that the Sentinel will act on the
// decision, and does not only report it.
func (s *Sweeper) Shared(now, period time.Duration, isActing bool) *Decider {
	maxAge := period
	if !isActing {
		maxAge *= 20 // longer than the second between routine sweeps, in clusters where that matters
	}
	isFromThisStep := isActing && !s.reused
	if s.decider != nil && (isFromThisStep || now-s.decider.Now < maxAge) {
		return s.decider
	}
	return nil
}

// Decide returns the decision of by for the shard at an index. It allows for the age of by if that is the shared decider.
func (s *Sweeper) Decide(by *Decider, index int, period time.Duration) Decision {
	d := by.Decide(index)
	if by != s.decider || !s.reused {
		return d // the decider has the current facts
	}
	// An outdated decision must not start an election.
	if d.Act != Wait && s.pending {
		return d.Outdated()
	}
	// Waking earlier would find the same decider, and so the same decision.
	if d.Until > 0 {
		d.Until = max(d.Until, by.Now+period)
	}
	return d
}

// IndexOf finds a shard by its name.
func (o *Outlook) IndexOf(name string) (index int, found bool) {
	return slices.BinarySearchFunc(o.Shards, name, func(s Lookout, name string) int { return strings.Compare(s.Name, name) })
}
