package disk

import (
	"fmt"
	"time"

	"gosentinel/quorum"
)

// StallAfter is how long a write may be in progress before it counts as stalled. That is far longer
// than a slow disk takes, and as long as the other Sentinels can wait.
const StallAfter = time.Second

// Tracker follows the write in progress. The daemon writes one state at a time, and starts the next
// as soon as a write has returned and the state has changed, so the core knows when each write began.
//
// Its methods take paused, the total time for which this process has not run. That time does not
// count toward a stall, because the result of the write may be waiting unread.
//
// Rule: R-8, E-14, E-17.
type Tracker struct {
	Returned     uint64        // the last change covered by a write that has returned, successfully or not
	BeganAt      time.Duration // start of the write in progress; must be quorum.DistantPast if there is none
	pausedBefore time.Duration // paused at that start

	Failing  bool // under strict-durability, the last write returned an error and is being retried
	Unsaved  bool // a required write has failed, and none has succeeded since
	Stalled  bool // the write has exceeded StallAfter, so this Sentinel does not lead
	Blocking bool // it is stalled, and a required change is waiting for it
}

// Begin records that a write starts now, unless one is in progress.
func (t *Tracker) Begin(now, paused time.Duration) {
	if t.BeganAt == quorum.DistantPast {
		t.BeganAt, t.pausedBefore = now, paused
	}
}

// Finish records that the write of seq has returned. If it has failed and effects must wait for
// its retry, it still counts as in progress.
func (t *Tracker) Finish(seq uint64, awaitsRetry bool) {
	t.Returned = max(t.Returned, seq)
	t.Failing = awaitsRetry
	if !awaitsRetry {
		t.BeganAt = quorum.DistantPast
	}
	if t.Stalled {
		t.Stalled, t.Blocking = awaitsRetry, t.Blocking && awaitsRetry
	}
}

// Due returns when Expire must be called unless the write returns first. required says that more
// than an advisory change is unsaved.
func (t *Tracker) Due(now, paused time.Duration, required bool) time.Duration {
	switch {
	case t.Blocking, t.BeganAt == quorum.DistantPast:
		return quorum.DistantFuture
	case !t.Stalled:
		return t.BeganAt + paused - t.pausedBefore + StallAfter + 1
	case required:
		return now
	}
	return quorum.DistantFuture
}

// Expire marks the write as stalled, and returns the warning to log.
func (t *Tracker) Expire(required bool) string {
	t.Stalled = true
	if !required {
		return "The data history has not been saved for more than a second. This Sentinel keeps serving, but cannot vote or lead a failover until the write completes. Check the disk"
	}
	t.Blocking = true
	if t.Failing {
		return "Configuration file writes have been failing for more than a second. This Sentinel does not lead a failover until one succeeds. Check disk space and permissions"
	}
	return "A configuration file write has stalled for more than a second. This Sentinel does not reply to clients or peers, or lead a failover, until it completes. Check the disk"
}

// Recovered returns the log line for the end of a stall.
func Recovered(took time.Duration) string {
	return fmt.Sprintf("Configuration file writes have recovered; the last write took %d ms", took.Milliseconds())
}

// SuspensionSpan is how long a VotingSuspension forbids all votes.
const SuspensionSpan = 5 * time.Second

// VotingSuspension restricts a Sentinel that cannot write its file at startup, because the file may
// lack votes from before the restart. The Sentinel gives no vote at first, and afterwards votes
// only above the epochs that it has seen in that time.
//
// Rule: E-45.
type VotingSuspension struct {
	Until time.Duration // must be quorum.DistantPast if voting was never suspended
	Floor quorum.Epoch  // the highest epoch seen before Until
}

// Forbids reports whether a vote in epoch must be refused. The caller calls Observe first.
func (s *VotingSuspension) Forbids(now time.Duration, epoch quorum.Epoch) bool {
	return s.Until != quorum.DistantPast && (now < s.Until || epoch <= s.Floor)
}

// Observe records an epoch from a peer.
func (s *VotingSuspension) Observe(now time.Duration, epoch quorum.Epoch) {
	if now < s.Until {
		s.Floor = max(s.Floor, epoch)
	}
}
