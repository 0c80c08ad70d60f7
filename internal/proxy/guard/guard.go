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
	Route     Route
	Until     time.Duration // 0 = there is none
	CanSend   bool
	CanCommit bool   // transactions that have begun may be ended
	Round     uint64 // of this one; see Passed
	// Sync is on if each reply must also wait for replicas.
	Sync Sync
}

// Input is anything that can happen to a Guard. The set is sealed.
type Input interface{ isInput() }

type (
	// Tick says that NextDeadline has passed.
	Tick struct{}
	// Found says that a Sentinel is connected; it may have been before.
	Connected struct{ Source string }
	// Lost says that it is not to be asked any more. What it has promised stands.
	Disconnected struct{ Source string }
	// Bell says that it would answer otherwise than before.
	Notified struct{ Source string }
	// Told is its answer to an Ask.
	LeaseReply struct {
		Source  string
		Serial  int64
		Route   Route
		Granted time.Duration
		Voters  int
		Sync    Sync
		Voting  bool // its vote may still elect a leader
	}
	// Seen is what an original Sentinel, which promises nothing, shows after an Ask.
	Observation struct {
		Source          string
		Serial          int64
		Route           Route
		Voters          int
		RunID           string
		Vote            Vote          // its last one
		Leads           bool          // a failover that has promoted nobody yet
		Forced          bool          // it does so by hand, and needs no votes
		Switching       bool          // it was asked while it went from one master to another: it tells no more than that
		FailoverTimeout time.Duration // how long a failover may take
	}
	// Wanted says that somebody wants to write.
	WriteWanted struct{}
	// Passed says that nobody goes by a Lease of an earlier Round any more. Drained says
	// that no write waits for its reply, nor a transaction that may be ended for its end.
	Applied struct {
		Round   uint64
		Drained bool
	}
)

func (Tick) isInput()         {}
func (Connected) isInput()    {}
func (Disconnected) isInput() {}
func (Notified) isInput()     {}
func (LeaseReply) isInput()   {}
func (Observation) isInput()  {}
func (WriteWanted) isInput()  {}
func (Applied) isInput()      {}

// Action is anything that a Guard asks of the proxy. The set is sealed.
type Action interface{ isAction() }

type (
	// Ask sends SENTINEL LEASE. For 0 asks for nothing but the route.
	Request struct {
		Source   string
		Serial   int64
		Duration time.Duration
	}
	// Release gives back what was asked for with this Serial or an earlier one.
	Release struct {
		Source string
		Serial int64
	}
	// Show replaces the Lease that all go by.
	Publish struct{ Lease Lease }
)

func (Request) isAction() {}
func (Release) isAction() {}
func (Publish) isAction() {}

const (
	idleAfter    = 5 * time.Second // without a write, leases are not renewed
	idlePeriod   = time.Second     // between two looks at the route meanwhile
	drainMax     = 20 * time.Millisecond
	reportTTL    = 10 * time.Second // for how long it counts what a Sentinel has told
	maxEpochJump = 1 << 32          // an epoch so far ahead is not believed
)

// DormantPeriod replaces idlePeriod for a proxy without clients. It must stay below reportTTL, and
// below the time for which a Sentinel remembers that a proxy listens for its bell.
const DormantPeriod = 5 * time.Second

// Guard is that of one master. Make it with New; one caller at a time.
type Guard struct {
	duration time.Duration
	now      time.Duration
	serial   int64
	sources  []*source

	writeWantedAt time.Duration // when somebody last wanted to write
	nextPoll      time.Duration
	dormant       bool
	route         Route
	olderSince    time.Duration // since when a majority tells an older configuration than the route; 0 = none does

	sync syncMode

	published Lease
	drainEnd  time.Duration // when transactions are not ended any more; 0 = no replies are waited for
	releases  []pendingRelease
}

// source is one Sentinel.
type source struct {
	name           string
	connected      bool
	pending        []pendingRequest // and not answered, the oldest first
	releasedSerial int64            // what was asked for with this serial or an earlier one is given back
	route          Route            // its last answer
	voters         int
	repliedAt      time.Duration
	// requestedAt is when the request was sent that it answered last.
	requestedAt time.Duration
	voting      bool // see Told
	sync        Sync
	grant       grant
	observed    observedState // of an original
}

type pendingRequest struct {
	serial     int64
	sentAt     time.Duration
	wantsLease bool // it asked for one
}

// grant is the promise of one source; the zero grant is none.
type grant struct {
	route  Route
	until  time.Duration
	record string // see Sync
}

// pendingRelease is a Release that waits until nobody goes by an earlier Lease than that of
// round. What s has promised since is counted on, and is not in it.
type pendingRelease struct {
	round uint64
	Release
}

// New makes the Guard of a proxy that asks for leases of this length, which began at
// now.
func New(now, length time.Duration) *Guard {
	return &Guard{duration: length, now: now, writeWantedAt: now - idleAfter, nextPoll: now}
}

// SetLength changes how long the leases are that it asks for from now on.
func (g *Guard) SetLength(d time.Duration) { g.duration = d }

