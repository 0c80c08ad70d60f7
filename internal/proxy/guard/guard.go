// Package guard decides when a proxy may forward writes to the master. It requests leases from the
// Sentinels. A lease is one Sentinel's commitment not to vote on that master for a time. While enough
// leases are valid, no leader can be elected, so the proxy never acknowledges a write that a replaced
// master has executed.
//
// A Guard is a pure state machine: it takes inputs and the time, and returns actions. The caller's
// clock must keep running while its machine is suspended, or an expired lease would still look valid.
package guard

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
)

// Route is the master's address with its config epoch. The zero value means that no master is known.
type Route struct {
	Addr  string // host:port, as the Sentinels announce it
	Epoch uint64
}

// Lease is the combined lease that the proxy's workers obey. A worker sends a write only while CanSend
// is set, and forwards the reply only if a clock reading taken after its arrival is before Until. Both
// apply only to connections that were opened for Route.
//
// Rule: P-35, P-36.
type Lease struct {
	Route     Route
	Until     time.Duration // 0 if too few Sentinels have granted a lease
	CanSend   bool          // new writes may be sent
	CanCommit bool          // open transactions may be completed
	Round     uint64        // increases with each published Lease; see Applied
	// Sync is on if each reply must also wait for replicas.
	Sync Sync
}

// Input is an event that a Guard handles. The set is sealed.
type Input interface{ isInput() }

type (
	// Tick says that NextDeadline has passed.
	Tick struct{}
	// Connected says that a connection to a Sentinel was established or re-established.
	Connected struct{ Source string }
	// Disconnected says that a Sentinel can no longer be queried. Its lease stays valid until it
	// expires.
	Disconnected struct{ Source string }
	// Notified says that a Sentinel should be queried immediately, for example because it has
	// announced that it stopped or resumed granting leases.
	Notified struct{ Source string }
	// LeaseReply is a gosentinel's reply to a Request.
	LeaseReply struct {
		Source  string
		Serial  int64
		Route   Route
		Granted time.Duration
		Voters  int
		Sync    Sync
		Voting  bool // its vote may still elect a leader
	}
	// Observation is the result of a Request to a Redis Sentinel, which grants no leases.
	Observation struct {
		Source          string
		Serial          int64
		Route           Route
		Voters          int
		RunID           string
		Vote            Vote          // its latest vote
		Leads           bool          // it leads a failover that has not yet promoted a replica, or that cannot be ruled out
		Forced          bool          // that failover is manual and needs no votes
		Switching       bool          // it switched masters between the queries, so its route and vote are unknown
		FailoverTimeout time.Duration // its failover-timeout for this master
	}
	// WriteWanted says that a client is writing or waiting to write.
	WriteWanted struct{}
	// Applied says that no worker still uses a Lease older than Round. Drained says that no write is
	// in flight.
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

// Action is a step that the proxy must perform for a Guard. The set is sealed.
type Action interface{ isAction() }

type (
	// Request sends SENTINEL LEASE. With a Duration of 0 it only queries the route.
	Request struct {
		Source   string
		Serial   int64
		Duration time.Duration
	}
	// Release ends the leases that were requested with this Serial or a lower one.
	Release struct {
		Source string
		Serial int64
	}
	// Publish replaces the Lease that the workers obey.
	Publish struct{ Lease Lease }
)

func (Request) isAction() {}
func (Release) isAction() {}
func (Publish) isAction() {}

const (
	idleAfter    = 5 * time.Second       // leases are not renewed after this long without a write
	idlePeriod   = time.Second           // how often an idle proxy polls the route
	drainMax     = 20 * time.Millisecond // how long CanCommit stays set during a drain
	reportTTL    = 10 * time.Second      // how long a Sentinel's reply counts
	maxEpochJump = 1 << 32               // an epoch further ahead than this is implausible and ignored
)

// DormantPeriod replaces idlePeriod for a proxy without clients. It must stay below reportTTL, and
// below the time for which a Sentinel remembers that a proxy listens for its notifications.
const DormantPeriod = 5 * time.Second

// Guard manages the leases for one master. Create it with New. It is not safe for concurrent use.
type Guard struct {
	duration time.Duration
	now      time.Duration
	serial   int64
	sources  []*source

	writeWantedAt time.Duration // when a client last wanted to write
	nextPoll      time.Duration
	dormant       bool
	route         Route
	olderSince    time.Duration // since when a majority has reported an older configuration than route, or 0

	sync syncMode

	published Lease
	drainEnd  time.Duration // when CanCommit ends; non-zero for as long as writes are being drained
	releases  []pendingRelease
}

// source is the state of one Sentinel.
type source struct {
	name           string
	connected      bool
	pending        []pendingRequest // requests without a reply, oldest first
	releasedSerial int64            // leases requested with this serial or a lower one are released
	route          Route            // from its latest reply
	voters         int
	repliedAt      time.Duration
	// requestedAt is when the request for its latest reply was sent.
	requestedAt time.Duration
	voting      bool // see LeaseReply
	sync        Sync
	grant       grant
	observed    observedState // zero unless it is a Redis Sentinel
}

type pendingRequest struct {
	serial     int64
	sentAt     time.Duration
	wantsLease bool
}

// grant is one source's lease. The zero value means none.
type grant struct {
	route  Route
	until  time.Duration
	record string // see Sync
}

// pendingRelease is a Release that waits until all workers have applied round, because an older Lease
// may rely on the grant. Its serial is fixed when it is queued, so it does not end a lease that the
// source has granted since.
type pendingRelease struct {
	round uint64
	Release
}

// New returns a Guard that requests leases of the given length. It starts idle.
func New(now, length time.Duration) *Guard {
	return &Guard{duration: length, now: now, writeWantedAt: now - idleAfter, nextPoll: now}
}

// SetLength changes the length of the leases that are requested from now on.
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

// NextDeadline returns when the next Tick is due.
func (g *Guard) NextDeadline() time.Duration {
	due := g.nextPoll
	if g.drainEnd > g.now {
		due = min(due, g.drainEnd)
	}
	return due
}

// Step applies one input and returns the actions to perform, in order.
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
			g.nextPoll = g.now // the client is waiting, so request leases immediately
		}
		g.writeWantedAt = g.now
	case Applied:
		out = g.handleApplied(in)
	}
	if g.now >= g.nextPoll {
		out = append(out, g.pollAll()...)
	}
	// A drain ends with the lease, because no further reply can be forwarded under it.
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

