package proxyd

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	lookPeriod    = 10 * time.Second // how often the Sentinels are asked for each other
	forgetAfter   = time.Minute      // a Sentinel that is not there, and that no other knows
	sentinelsMost = 64
	shortHold     = 100 * time.Millisecond // a wait that is not worth a line in the log
	leaseLeast    = 200 * time.Millisecond
	leaseMost     = time.Second
	// observedLength has originals asked four times in the time that they are good for.
	observedLength = 100 * time.Millisecond
	holdMost       = 10 * time.Second
	holdBeyond     = 1500 * time.Millisecond // what a failover may take beyond down-after
)

// loop asks the Sentinels, and tells the proxy what its clients may do.
type loop struct {
	tracking
	g         *guard.Guard
	holder    string
	sentinels []*sentinel
	heard     chan heard
	passed    chan guard.Applied
	lookAt    time.Time
	polledAt  time.Time // when pollServers last queried the Sentinels
	polled    bool      // a Sentinel has replied to both of its queries
	shown     guard.Lease
	hurry     hurry
	heldAt    time.Time // since when a client has waited for a lease; zero if none waits
	byHand    byHand
	leaving   chan bool // whether another process takes over, which is answered there
	leaves    bool      // it does

	witness *witness // nil until the first topology
	login   loginCheck
	probe   masterProbe
	checkAt time.Time // when a dormant proxy next runs those two tests

	isolation isolationWatch

	masterChangedAt time.Time // when the master's announced address last changed

	// What the engine has.
	master           engine.Node
	round            uint64
	readOnly         bool // there is a read-only endpoint
	readOnlyTopology engine.Topology
	readers          []engine.Node // the healthy replicas, including those that are still being resolved
}

func newLoop(set *Settings, keys *keys, log *slog.Logger) *loop {
	length := set.Lease
	if length == 0 {
		length = leaseLeast
	}
	holder := rand.Text()
	if set.BorrowedLogin {
		holder += syncrep.SharedLogin
	}
	return &loop{
		tracking: newTracking(set, keys, log), g: guard.New(engine.Now(), length), holder: holder + syncrep.HolderSuffix,
		login: loginCheck{results: make(chan error, 1)}, isolation: isolationWatch{results: make(chan pathTest, 1)},
		heard: make(chan heard), passed: make(chan guard.Applied, 1), leaving: make(chan bool), readOnly: set.hasReadOnlyEndpoint(),
	}
}

// newest puts what is new into a channel that holds one: what was there is old.
func newest[T any](to chan T, v T) {
	for {
		select {
		case to <- v:
			return
		default:
		}
		select {
		case <-to:
		default:
		}
	}
}

// run decides until ctx ends.
func (l *loop) run(ctx context.Context) {
	for _, addr := range l.set.Sentinels {
		l.watch(ctx, addr, true)
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-l.heard:
			l.hear(ctx, h)
		case in := <-l.passed:
			l.step(ctx, in)
			l.byHand.drained = in.Drained
			l.answerHolders()
		case set := <-l.settings:
			l.change(ctx, &set)
			l.wake(ctx) // to test the new settings
		case <-l.dormancy.alarm:
			l.wake(ctx)
		case <-l.dormancy.deadline:
			l.dormancy.finishWaking()
		case q := <-l.asked:
			l.control(ctx, q)
		case <-l.wanted:
			l.want(ctx)
		case leaves := <-l.leaving:
			l.leaves = leaves && !l.byHand.holds()
			l.leaving <- l.leaves
		case q := <-l.inspect:
			if q.wantLease { // for /readyz, whose checks need a current route
				l.dormancy.sleep(true)
				l.wake(ctx)
				l.step(ctx, guard.WriteWanted{})
			}
			q.reply <- l.currentSnapshot()
		case result := <-l.resolver.results:
			l.resolver.record(result)
			l.publish(ctx)
		case l.isolation.last = <-l.isolation.results:
			l.isolation.testing = false
			l.checkIsolation(ctx)
		case <-timer.C:
			l.checkDormancy(ctx)
			l.reportRefusal() // before the lease request, which would end an older report
			if l.engine.Wrote() || !l.heldAt.IsZero() {
				l.step(ctx, guard.WriteWanted{})
			}
			l.step(ctx, guard.Tick{})
			l.checkHold(ctx)
			l.look()
			l.checkMaster(ctx)
			l.announce()
			l.checkIsolation(ctx)
			l.publish(ctx) // also repeats the DNS lookups that are due
		}
		l.pollServers(l.period(pollPeriod))
		for _, s := range l.sentinels {
			s.flush()
		}
		if l.dormancy.isWaking() && l.hasCurrentRoute() {
			l.dormancy.finishWaking()
		}
		timer.Reset(max(time.Millisecond, l.g.NextDeadline()-engine.Now()))
	}
}

// leave says whether another process takes over from now on, and reports whether it may: it would
// know nothing of a hold, and none begins meanwhile. Any goroutine may call it while the loop runs.
func (l *loop) leave(begins bool) bool {
	l.leaving <- begins
	return <-l.leaving
}

