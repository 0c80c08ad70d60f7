// Package guard decides when a proxy may pass writes on to the master behind it. It
// asks the Sentinels for leases: promises not to vote for another master for a while.
// As long as enough of them have promised, nobody can be elected, so that no write is
// acknowledged by a master that has a successor.
//
// A Guard is a pure state machine: inputs and the time go in, actions come out. The
// clock must not stand still while its machine is suspended.
package guard

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
)

// Route is where the master is: an address with the epoch of its configuration. The
// zero Route is none.
type Route struct {
	Addr  string // host:port, as the Sentinels announce it
	Epoch uint64
}

// Lease is what those who carry writes go by. A write is sent while Sends is set, a
// reply to one is passed on if a clock read behind it is before Until, both only on
// connections that were opened for Route.
//
// Rule: P-35, P-36.
type Lease struct {
	Route Route
	Until time.Duration // 0 = there is none
	Sends bool
	Ends  bool   // transactions that have begun may be ended
	Round uint64 // of this one; see Passed
	// Sync is on if each reply must also wait for replicas.
	Sync Sync
}

// Input is anything that can happen to a Guard. The set is sealed.
type Input interface{ isInput() }

type (
	// Tick says that NextDeadline has passed.
	Tick struct{}
	// Found says that a Sentinel is connected; it may have been before.
	Found struct{ Source string }
	// Lost says that it is not to be asked any more. What it has promised stands.
	Lost struct{ Source string }
	// Bell says that it would answer otherwise than before.
	Bell struct{ Source string }
	// Told is its answer to an Ask.
	Told struct {
		Source  string
		Serial  int64
		Route   Route
		Granted time.Duration
		Voters  int
		Sync    Sync
		Voting  bool // its vote may still elect a leader
	}
	// Seen is what an original Sentinel, which promises nothing, shows after an Ask.
	Seen struct {
		Source string
		Serial int64
		Route  Route
		Voters int
		RunID  string
		Vote   Vote          // its last one
		Leads  bool          // a failover that has promoted nobody yet
		Forced bool          // it does so by hand, and needs no votes
		Moves  bool          // it was asked while it went from one master to another: it tells no more than that
		Limit  time.Duration // how long a failover may take
	}
	// Wanted says that somebody wants to write.
	Wanted struct{}
	// Passed says that nobody goes by a Lease of an earlier Round any more. Drained says
	// that no write waits for its reply, nor a transaction that may be ended for its end.
	Passed struct {
		Round   uint64
		Drained bool
	}
)

func (Tick) isInput()   {}
func (Found) isInput()  {}
func (Lost) isInput()   {}
func (Bell) isInput()   {}
func (Told) isInput()   {}
func (Seen) isInput()   {}
func (Wanted) isInput() {}
func (Passed) isInput() {}

// Action is anything that a Guard asks of the proxy. The set is sealed.
type Action interface{ isAction() }

type (
	// Ask sends SENTINEL LEASE. For 0 asks for nothing but the route.
	Ask struct {
		Source string
		Serial int64
		For    time.Duration
	}
	// Release gives back what was asked for with this Serial or an earlier one.
	Release struct {
		Source string
		Serial int64
	}
	// Show replaces the Lease that all go by.
	Show struct{ Lease Lease }
)

func (Ask) isAction()     {}
func (Release) isAction() {}
func (Show) isAction()    {}

const (
	restAfter  = 5 * time.Second // without a write, leases are not renewed
	restPeriod = time.Second     // between two looks at the route meanwhile
	drainMax   = 20 * time.Millisecond
	tellKept   = 10 * time.Second // for how long it counts what a Sentinel has told
	jumpMost   = 1 << 32          // an epoch so far ahead is not believed
)

// DormantPeriod replaces restPeriod for a proxy without clients. It must stay below tellKept, and
// below the time for which a Sentinel remembers that a proxy listens for its bell.
const DormantPeriod = 5 * time.Second

// Guard is that of one master. Make it with New; one caller at a time.
type Guard struct {
	length  time.Duration
	now     time.Duration
	serial  int64
	sources []*source

	wanted  time.Duration // when somebody last wanted to write
	nextAsk time.Duration
	dormant bool
	route   Route
	lowerAt time.Duration // since when a majority tells an older configuration than the route; 0 = none does

	sync syncMode

	shown    Lease
	drainEnd time.Duration // when transactions are not ended any more; 0 = no replies are waited for
	returns  []giveBack
}

// source is one Sentinel.
type source struct {
	name   string
	up     bool
	asked  []request // and not answered, the oldest first
	floor  int64     // what was asked for with this serial or an earlier one is given back
	told   Route     // its last answer
	voters int
	toldAt time.Duration
	// askedAt is when the request was sent that it answered last.
	askedAt time.Duration
	voting  bool // see Told
	sync    Sync
	grant   grant
	shows   shows // of an original
}

type request struct {
	serial int64
	at     time.Duration
	lease  bool // it asked for one
}

// grant is the promise of one source; the zero grant is none.
type grant struct {
	route  Route
	until  time.Duration
	record string // see Sync
}