// isIdle reports whether no client has written for so long that leases are not renewed.
//
// Rule: P-11.
func (g *Guard) isIdle() bool { return g.now >= g.writeWantedAt+idleAfter }

// pollAll queries every connected source and schedules the next poll.
func (g *Guard) pollAll() (out []Action) {
	switch {
	case g.isIdle() && g.dormant:
		g.nextPoll = g.now + DormantPeriod
	case g.isIdle():
		g.nextPoll = g.now + idlePeriod
	default:
		g.nextPoll = g.now + g.duration/4
	}
	// Forget at most one departed source per poll, and none while it may be one of the voters.
	if k := slices.IndexFunc(g.sources, g.hasDeparted); k >= 0 && len(g.sources) > g.voters() {
		g.sources = slices.Delete(g.sources, k, k+1)
	}
	for _, s := range g.sources {
		if s.connected {
			out = append(out, g.request(s))
		}
	}
	return out
}

// hasDeparted reports whether s is disconnected, and neither its reply nor its lease still counts.
func (g *Guard) hasDeparted(s *source) bool {
	return !s.connected && !g.isFresh(s) && s.grant.until <= g.now
}

// maxPending limits the pending requests per source. Replies to older ones would come too late to be
// useful.
const maxPending = 64

// request records and returns a Request to s. An idle or draining proxy requests no lease.
func (g *Guard) request(s *source) Action {
	g.serial++
	length := g.duration
	if g.isIdle() || g.drainEnd != 0 {
		length = 0
	}
	if len(s.pending) == maxPending {
		s.pending = s.pending[1:]
	}
	// The lease is counted from before the request is sent, so it expires at the proxy before it
	// expires at the Sentinel.
	s.pending = append(s.pending, pendingRequest{g.serial, g.now, length > 0})
	return Request{Source: s.name, Serial: g.serial, Duration: length}
}

// handleLeaseReply records a gosentinel's reply, and accepts its lease or handles its refusal.
//
// Rule: P-22, P-26.
func (g *Guard) handleLeaseReply(in LeaseReply) {
	s, req := g.takePending(in.Source, in.Serial)
	if s == nil {
		return
	}
	s.route, s.voters, s.repliedAt, s.sync = in.Route, in.Voters, g.now, in.Sync
	s.voting = in.Voting
	s.observed = observedState{} // a Redis Sentinel may have been replaced in place by gosentinel
	g.updateRoute()
	g.updateSync()
	// In synchronous mode, a lease counts only if it names the replicas that must confirm writes.
	granted := in.Granted > 0 && (!g.sync.on || in.Sync.Record != "")
	switch {
	case in.Serial <= s.releasedSerial: // a queued or sent Release ends this lease too
	case !req.wantsLease:
		// A proxy that has just become idle still holds its last lease, which would delay the vote.
		if in.Voting && g.drainEnd == 0 && s.grant.until > g.now {
			g.handleRefusal(s)
		}
	case granted:
		// Counting 98% of the lease allows clock rates to differ by 2%.
		s.grant = grant{in.Route, req.sentAt + in.Granted*98/100, in.Sync.Record}
	case s.grant.until > g.now:
		g.handleRefusal(s)
	}
}

// takePending removes the request with this serial, and all older ones, from a source's pending
// requests. It returns the source and the request, or nil if the reply is unexpected.
func (g *Guard) takePending(source string, serial int64) (*source, pendingRequest) {
	s := g.find(source)
	if s == nil {
		return nil, pendingRequest{}
	}
	k := slices.IndexFunc(s.pending, func(r pendingRequest) bool { return r.serial == serial })
	if k < 0 {
		return nil, pendingRequest{}
	}
	req := s.pending[k]
	s.pending, s.requestedAt = s.pending[k+1:], req.sentAt
	return s, req
}

