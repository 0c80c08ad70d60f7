package guard

import (
	"slices"
	"time"
)

// window is for how long an original is taken not to have helped anybody to be promoted,
// from the moment on that it was asked. One that is elected promotes two of its ticks
// later, of 52 ms at least.
//
// Rule: P-33.
const window = 100 * time.Millisecond

// limitBeyond is how much later than its limit a failover has ended for sure.
const limitBeyond = 10 * time.Second

// Vote is what a Sentinel has voted last. The zero Vote is none.
type Vote struct {
	Epoch uint64
	For   string // a run id
}

// shows is what an original has shown last; the zero value is for Sentinels of ours.
type shows struct {
	runID   string
	vote    Vote
	open    []openVote // that may lead to somebody's promotion still
	leads   bool
	forced  bool
	limit   time.Duration
	askedAt time.Duration
}

// openVote is one that may come to something. The next one hides it: an original shows
// its last only.
type openVote struct {
	Vote
	seenAt time.Duration
}

// see takes what an original shows. While that is no failover, it counts for a moment as
// if it had promised something.
//
// Rule: P-31, P-32.
func (g *Guard) see(in Seen) {
	s, ask := g.answered(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.shows.runID, s.shows.leads, s.shows.askedAt, s.toldAt, s.sync = in.RunID, in.Leads, ask.at, g.now, Sync{}
	s.voting = false
	if !in.Moves { // else what it told before holds, so that it is heeded
		if in.Vote != s.shows.vote {
			s.shows.vote, s.shows.open = in.Vote, append(s.shows.open, openVote{in.Vote, g.now})
		}
		s.shows.forced, s.shows.limit, s.told, s.voters = in.Forced, in.Limit, in.Route, in.Voters
	}
	g.follow()
	g.followSync()
	switch {
	case in.Serial <= s.floor || !ask.lease:
	case g.isQuiet(s) && !g.sync.on:
		s.grant = grant{route: g.route, until: ask.at + window*98/100}
	case s.grant.until > g.now:
		g.refused(s)
	}
}

// isQuiet reports whether nobody is on the way to be promoted by what an original shows:
// it leads nothing, and its votes have ended.
//
// Rule: P-32.
func (g *Guard) isQuiet(s *source) bool {
	s.shows.open = slices.DeleteFunc(s.shows.open, func(v openVote) bool { return g.hasEnded(v, s.shows.limit) })
	return !s.shows.leads && len(s.shows.open) == 0
}

// hasEnded reports whether a vote has led to the configuration that there is, or to
// nothing, as he says whom it was for, or as a failover would have ended long ago.
//
// Rule: P-32.
func (g *Guard) hasEnded(v openVote, limit time.Duration) bool {
	if v.Epoch <= g.route.Epoch || g.now >= v.seenAt+limit+limitBeyond {
		return true
	}
	k := slices.IndexFunc(g.sources, func(o *source) bool { return o.shows.runID == v.For })
	return k >= 0 && !g.sources[k].shows.leads && g.sources[k].shows.askedAt > v.seenAt
}

// forced reports whether an original promotes somebody by hand: it needs nobody's vote for that, so
// that no promise keeps it from it.
//
// Rule: P-34.
func (g *Guard) forced() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return s.shows.forced && g.fresh(s) })
}

// promises reports whether s has promised something that still holds.
func (g *Guard) promises(s *source) bool {
	return s.grant.route == g.route && s.grant.until > g.now && s.grant.record == g.sync.record
}

// observed is till when originals are taken not to have helped anybody. They count only
// if none shows a failover, and beside Sentinels of ours only if each of these has
// promised something: ours promotes at once when it is elected, and only its own vote
// tells of it in time.
//
// Rule: P-30, P-31, P-34.
func (g *Guard) observed() (ends []time.Duration) {
	known, ours := 0, 0
	for _, s := range g.sources {
		switch {
		case s.shows.runID == "" && s.toldAt == 0: // nobody knows what it is
		case s.shows.runID == "" && !g.promises(s):
			return nil
		case s.shows.runID == "":
			known++
			ours++
		default:
			known++
			if g.fresh(s) && !g.isQuiet(s) {
				return nil
			}
			if g.promises(s) {
				ends = append(ends, s.grant.until)
			}
		}
	}
	if ours > 0 && known < g.voters() {
		return nil
	}
	return ends
}