// giveBack is a Release that waits until nobody goes by an earlier Lease than that of
// round. What s has promised since is counted on, and is not in it.
type giveBack struct {
	round uint64
	Release
}

// New makes the Guard of a proxy that asks for leases of this length, which began at
// now.
func New(now, length time.Duration) *Guard {
	return &Guard{length: length, now: now, wanted: now - restAfter, nextAsk: now}
}

// SetLength changes how long the leases are that it asks for from now on.
func (g *Guard) SetLength(d time.Duration) { g.length = d }

// SetDormant says whether the proxy has no clients. When that ends, the next Step queries all sources.
//
// Rule: P-150.
func (g *Guard) SetDormant(dormant bool) {
	if g.dormant && !dormant {
		g.nextAsk = g.now
	}
	g.dormant = dormant
}

// NextDeadline is when Tick is due.
func (g *Guard) NextDeadline() time.Duration {
	due := g.nextAsk
	if g.drainEnd > g.now {
		due = min(due, g.drainEnd)
	}
	return due
}

// Step applies one input and returns what to do, in order.
func (g *Guard) Step(now time.Duration, in Input) (out []Action) {
	g.now = max(g.now, now)
	switch in := in.(type) {
	case Found:
		s := g.find(in.Source)
		if s == nil {
			s = &source{name: in.Source}
			g.sources = append(g.sources, s)
		}
		s.up, s.asked = true, nil
		out = append(out, g.ask(s))
	case Lost:
		if s := g.find(in.Source); s != nil {
			s.up, s.asked = false, nil
		}
	case Bell:
		if s := g.find(in.Source); s != nil && s.up {
			out = append(out, g.ask(s))
		}
	case Told:
		g.hear(in)
	case Seen:
		g.see(in)
	case Wanted:
		if g.rests() {
			g.nextAsk = g.now // it waits for the answers
		}
		g.wanted = g.now
	case Passed:
		out = g.passed(in)
	}
	if g.now >= g.nextAsk {
		out = append(out, g.askAll()...)
	}
	if g.drainEnd != 0 && g.leaseEnd() == 0 {
		g.drainEnd = 0
		g.giveAllBack()
	}
	return append(out, g.show()...)
}

func (g *Guard) find(name string) *source {
	for _, s := range g.sources {
		if s.name == name {
			return s
		}
	}
	return nil
}

// rests reports whether nobody has written for so long that leases are not renewed.
//
// Rule: P-11.
func (g *Guard) rests() bool { return g.now >= g.wanted+restAfter }

func (g *Guard) askAll() (out []Action) {
	switch {
	case g.rests() && g.dormant:
		g.nextAsk = g.now + DormantPeriod
	case g.rests():
		g.nextAsk = g.now + restPeriod
	default:
		g.nextAsk = g.now + g.length/4
	}
	// One that is gone is remembered as long as it may be one of the voters.
	if k := slices.IndexFunc(g.sources, func(s *source) bool { return !s.up && !g.fresh(s) && s.grant.until <= g.now }); k >= 0 && len(g.sources) > g.voters() {
		g.sources = slices.Delete(g.sources, k, k+1)
	}
	for _, s := range g.sources {
		if s.up {
			out = append(out, g.ask(s))
		}
	}
	return out
}

// maxAsked bounds what one source may owe: its oldest answers would come too late.
const maxAsked = 64

func (g *Guard) ask(s *source) Action {
	g.serial++
	length := g.length
	if g.rests() || g.drainEnd != 0 {
		length = 0
	}
	if len(s.asked) == maxAsked {
		s.asked = s.asked[1:]
	}
	// What is promised counts from here, before the request has left.
	s.asked = append(s.asked, request{g.serial, g.now, length > 0})
	return Ask{Source: s.name, Serial: g.serial, For: length}
}