// updateRoute adopts the newest configuration that a source reports. One report suffices, because
// writing also needs enough leases for it. An older configuration is adopted only if no source reports
// a newer one and a majority has reported it for two lease durations. That happens after all Sentinels
// have lost their state.
//
// Rule: P-12, R-19.
func (g *Guard) updateRoute() {
	best := Route{}
	for _, s := range g.sources {
		implausible := g.route.Addr != "" && s.route.Epoch > g.route.Epoch+maxEpochJump
		if g.isFresh(s) && !implausible && (best.Addr == "" || s.route.Epoch > best.Epoch) {
			best = s.route
		}
	}
	switch {
	case best.Addr == "":
		return
	case g.route.Addr == "" || best.Epoch > g.route.Epoch:
		g.route, g.olderSince = best, 0
		return
	case best.Epoch == g.route.Epoch && g.isRouteReported(): // of two addresses in one epoch, keep the first
		g.olderSince = 0
		return
	}
	reporters := 0
	for _, s := range g.sources {
		if g.isFresh(s) && s.route == best {
			reporters++
		}
	}
	switch {
	case reporters < g.voters()/2+1:
		g.olderSince = 0
	case g.olderSince == 0:
		g.olderSince = g.now
	case g.now >= g.olderSince+2*g.duration:
		g.route, g.olderSince = best, 0
	}
}

// isRouteReported reports whether any source still reports the route. A route can disappear without a
// new epoch if the master gets another address or is monitored again.
func (g *Guard) isRouteReported() bool {
	return slices.ContainsFunc(g.sources, func(s *source) bool { return g.isFresh(s) && s.route == g.route })
}

// isFresh reports whether s has reported the master's address within reportTTL.
func (g *Guard) isFresh(s *source) bool { return s.route.Addr != "" && g.now < s.repliedAt+reportTTL }

// voters returns the highest number of voters in any fresh report.
func (g *Guard) voters() int {
	n := 1
	for _, s := range g.sources {
		if g.isFresh(s) {
			n = max(n, s.voters)
		}
	}
	return n
}

// leasesNeeded returns how many Sentinels can prevent an election: every majority includes one of them.
func (g *Guard) leasesNeeded() int { return g.voters() - g.voters()/2 }

// isRouteDisputed reports whether a source reports another address for the route's epoch. The proxy
// cannot know which of the two is the master, so it must not write.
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

// leaseEnd returns the time until which enough sources have granted a lease, or 0 if too few have.
//
// Rule: P-22.
func (g *Guard) leaseEnd() time.Duration {
	if g.route.Addr == "" || g.isRouteDisputed() || g.hasForcedFailover() {
		return 0
	}
	var ends []time.Duration
	for _, s := range g.sources {
		if g.hasLease(s) && !s.isRedisSentinel() {
			ends = append(ends, s.grant.until)
		}
	}
	ends = append(ends, g.observedLeaseEnds()...)
	need := g.leasesNeeded()
	if len(ends) < need {
		return 0
	}
	slices.Sort(ends)
	return ends[len(ends)-need]
}

// handleRefusal handles a source that no longer renews its lease, for example because a vote is
// waiting or it sees the master down. If the other leases suffice, this one is released. Otherwise the
// proxy drains: it sends no more writes, but keeps the lease so that it can forward the pending
// replies. It releases all leases when those have arrived, or at the latest when the combined lease
// ends.
//
// Rule: P-26.
func (g *Guard) handleRefusal(s *source) {
	was := s.grant
	s.grant = grant{}
	inUse := g.published.Until > g.now && g.published.Route == g.route
	if g.leaseEnd() == 0 && inUse {
		s.grant = was
		if g.drainEnd == 0 {
			g.drainEnd = g.now + drainMax
		}
		return
	}
	g.release(s)
}

// release stops counting the lease of s, and queues a Release for when the workers have applied the
// next Lease.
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

// handleApplied ends a completed drain, and returns the Releases that have waited for this round.
func (g *Guard) handleApplied(in Applied) (out []Action) {
	// Drained is final only once every worker obeys a Lease that forbids new writes.
	writesStopped := in.Round >= g.published.Round && !g.published.CanSend
	if g.drainEnd != 0 && in.Drained && writesStopped {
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

// publish returns a new Lease for the workers if it has changed, or if a queued Release waits for the
// next round.
func (g *Guard) publish() []Action {
	next := Lease{Route: g.route, Until: g.leaseEnd(), Round: g.published.Round}
	next.Sync = g.leaseSync(next.Until)
	next.CanSend = next.Until > 0 && g.drainEnd == 0
	next.CanCommit = next.CanSend || next.Until > 0 && g.now < g.drainEnd
	releaseWaits := len(g.releases) > 0 && g.releases[len(g.releases)-1].round > g.published.Round
	if next == g.published && !releaseWaits {
		return nil
	}
	invariant.That(next.Until == 0 || next.Until > g.now, "P-22", "an expired lease was published")
	next.Round++
	g.published = next
	return []Action{Publish{next}}
}