// SetDormant says whether the proxy has no clients. When that ends, the next Step queries all sources.
//
// Rule: P-150.
func (g *Guard) SetDormant(dormant bool) {
	if g.dormant && !dormant {
		g.nextPoll = g.now
	}
	g.dormant = dormant
}

// NextDeadline is when Tick is due.
func (g *Guard) NextDeadline() time.Duration {
	due := g.nextPoll
	if g.drainEnd > g.now {
		due = min(due, g.drainEnd)
	}
	return due
}

// Step applies one input and returns what to do, in order.
func (g *Guard) Step(now time.Duration, in Input) (out []Action) {
	g.now = max(g.now, now)
	switch in := in.(type) {
	case Connected:
		s := g.find(in.Source)
		if s == nil {
			s = &source{name: in.Source}
			g.sources = append(g.sources, s)
		}
		s.connected, s.pending = true, nil
		out = append(out, g.request(s))
	case Disconnected:
		if s := g.find(in.Source); s != nil {
			s.connected, s.pending = false, nil
		}
	case Notified:
		if s := g.find(in.Source); s != nil && s.connected {
			out = append(out, g.request(s))
		}
	case LeaseReply:
		g.handleLeaseReply(in)
	case Observation:
		g.handleObservation(in)
	case WriteWanted:
		if g.isIdle() {
			g.nextPoll = g.now // it waits for the answers
		}
		g.writeWantedAt = g.now
	case Applied:
		out = g.handleApplied(in)
	}
	if g.now >= g.nextPoll {
		out = append(out, g.pollAll()...)
	}
	if g.drainEnd != 0 && g.leaseEnd() == 0 {
		g.drainEnd = 0
		g.releaseAll()
	}
	return append(out, g.publish()...)
}

func (g *Guard) find(name string) *source {
	for _, s := range g.sources {
		if s.name == name {
			return s
		}
	}
	return nil
}

// isIdle reports whether nobody has written for so long that leases are not renewed.
//
// Rule: P-11.
func (g *Guard) isIdle() bool { return g.now >= g.writeWantedAt+idleAfter }

func (g *Guard) pollAll() (out []Action) {
	switch {
	case g.isIdle() && g.dormant:
		g.nextPoll = g.now + DormantPeriod
	case g.isIdle():
		g.nextPoll = g.now + idlePeriod
	default:
		g.nextPoll = g.now + g.duration/4
	}
	// One that is gone is remembered as long as it may be one of the voters.
	if k := slices.IndexFunc(g.sources, func(s *source) bool { return !s.connected && !g.isFresh(s) && s.grant.until <= g.now }); k >= 0 && len(g.sources) > g.voters() {
		g.sources = slices.Delete(g.sources, k, k+1)
	}
	for _, s := range g.sources {
		if s.connected {
			out = append(out, g.request(s))
		}
	}
	return out
}

// maxPending bounds what one source may owe: its oldest answers would come too late.
const maxPending = 64

func (g *Guard) request(s *source) Action {
	g.serial++
	length := g.duration
	if g.isIdle() || g.drainEnd != 0 {
		length = 0
	}
	if len(s.pending) == maxPending {
		s.pending = s.pending[1:]
	}
	// What is promised counts from here, before the request has left.
	s.pending = append(s.pending, pendingRequest{g.serial, g.now, length > 0})
	return Request{Source: s.name, Serial: g.serial, Duration: length}
}

// handleLeaseReply takes the answer of a source.
//
// Rule: P-22, P-26.
func (g *Guard) handleLeaseReply(in LeaseReply) {
	s, ask := g.takePending(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.route, s.voters, s.repliedAt, s.sync = in.Route, in.Voters, g.now, in.Sync
	s.voting = in.Voting
	s.observed = observedState{} // an original that was upgraded in its place is one no more
	g.updateRoute()
	g.updateSync()
	switch {
	case in.Serial <= s.releasedSerial:
	case !ask.wantsLease:
		// A proxy that has just become idle still holds its last lease, which would delay the vote.
		if in.Voting && g.drainEnd == 0 && s.grant.until > g.now {
			g.handleRefusal(s)
		}
	case in.Granted > 0 && (!g.sync.on || in.Sync.Record != ""):
		// Clocks may differ by a fiftieth.
		s.grant = grant{in.Route, ask.sentAt + in.Granted*98/100, in.Sync.Record}
	case s.grant.until > g.now:
		g.handleRefusal(s)
	}
}

// takePending is who has answered an Ask, and what was asked; nil if nobody expects that.
func (g *Guard) takePending(source string, serial int64) (*source, pendingRequest) {
	s := g.find(source)
	if s == nil {
		return nil, pendingRequest{}
	}
	k := slices.IndexFunc(s.pending, func(r pendingRequest) bool { return r.serial == serial })
	if k < 0 {
		return nil, pendingRequest{}
	}
	ask := s.pending[k]
	s.pending, s.requestedAt = s.pending[k+1:], ask.sentAt
	return s, ask
}

// updateRoute takes over a newer configuration, told by whomever: writing needs the leases
// of enough. An older one needs that nobody tells a newer one any more, and a majority
// that tells it for twice the length of a lease: all Sentinels were set up anew.
//
// Rule: P-12, R-19.
func (g *Guard) updateRoute() {
	best := Route{}
	for _, s := range g.sources {
		absurd := g.route.Addr != "" && s.route.Epoch > g.route.Epoch+maxEpochJump
		if g.isFresh(s) && !absurd && (best.Addr == "" || s.route.Epoch > best.Epoch) {
			best = s.route
		}
	}
	switch {
	case best.Addr == "":
		return
	case g.route.Addr == "" || best.Epoch > g.route.Epoch:
		g.route, g.olderSince = best, 0
		return
	case best.Epoch == g.route.Epoch && g.isRouteReported(): // two are named in one epoch: the first stays
		g.olderSince = 0
		return
	}
	tell := 0
	for _, s := range g.sources {
		if g.isFresh(s) && s.route == best {
			tell++
		}
	}
	switch {
	case tell < g.voters()/2+1:
		g.olderSince = 0
	case g.olderSince == 0:
		g.olderSince = g.now
	case g.now >= g.olderSince+2*g.duration:
		g.route, g.olderSince = best, 0
	}
}

// isRouteReported reports whether somebody names the route still. Its master may have got another address, or be monitored anew.
func (g *Guard) isRouteReported() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return g.isFresh(s) && s.route == g.route })
}