// change goes by other settings.
//
// Rule: P-8.
func (l *loop) change(ctx context.Context, set *Settings) {
	login := set.User != l.set.User || set.Password != l.set.Password
	l.set, l.resolver.rules, l.lookAt, l.polledAt = set, set.Map, time.Time{}, time.Time{}
	for _, s := range l.sentinels {
		s.seed = slices.Contains(set.Sentinels, s.addr)
		if login && s.conn != nil && (s.refuses || s.runID == "") {
			s.conn.Close() // reconnect to log in again; the Sentinel may not know the new password yet
		}
	}
	l.announce()
	for _, addr := range set.Sentinels {
		l.watch(ctx, addr, true)
	}
	if set.Lease > 0 {
		l.g.SetLength(set.Lease)
	}
	if set.Hold >= 0 {
		l.engine.SetHold(set.Hold)
	}
	l.publish(ctx)
}

// watch begins to connect to a Sentinel, if that is not done yet.
func (l *loop) watch(ctx context.Context, addr string, seed bool) {
	for _, s := range l.sentinels {
		if s.addr == addr {
			s.listed = time.Now()
			return
		}
	}
	if len(l.sentinels) >= sentinelsMost {
		return
	}
	ctx, end := context.WithCancel(ctx)
	s := &sentinel{addr: addr, keys: l.keys, dormancy: l.dormancy, seed: seed, end: end, listed: time.Now(), problems: problems{}}
	l.sentinels = append(l.sentinels, s)
	go s.run(ctx, l.heard)
}

// step gives the Guard one input and does what it says.
func (l *loop) step(ctx context.Context, in guard.Input) {
	for _, a := range l.g.Step(engine.Now(), in) {
		switch a := a.(type) {
		case guard.Request:
			if s := l.byRunID(a.Source); s != nil {
				s.look(a, l.holder, l.set.Master)
			}
		case guard.Release:
			if s := l.byRunID(a.Source); s != nil && !s.original {
				s.ask(askNothing, guard.LeaseCommand(l.holder, a.Serial, 0, true, l.set.Master)...)
			}
		case guard.Publish:
			l.show(ctx, a.Lease)
		}
	}
}

func (l *loop) byRunID(id string) *sentinel {
	for _, s := range l.sentinels {
		if s.runID == id && s.conn != nil {
			return s
		}
	}
	return nil
}

// want queries all Sentinels early, because a client is waiting for a master.
//
// Rule: P-11.
func (l *loop) want(ctx context.Context) {
	if l.shown.CanSend {
		l.isolation.requestsFail = true
	}
	if l.heldAt.IsZero() && !l.shown.CanSend {
		l.heldAt = time.Now()
	}
	l.step(ctx, guard.WriteWanted{})
	if !l.hurry.isDue(time.Now()) {
		return
	}
	for _, s := range l.sentinels {
		// Further requests would only delay the replies of a slow Sentinel until the guard ignores them.
		if s.connected() && !s.hasPending(askLease) && !s.hasPending(askLook) {
			l.step(ctx, guard.Notified{Source: s.runID})
		}
	}
	// A server may have a new IP address or run ID. These queries follow the lease requests so as not to delay them.
	l.resolver.hurry(ctx)
	l.pollServers(pollHurry)
}

// show has the proxy go by another lease, and tells what that means.
func (l *loop) show(ctx context.Context, next guard.Lease) {
	if next.Route != l.shown.Route {
		l.log.Info("routing to master "+next.Route.Addr, "epoch", next.Route.Epoch)
		l.polledAt = time.Time{}
	}
	if held := time.Since(l.heldAt); next.CanSend && !l.heldAt.IsZero() {
		if held >= shortHold || next.Route != l.shown.Route && l.shown.Route.Addr != "" {
			l.log.Warn("writes resumed on master "+next.Route.Addr, "after", held.Round(time.Millisecond))
		}
		l.heldAt, l.hurry.since = time.Time{}, time.Now()
	}
	l.logSync(next.Sync)
	l.shown = next
	l.publish(ctx)
}

// hear takes what a Sentinel has sent, or that it has come or gone.
func (l *loop) hear(ctx context.Context, h heard) {
	s := h.from
	switch {
	case s.twin != nil: // the last words
	case h.conn != nil:
		s.conn, s.asked, s.looks, s.runID, s.refuses = h.conn, nil, nil, "", false
		s.unsent = nil
		s.servers = serverReport{runIDs: s.servers.runIDs}
		s.greet(l.set, l.currentName())
	case h.read && h.value.Kind == resp.Push && !s.confirmsSubscription(h.value):
		if e := h.value.Elems; len(e) == 3 && e[0].Str == "message" && s.runID != "" && slices.Contains(strings.Fields(e[2].Str), l.set.Master) {
			l.step(ctx, guard.Notified{Source: s.runID})
		}
	case h.read && len(s.asked) > 0:
		what := s.asked[0]
		s.asked = s.asked[1:]
		l.answer(ctx, s, what, h.value)
	case !h.read:
		if h.mute && ctx.Err() == nil {
			s.problems.unreachable(l.log, s.addr, h.over)
		}
		if s.conn != nil && s.runID != "" {
			l.step(ctx, guard.Disconnected{Source: s.runID})
		}
		s.conn = nil
		l.publish(ctx)
		l.wakeTwins(ctx, s)
		if !s.seed && time.Since(s.listed) > forgetAfter {
			l.forget(s)
		}
	}
}

