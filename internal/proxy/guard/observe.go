package guard

import (
	"slices"
	"time"
)

// observedLease is how long after a query a quiet Redis Sentinel is assumed not to have contributed to
// a promotion. It is no guarantee: it relies on an elected Redis Sentinel promoting two timer ticks
// later, each of at least 52 ms.
//
// Rule: P-33.
const observedLease = 100 * time.Millisecond

// failoverTimeoutMargin is how long after failover-timeout a failover has certainly ended.
const failoverTimeoutMargin = 10 * time.Second

// Vote is a Sentinel's latest vote. The zero value means none.
type Vote struct {
	Epoch     uint64
	Candidate string // run ID
}

// observedState is the latest known state of a Redis Sentinel. It is zero for a gosentinel.
type observedState struct {
	runID           string
	vote            Vote
	openVotes       []openVote // votes that may still lead to a promotion
	leads           bool
	forced          bool
	failoverTimeout time.Duration
	requestedAt     time.Duration
}

func (s *source) isRedisSentinel() bool { return s.observed.runID != "" }

// openVote is a vote whose election may still be in progress. The Guard must remember it, because
// Redis Sentinel reports only its latest vote.
type openVote struct {
	Vote
	seenAt time.Duration
}

// handleObservation records the state of a Redis Sentinel. If that shows no possible promotion, it
// counts as a short lease, except in synchronous mode.
//
// Rule: P-31, P-32.
func (g *Guard) handleObservation(in Observation) {
	s, req := g.takePending(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.observed.runID, s.observed.leads, s.observed.requestedAt, s.repliedAt, s.sync = in.RunID, in.Leads, req.sentAt, g.now, Sync{}
	s.voting = false
	if !in.Switching { // otherwise keep its previous report, including a forced failover
		if in.Vote != s.observed.vote {
			s.observed.vote, s.observed.openVotes = in.Vote, append(s.observed.openVotes, openVote{in.Vote, g.now})
		}
		s.observed.forced, s.observed.failoverTimeout, s.route, s.voters = in.Forced, in.FailoverTimeout, in.Route, in.Voters
	}
	g.updateRoute()
	g.updateSync()
	switch {
	case in.Serial <= s.releasedSerial || !req.wantsLease:
	case g.isQuiet(s) && !g.sync.on:
		s.grant = grant{route: g.route, until: req.sentAt + observedLease*98/100}
	case s.grant.until > g.now:
		g.handleRefusal(s)
	}
}

// isQuiet reports whether a Redis Sentinel shows no possible promotion: it leads no failover, and all
// elections in which it voted have ended. It also forgets the votes of those elections.
//
// Rule: P-32.
func (g *Guard) isQuiet(s *source) bool {
	s.observed.openVotes = slices.DeleteFunc(s.observed.openVotes, func(v openVote) bool { return g.hasEnded(v, s.observed.failoverTimeout) })
	return !s.observed.leads && len(s.observed.openVotes) == 0
}

// hasEnded reports whether a vote can no longer lead to a promotion: the route has reached its epoch,
// the failover has timed out, or a later query shows that the candidate leads no failover.
//
// Rule: P-32.
func (g *Guard) hasEnded(v openVote, limit time.Duration) bool {
	if v.Epoch <= g.route.Epoch || g.now >= v.seenAt+limit+failoverTimeoutMargin {
		return true
	}
	k := slices.IndexFunc(g.sources, func(o *source) bool { return o.observed.runID == v.Candidate })
	return k >= 0 && !g.sources[k].observed.leads && g.sources[k].observed.requestedAt > v.seenAt
}

// hasForcedFailover reports whether a Redis Sentinel leads a manual failover. That needs no votes, so
// no lease can prevent it.
//
// Rule: P-34.
func (g *Guard) hasForcedFailover() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return s.observed.forced && g.isFresh(s) })
}

// hasLease reports whether s has an unexpired lease for the current route and synchronous record.
func (g *Guard) hasLease(s *source) bool {
	return s.grant.route == g.route && s.grant.until > g.now && s.grant.record == g.sync.record
}

// observedLeaseEnds returns when the leases inferred from Redis Sentinels end. They count only if no
// Redis Sentinel shows a possible promotion. In a mixed group, every voter must also have replied and
// every gosentinel must have granted a lease, because an elected gosentinel promotes immediately and
// only its own lease delays it.
//
// Rule: P-30, P-31, P-34.
func (g *Guard) observedLeaseEnds() (ends []time.Duration) {
	known, gosentinels := 0, 0
	for _, s := range g.sources {
		switch {
		case !s.isRedisSentinel() && s.repliedAt == 0: // it has never replied, so its kind is unknown
		case !s.isRedisSentinel() && !g.hasLease(s):
			return nil
		case !s.isRedisSentinel():
			known++
			gosentinels++
		default:
			known++
			if g.isFresh(s) && !g.isQuiet(s) {
				return nil
			}
			if g.hasLease(s) {
				ends = append(ends, s.grant.until)
			}
		}
	}
	if gosentinels > 0 && known < g.voters() {
		return nil
	}
	return ends
}