// isFresh reports whether s has told of the master of late.
func (g *Guard) isFresh(s *source) bool { return s.route.Addr != "" && g.now < s.repliedAt+reportTTL }

// voters is the largest number of voters that was told of late.
func (g *Guard) voters() int {
	n := 1
	for _, s := range g.sources {
		if g.isFresh(s) {
			n = max(n, s.voters)
		}
	}
	return n
}

// isRouteDisputed reports whether two addresses have the epoch of the route.
//
// Rule: P-12, S-7.
func (g *Guard) isRouteDisputed() bool {
	for _, s := range g.sources {
		if g.isFresh(s) && s.route.Epoch == g.route.Epoch && s.route.Addr != g.route.Addr {
			return true
		}
	}
	return false
}

// leaseEnd is till when enough sources have promised, 0 if they have not.
//
// Rule: P-22.
func (g *Guard) leaseEnd() time.Duration {
	if g.route.Addr == "" || g.isRouteDisputed() || g.hasForcedFailover() {
		return 0
	}
	var ends []time.Duration
	for _, s := range g.sources {
		if g.hasLease(s) && s.observed.runID == "" {
			ends = append(ends, s.grant.until)
		}
	}
	ends = append(ends, g.observedLeaseEnds()...)
	// As many as can prevent an election: whoever wins one needs the vote of one of these.
	need := g.voters() - g.voters()/2
	if len(ends) < need {
		return 0
	}
	slices.Sort(ends)
	return ends[len(ends)-need]
}

// handleRefusal is a source that renews nothing: it is asked for its vote, or sees the master
// down. Its promise is given back. If the others are too few, no more is sent, and all
// get theirs back as soon as the replies have come, at the latest when these leases end.
//
// Rule: P-26.
func (g *Guard) handleRefusal(s *source) {
	was := s.grant
	s.grant = grant{}
	if g.leaseEnd() == 0 && g.published.Until > g.now && g.published.Route == g.route {
		s.grant = was
		if g.drainEnd == 0 {
			g.drainEnd = g.now + drainMax
		}
		return
	}
	g.release(s)
}

// release has s get its promise back when nobody counts on it any more.
func (g *Guard) release(s *source) {
	s.grant, s.releasedSerial = grant{}, g.serial
	g.releases = append(g.releases, pendingRelease{g.published.Round + 1, Release{Source: s.name, Serial: s.releasedSerial}})
}

func (g *Guard) releaseAll() {
	for _, s := range g.sources {
		if s.grant.until > g.now {
			g.release(s)
		}
	}
}

// handleApplied sends what has waited for that.
func (g *Guard) handleApplied(in Applied) (out []Action) {
	if in.Drained && g.drainEnd != 0 && in.Round >= g.published.Round && !g.published.CanSend {
		g.drainEnd = 0
		g.releaseAll()
	}
	rest := g.releases[:0]
	for _, r := range g.releases {
		if r.round > in.Round {
			rest = append(rest, r)
			continue
		}
		out = append(out, r.Release)
	}
	g.releases = rest
	return out
}

// publish tells all what to go by, if that has changed.
func (g *Guard) publish() []Action {
	next := Lease{Route: g.route, Until: g.leaseEnd(), Round: g.published.Round}
	next.Sync = g.leaseSync(next.Until)
	next.CanSend = next.Until > 0 && g.drainEnd == 0
	next.CanCommit = next.CanSend || next.Until > 0 && g.now < g.drainEnd
	waits := len(g.releases) > 0 && g.releases[len(g.releases)-1].round > g.published.Round
	if next == g.published && !waits {
		return nil
	}
	invariant.That(next.Until == 0 || next.Until > g.now, "P-22", "an expired lease was published")
	next.Round++
	g.published = next
	return []Action{Publish{next}}
}
