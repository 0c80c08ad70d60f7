package proxyd

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"gosentinel/guard"
	"gosentinel/internal/proxy"
	"gosentinel/internal/reply"
	"gosentinel/internal/resp"
)

const (
	lookPeriod    = 10 * time.Second // how often the Sentinels are asked for each other, and for the master's settings
	forgetAfter   = time.Minute      // a Sentinel that is not there, and that no other knows
	sentinelsMost = 64
	askGap        = 5 * time.Millisecond
	refusalsMost  = 100                    // errors of Sentinels that are told, each once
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
	set        *Settings
	keys       *keys
	log        *slog.Logger
	p          *proxy.Proxy
	g          *guard.Guard
	holder     string
	sentinels  []*sentinel
	names      *names
	readers    *readers // nil = there is no read-only address
	heard      chan heard
	passed     chan guard.Passed
	wanted     chan struct{}
	lookAt     time.Time
	replicasAt time.Time // when they were last asked for replicas
	shown      guard.Lease
	askedAt    time.Time // when all were last asked since somebody waits
	heldAt     time.Time // since when somebody waits for a lease; zero = nobody does
	asked      chan order
	settings   chan Settings // to go by from now on
	byHand     byHand
	leaving    chan bool     // whether another process takes over, which is answered there
	leaves     bool          // it does
	ready      chan struct{} // closed as soon as clients can be served; nil = it is
	refusals   map[string]bool
}

func newLoop(set *Settings, keys *keys, log *slog.Logger) *loop {
	length := set.Lease
	if length == 0 {
		length = leaseLeast
	}
	return &loop{
		set: set, keys: keys, log: log, g: guard.New(proxy.Now(), length), holder: rand.Text(), refusals: map[string]bool{},
		heard: make(chan heard), passed: make(chan guard.Passed, 1), asked: make(chan order), settings: make(chan Settings), wanted: make(chan struct{}, 1), names: newNames(set.Map),
		leaving: make(chan bool), ready: make(chan struct{}),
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
		case q := <-l.asked:
			l.control(ctx, q)
		case <-l.wanted:
			l.want(ctx)
		case leaves := <-l.leaving:
			l.leaves = leaves && !l.byHand.holds()
			l.leaving <- l.leaves
		case f := <-l.names.found:
			l.names.known[f.host], _ = netip.ParseAddr(f.ip)
			l.tell(ctx)
			l.readers.again()
		case <-timer.C:
			if l.p.Writes() || !l.heldAt.IsZero() {
				l.step(ctx, guard.Wanted{})
			}
			l.step(ctx, guard.Tick{})
			l.checkHold(ctx)
			l.look()
		}
		if err := l.readers.steer(ctx, l.shown.Route.Addr, l.names); err != nil {
			l.log.Warn("cannot add a replica to the read-only endpoint", "error", err)
		}
		if l.ready != nil && l.shown.Sends && (l.readers == nil || len(l.readers.found) > 0) {
			close(l.ready)
			l.ready = nil
		}
		timer.Reset(max(time.Millisecond, l.g.NextDeadline()-proxy.Now()))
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
	l.set, l.names.rules, l.lookAt = set, set.Map, time.Time{}
	for _, s := range l.sentinels {
		s.seed = slices.Contains(set.Sentinels, s.addr)
		if login && s.conn != nil && (s.refuses || s.runID == "") {
			s.conn.Close() // it is greeted anew; whoever answers may not know the new password yet
		}
	}
	for _, addr := range set.Sentinels {
		l.watch(ctx, addr, true)
	}
	if set.Lease > 0 {
		l.g.SetLength(set.Lease)
	}
	if set.Hold >= 0 {
		l.p.SetHold(set.Hold)
		l.readers.setHold(set.Hold)
	}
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
	s := &sentinel{addr: addr, keys: l.keys, seed: seed, end: end, listed: time.Now()}
	l.sentinels = append(l.sentinels, s)
	go s.run(ctx, l.heard)
}