// wakeTwins has the other addresses of a Sentinel be tried that is not connected any more.
func (l *loop) wakeTwins(ctx context.Context, s *sentinel) {
	for _, o := range slices.Clone(l.sentinels) {
		if o.twin == s {
			l.forget(o)
			l.watch(ctx, o.addr, o.seed)
		}
	}
}

func (l *loop) forget(s *sentinel) {
	s.end()
	for k, o := range l.sentinels {
		if o == s {
			l.sentinels = append(l.sentinels[:k], l.sentinels[k+1:]...)
			return
		}
	}
}

// answer takes the answer to one question.
func (l *loop) answer(ctx context.Context, s *sentinel, to asked, v resp.Value) {
	what := to.what
	if what == askReport {
		return // the proxy does not depend on the reply
	}
	if what == askHello {
		s.rejectsLogin = isWrongPassword(v)
	}
	// Only the read-only endpoint requires SENTINEL REPLICAS, so existing ACLs may not allow it.
	if what != askReplicas || l.readOnly {
		s.refuses = s.refuses || v.Kind == resp.Error
		key := problemKey{request: true, what: what}
		if what == askLook {
			key.step = len(s.looks)
		}
		s.problems.replied(l.log, s.addr, l.set.Master, key, v)
	}
	switch {
	case what == askLook:
		if in, whole := s.seen(to.serial, v, l.set.Master); whole {
			l.step(ctx, in)
		}
	case what == askLease:
		told := guard.ParseLeaseReply(s.runID, to.serial, v)
		if told.Voters > s.voters {
			l.lookAt = time.Time{} // it has met a peer whose lease may be needed
		}
		s.voters = told.Voters
		l.step(ctx, told)
	case what == askReplicas:
		s.servers.recordReplicas(v)
		l.polled = true
		l.publish(ctx)
	case v.Kind == resp.Error:
	case s.rejectsLogin:
		// The reply is for the user default. The connection stays unused, times out and is reopened.
	case what == askKind:
		s.original = !strings.Contains(v.Str, "gosentinel_version:")
		if s.original {
			s.ask(askEvents, "SUBSCRIBE", "+try-failover", "+promoted-slave", "+switch-master")
		}
	case what == askRunID:
		// One Sentinel may have two addresses here, and has one promise to give.
		if o := l.byRunID(v.Str); o != nil && o != s {
			s.twin = o
			s.end()
			return
		}
		s.runID = v.Str
		l.step(ctx, guard.Connected{Source: s.runID})
		l.lookAt, l.polledAt = time.Time{}, time.Time{}
	case what == askMaster:
		fields := reply.FieldsOf(v)
		l.know(fields)
		s.servers.recordMaster(fields)
		l.publish(ctx)
	case what == askSentinels:
		for _, row := range v.Elems {
			f := reply.FieldsOf(row)
			if f["ip"] != "" {
				l.watch(ctx, l.resolver.mapped(net.JoinHostPort(f["ip"], f["port"])), false)
			}
		}
	}
}

// look queries the Sentinels for their peers.
func (l *loop) look() {
	if time.Since(l.lookAt) < l.period(lookPeriod) {
		return
	}
	for _, s := range l.sentinels {
		if s.conn != nil && s.runID != "" {
			s.ask(askSentinels, "SENTINEL", "SENTINELS", l.set.Master)
			l.lookAt = time.Now()
		}
	}
}

// know sets what depends on how long a master may be silent.
//
// Rule: P-21, P-54.
func (l *loop) know(master map[string]string) {
	down := millisOf(master["down-after-milliseconds"])
	if down == 0 {
		return
	}
	switch {
	case slices.ContainsFunc(l.sentinels, func(s *sentinel) bool { return s.original }):
		l.g.SetLength(observedLength)
	case l.set.Lease == 0:
		l.g.SetLength(min(max(down/4, leaseLeast), leaseMost))
	}
	if l.set.Hold < 0 {
		l.engine.SetHold(min(down+holdBeyond, holdMost))
	}
}

func (l *loop) currentSnapshot() snapshot {
	state := snapshot{nodes: engine.Single(l.master).Nodes(), readers: l.readers, isolated: l.isolation.verdict.err()}
	if l.shown.CanSend {
		state.lease = max(0, l.shown.Until-engine.Now())
	}
	for _, s := range l.sentinels {
		if s.connected() {
			state.sources++
		}
	}
	return state
}
