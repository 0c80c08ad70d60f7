package guard

import (
	"slices"
	"time"
)

// observedLease is for how long an original is taken not to have helped anybody to be promoted,
// from the moment on that it was asked. One that is elected promotes two of its ticks
// later, of 52 ms at least.
//
// Rule: P-33.
const observedLease = 100 * time.Millisecond

// failoverTimeoutMargin is how much later than its limit a failover has ended for sure.
const failoverTimeoutMargin = 10 * time.Second

// Vote is what a Sentinel has voted last. The zero Vote is none.
type Vote struct {
	Epoch     uint64
	Candidate string // a run id
}

// observedState is what an original has shown last; the zero value is for Sentinels of ours.
type observedState struct {
	runID           string
	vote            Vote
	openVotes       []openVote // that may lead to somebody's promotion still
	leads           bool
	forced          bool
	failoverTimeout time.Duration
	requestedAt     time.Duration
}

// openVote is one that may come to something. The next one hides it: an original shows
// its last only.
type openVote struct {
	Vote
	seenAt time.Duration
}

// handleObservation takes what an original shows. While that is no failover, it counts for a moment as
// if it had promised something.
//
// Rule: P-31, P-32.
func (g *Guard) handleObservation(in Observation) {
	s, ask := g.takePending(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.observed.runID, s.observed.leads, s.observed.requestedAt, s.repliedAt, s.sync = in.RunID, in.Leads, ask.sentAt, g.now, Sync{}
	s.voting = false
	if !in.Switching { // else what it told before holds, so that it is heeded
		if in.Vote != s.observed.vote {
			s.observed.vote, s.observed.openVotes = in.Vote, append(s.observed.openVotes, openVote{in.Vote, g.now})
		}
		s.observed.forced, s.observed.failoverTimeout, s.route, s.voters = in.Forced, in.FailoverTimeout, in.Route, in.Voters
	}
	g.updateRoute()
	g.updateSync()
	switch {
	case in.Serial <= s.releasedSerial || !ask.wantsLease:
	case g.isQuiet(s) && !g.sync.on:
		s.grant = grant{route: g.route, until: ask.sentAt + observedLease*98/100}
	case s.grant.until > g.now:
		g.handleRefusal(s)
	}
}

// isQuiet reports whether nobody is on the way to be promoted by what an original shows:
// it leads nothing, and its votes have ended.
//
// Rule: P-32.
func (g *Guard) isQuiet(s *source) bool {
	s.observed.openVotes = slices.DeleteFunc(s.observed.openVotes, func(v openVote) bool { return g.hasEnded(v, s.observed.failoverTimeout) })
	return !s.observed.leads && len(s.observed.openVotes) == 0
}

// hasEnded reports whether a vote has led to the configuration that there is, or to
// nothing, as he says whom it was for, or as a failover would have ended long ago.
//
// Rule: P-32.
func (g *Guard) hasEnded(v openVote, limit time.Duration) bool {
	if v.Epoch <= g.route.Epoch || g.now >= v.seenAt+limit+failoverTimeoutMargin {
		return true
	}
	k := slices.IndexFunc(g.sources, func(o *source) bool { return o.observed.runID == v.Candidate })
	return k >= 0 && !g.sources[k].observed.leads && g.sources[k].observed.requestedAt > v.seenAt
}

// hasForcedFailover reports whether an original promotes somebody by hand: it needs nobody's vote for that, so
// that no promise keeps it from it.
//
// Rule: P-34.
func (g *Guard) hasForcedFailover() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return s.observed.forced && g.isFresh(s) })
}

// hasLease reports whether s has promised something that still holds.
func (g *Guard) hasLease(s *source) bool {
	return s.grant.route == g.route && s.grant.until > g.now && s.grant.record == g.sync.record
}

// observedLeaseEnds is till when originals are taken not to have helped anybody. They count only
// if none shows a failover, and beside Sentinels of ours only if each of these has
// promised something: ours promotes at once when it is elected, and only its own vote
// tells of it in time.
//
// Rule: P-30, P-31, P-34.
func (g *Guard) observedLeaseEnds() (ends []time.Duration) {
	known, ours := 0, 0
	for _, s := range g.sources {
		switch {
		case s.observed.runID == "" && s.repliedAt == 0: // nobody knows what it is
		case s.observed.runID == "" && !g.hasLease(s):
			return nil
		case s.observed.runID == "":
			known++
			ours++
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
	if ours > 0 && known < g.voters() {
		return nil
	}
	return ends
}