// step gives the Guard one input and does what it says.
func (l *loop) step(ctx context.Context, in guard.Input) {
	for _, a := range l.g.Step(proxy.Now(), in) {
		switch a := a.(type) {
		case guard.Ask:
			if s := l.byRunID(a.Source); s != nil {
				s.look(a, l.holder, l.set.Master)
			}
		case guard.Release:
			if s := l.byRunID(a.Source); s != nil && !s.original {
				s.ask(askNothing, guard.Words(l.holder, a.Serial, 0, true, l.set.Master)...)
			}
		case guard.Show:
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

// want has all Sentinels asked at once, as somebody waits for a master.
//
// Rule: P-11.
func (l *loop) want(ctx context.Context) {
	if l.heldAt.IsZero() && !l.shown.Sends {
		l.heldAt = time.Now()
	}
	l.step(ctx, guard.Wanted{})
	if time.Since(l.askedAt) < askGap {
		return
	}
	l.askedAt = time.Now()
	l.names.find(ctx, l.shown.Route.Addr) // its name may have another address by now
	for _, s := range l.sentinels {
		if s.conn != nil && s.runID != "" {
			l.step(ctx, guard.Bell{Source: s.runID})
		}
	}
}

// show has the proxy go by another lease, and tells what that means.
func (l *loop) show(ctx context.Context, next guard.Lease) {
	if next.Route != l.shown.Route {
		l.log.Info("routing to master "+next.Route.Addr, "epoch", next.Route.Epoch)
	}
	if held := time.Since(l.heldAt); next.Sends && !l.heldAt.IsZero() {
		if held >= shortHold || next.Route != l.shown.Route && l.shown.Route.Addr != "" {
			l.log.Warn("writes resumed on master "+next.Route.Addr, "after", held.Round(time.Millisecond))
		}
		l.heldAt = time.Time{}
	}
	l.shown = next
	l.tell(ctx)
}

// tell has the proxy go by what is shown, but that writes may be held by hand.
func (l *loop) tell(ctx context.Context) {
	now := l.byHand.limit(l.shown, proxy.Now())
	l.p.Show(now, l.names.find(ctx, now.Route.Addr))
}

// hear takes what a Sentinel has sent, or that it has come or gone.
func (l *loop) hear(ctx context.Context, h heard) {
	s := h.from
	switch {
	case s.twin != nil: // the last words
	case h.conn != nil:
		s.conn, s.asked, s.looks, s.runID, s.refuses = h.conn, nil, nil, "", false
		s.greet(l.set)
	case h.read && h.value.Kind == resp.Push:
		if e := h.value.Elems; len(e) == 3 && e[0].Str == "message" && s.runID != "" && slices.Contains(strings.Fields(e[2].Str), l.set.Master) {
			l.step(ctx, guard.Bell{Source: s.runID})
		}
	case h.read && len(s.asked) > 0:
		what := s.asked[0]
		s.asked = s.asked[1:]
		l.answer(ctx, s, what, h.value)
	case !h.read:
		if s.conn != nil && s.runID != "" {
			l.step(ctx, guard.Lost{Source: s.runID})
		}
		l.readers.forget(s.runID)
		s.conn = nil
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
	if v.Kind == resp.Error {
		s.refuses = true
		if text := s.addr + ": " + v.Str; !l.refusals[text] && len(l.refusals) < refusalsMost {
			l.refusals[text] = true
			l.log.Warn("Sentinel rejected a request from the proxy; check sentinel-user, sentinel-pass and the ACL", "address", s.addr, "error", v.Str)
		}
	}
	switch {
	case what == askLook:
		if in, whole := s.seen(to.serial, v, l.set.Master); whole {
			l.step(ctx, in)
		}
	case what == askLease:
		l.step(ctx, guard.Answer(s.runID, to.serial, v))
	case v.Kind == resp.Error:
	case what == askKind:
		s.original = !strings.Contains(v.Str, "gosentinel_version:")
		if s.original && s.conn != nil {
			_, _ = s.conn.Write(resp.AppendCommand(nil, "SUBSCRIBE", "+try-failover", "+promoted-slave", "+switch-master")) // as in ask
		}
	case what == askRunID:
		// One Sentinel may have two addresses here, and has one promise to give.
		if o := l.byRunID(v.Str); o != nil && o != s {
			s.twin = o
			s.end()
			return
		}
		s.runID = v.Str
		l.step(ctx, guard.Found{Source: s.runID})
		l.lookAt = time.Time{}
	case what == askReplicas:
		l.readers.hear(s.runID, v)
	case what == askMaster:
		l.know(reply.FieldsOf(v))
	case what == askSentinels:
		for _, row := range v.Elems {
			f := reply.FieldsOf(row)
			if f["ip"] != "" {
				l.watch(ctx, l.names.mapped(net.JoinHostPort(f["ip"], f["port"])), false)
			}
		}
	}
}

// look asks who else there is, and how long the master may be silent.
func (l *loop) look() {
	if l.readers != nil && time.Since(l.replicasAt) >= replicasPeriod {
		for _, s := range l.sentinels {
			if s.conn != nil && s.runID != "" {
				s.ask(askReplicas, "SENTINEL", "REPLICAS", l.set.Master)
				l.replicasAt = time.Now()
			}
		}
	}
	if time.Since(l.lookAt) < lookPeriod {
		return
	}
	for _, s := range l.sentinels {
		if s.conn != nil && s.runID != "" {
			s.ask(askSentinels, "SENTINEL", "SENTINELS", l.set.Master)
			s.ask(askMaster, "SENTINEL", "MASTER", l.set.Master)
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
		hold := min(down+holdBeyond, holdMost)
		l.p.SetHold(hold)
		l.readers.setHold(hold)
	}
}