// hear takes the answer of a source.
//
// Rule: P-22, P-26.
func (g *Guard) hear(in Told) {
	s, ask := g.answered(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.told, s.voters, s.toldAt, s.sync = in.Route, in.Voters, g.now, in.Sync
	s.voting = in.Voting
	s.shows = shows{} // an original that was upgraded in its place is one no more
	g.follow()
	g.followSync()
	switch {
	case in.Serial <= s.floor:
	case !ask.lease:
		// A proxy that has just become idle still holds its last lease, which would delay the vote.
		if in.Voting && g.drainEnd == 0 && s.grant.until > g.now {
			g.refused(s)
		}
	case in.Granted > 0 && (!g.sync.on || in.Sync.Record != ""):
		// Clocks may differ by a fiftieth.
		s.grant = grant{in.Route, ask.at + in.Granted*98/100, in.Sync.Record}
	case s.grant.until > g.now:
		g.refused(s)
	}
}

// answered is who has answered an Ask, and what was asked; nil if nobody expects that.
func (g *Guard) answered(source string, serial int64) (*source, request) {
	s := g.find(source)
	if s == nil {
		return nil, request{}
	}
	k := slices.IndexFunc(s.asked, func(r request) bool { return r.serial == serial })
	if k < 0 {
		return nil, request{}
	}
	ask := s.asked[k]
	s.asked, s.askedAt = s.asked[k+1:], ask.at
	return s, ask
}

// follow takes over a newer configuration, told by whomever: writing needs the leases
// of enough. An older one needs that nobody tells a newer one any more, and a majority
// that tells it for twice the length of a lease: all Sentinels were set up anew.
//
// Rule: P-12, R-19.
func (g *Guard) follow() {
	best := Route{}
	for _, s := range g.sources {
		absurd := g.route.Addr != "" && s.told.Epoch > g.route.Epoch+jumpMost
		if g.fresh(s) && !absurd && (best.Addr == "" || s.told.Epoch > best.Epoch) {
			best = s.told
		}
	}
	switch {
	case best.Addr == "":
		return
	case g.route.Addr == "" || best.Epoch > g.route.Epoch:
		g.route, g.lowerAt = best, 0
		return
	case best.Epoch == g.route.Epoch && g.isTold(): // two are named in one epoch: the first stays
		g.lowerAt = 0
		return
	}
	tell := 0
	for _, s := range g.sources {
		if g.fresh(s) && s.told == best {
			tell++
		}
	}
	switch {
	case tell < g.voters()/2+1:
		g.lowerAt = 0
	case g.lowerAt == 0:
		g.lowerAt = g.now
	case g.now >= g.lowerAt+2*g.length:
		g.route, g.lowerAt = best, 0
	}
}

// isTold reports whether somebody names the route still. Its master may have got another address, or be monitored anew.
func (g *Guard) isTold() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return g.fresh(s) && s.told == g.route })
}

// fresh reports whether s has told of the master of late.
func (g *Guard) fresh(s *source) bool { return s.told.Addr != "" && g.now < s.toldAt+tellKept }

// voters is the largest number of voters that was told of late.
func (g *Guard) voters() int {
	n := 1
	for _, s := range g.sources {
		if g.fresh(s) {
			n = max(n, s.voters)
		}
	}
	return n
}

// disputed reports whether two addresses have the epoch of the route.
//
// Rule: P-12, S-7.
func (g *Guard) disputed() bool {
	for _, s := range g.sources {
		if g.fresh(s) && s.told.Epoch == g.route.Epoch && s.told.Addr != g.route.Addr {
			return true
		}
	}
	return false
}

// leaseEnd is till when enough sources have promised, 0 if they have not.
//
// Rule: P-22.
func (g *Guard) leaseEnd() time.Duration {
	if g.route.Addr == "" || g.disputed() || g.forced() {
		return 0
	}
	var ends []time.Duration
	for _, s := range g.sources {
		if g.promises(s) && s.shows.runID == "" {
			ends = append(ends, s.grant.until)
		}
	}
	ends = append(ends, g.observed()...)
	// As many as can prevent an election: whoever wins one needs the vote of one of these.
	need := g.voters() - g.voters()/2
	if len(ends) < need {
		return 0
	}
	slices.Sort(ends)
	return ends[len(ends)-need]
}

// refused is a source that renews nothing: it is asked for its vote, or sees the master
// down. Its promise is given back. If the others are too few, no more is sent, and all
// get theirs back as soon as the replies have come, at the latest when these leases end.
//
// Rule: P-26.
func (g *Guard) refused(s *source) {
	was := s.grant
	s.grant = grant{}
	if g.leaseEnd() == 0 && g.shown.Until > g.now && g.shown.Route == g.route {
		s.grant = was
		if g.drainEnd == 0 {
			g.drainEnd = g.now + drainMax
		}
		return
	}
	g.giveBack(s)
}

// giveBack has s get its promise back when nobody counts on it any more.
func (g *Guard) giveBack(s *source) {
	s.grant, s.floor = grant{}, g.serial
	g.returns = append(g.returns, giveBack{g.shown.Round + 1, Release{Source: s.name, Serial: s.floor}})
}

func (g *Guard) giveAllBack() {
	for _, s := range g.sources {
		if s.grant.until > g.now {
			g.giveBack(s)
		}
	}
}

// passed sends what has waited for that.
func (g *Guard) passed(in Passed) (out []Action) {
	if in.Drained && g.drainEnd != 0 && in.Round >= g.shown.Round && !g.shown.Sends {
		g.drainEnd = 0
		g.giveAllBack()
	}
	rest := g.returns[:0]
	for _, r := range g.returns {
		if r.round > in.Round {
			rest = append(rest, r)
			continue
		}
		out = append(out, r.Release)
	}
	g.returns = rest
	return out
}

// show tells all what to go by, if that has changed.
func (g *Guard) show() []Action {
	next := Lease{Route: g.route, Until: g.leaseEnd(), Round: g.shown.Round}
	next.Sync = g.shownSync(next.Until)
	next.Sends = next.Until > 0 && g.drainEnd == 0
	next.Ends = next.Sends || next.Until > 0 && g.now < g.drainEnd
	waits := len(g.returns) > 0 && g.returns[len(g.returns)-1].round > g.shown.Round
	if next == g.shown && !waits {
		return nil
	}
	invariant.That(next.Until == 0 || next.Until > g.now, "P-22", "an expired lease was published")
	next.Round++
	g.shown = next
	return []Action{Show{next}}
}
