package engine

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/wire/resp"
)

const (
	retryTick   = 10 * time.Millisecond // how soon waiting sessions try again without an event; see retryDelay
	sweepPeriod = 100 * time.Millisecond
	idlePeriod  = 5 * time.Second // the sweep period while nothing is in flight
	// maxSettleTime bounds how long writes wait for subscriptions to move to a new master.
	maxSettleTime = 250 * time.Millisecond
	// maxMoveTime is the same for PUBLISH and PUBSUB, which would otherwise miss subscribers.
	maxMoveTime = 2 * time.Second
)

// view is a worker's copy of an endpoint's topology.
type view struct {
	topology  Topology // nil until the first update
	upstreams []*upstream
	masters   []*upstream // those that are not on standby, ordered by ID
	reachable func(node int) bool
	sharded   bool
	roundTrip time.Duration // to the node that was connected last, as an estimate for a new one
	// generation counts the changes after which a request may take another path.
	generation uint64
}

// worker is one event loop. Other goroutines use only post and stopped.
type worker struct {
	engine *Engine
	index  int
	loop   sockets.Loop
	// now is read after the round's input, so every reply in hand was executed before it (P-35).
	now time.Duration
	// sequence orders the arrival of clients and the opening of connections.
	sequence uint64
	random   *rand.Rand // seeded from the clock, which a test controls
	views    [endpoints]view

	framer, lookahead resp.Framer
	command           command // the one being served
	spare             []*request
	queued            []*catalog.Command // of the transaction that lookahead is reading

	runnable, running []*session
	waiting           []*session    // in arrival order; see session.wait
	changed           bool          // something happened that may let a waiting session continue
	outdated          bool          // Options.Refresh is due at the end of the round
	barrierDelay      time.Duration // until runBarriers has work without an event
	staysReady        bool          // it has served synchronous mode, and keeps the lease and the health fresh
	lostLanes         []lostLane
	conns             []*conn
	connecting        int
	restoring         int // sessions whose subscriptions or tracking are not in place

	inflightWrites int  // sent, and not yet released or discarded
	finishing      bool // see Engine.FinishWrites
	round          uint64
	reported       guard.Applied
	unsettled      int64 // this worker's share of Engine.unsettled
	settleBy       time.Duration
	moveBy         time.Duration // see movingSubscriptions

	retryAt, sweptAt time.Duration
	eventAt          time.Duration // of the latest round in which a socket was ready
	idleCheckedAt    time.Duration
	active           bool // a request was sent since the last sweep, or one is still in flight
	timer            time.Time

	freshLogins  map[Login]struct{} // see Engine.Logins
	handoff      handoff
	stats        Stats
	unserved     unserved
	commandStats commandTable

	stopping bool
	stopped  chan struct{}
	mu       sync.Mutex
	inbox    []func(*worker)
}

func newWorker(e *Engine, index int) (*worker, error) {
	w := &worker{engine: e, index: index, now: e.options.Now(), stopped: make(chan struct{})}
	w.random = rand.New(rand.NewPCG(uint64(w.now), uint64(index)))
	w.framer.Authenticated, w.lookahead.Authenticated = true, true
	for at := range w.views {
		v := &w.views[at]
		v.sharded = e.options.Sharded
		v.reachable = func(node int) bool { return v.upstreams[node].reachable() }
	}
	return w, w.loop.Open()
}

// post runs task on the worker's goroutine, in the order of the calls.
func (w *worker) post(task func(*worker)) {
	w.mu.Lock()
	w.inbox = append(w.inbox, task)
	w.mu.Unlock()
	w.loop.Wake()
}

func (w *worker) run() {
	defer close(w.stopped)
	defer w.loop.Close()
	for !w.stopping {
		w.runRound(w.nextTimer())
	}
}

// runRound waits for an event, at most until the deadline, and then does all work that is due.
func (w *worker) runRound(deadline time.Time) {
	ready := w.loop.Wait(deadline)
	w.now = w.engine.options.Now()
	if len(ready) > 0 {
		w.eventAt = w.now
	}
	w.runInbox()
	for _, h := range ready {
		if h.Socket().Open() {
			h.Work()
		}
	}
	if w.now-w.sweptAt >= sweepPeriod {
		w.sweep()
	}
	w.runSessions()
	w.runBarriers()
	w.loop.Flush()
	if w.outdated {
		w.outdated = false
		w.engine.options.Refresh()
	}
	w.handOff()
	w.report()
}

func (w *worker) runInbox() {
	w.mu.Lock()
	tasks := w.inbox
	w.inbox = nil
	w.mu.Unlock()
	for _, task := range tasks {
		task(w)
	}
}

// wake runs a session before the end of this round.
func (w *worker) wake(s *session) {
	if !s.runnable {
		s.runnable = true
		w.runnable = append(w.runnable, s)
	}
}

func (w *worker) runSessions() {
	w.changed = w.changed || len(w.waiting) > 0 && w.now >= w.retryAt
	for w.settle(); w.changed || len(w.runnable) > 0; w.settle() {
		if w.changed {
			w.changed, w.retryAt = false, w.now+retryTick
			for _, s := range w.waiting {
				s.waiting = false
				w.wake(s)
			}
			clear(w.waiting)
			w.waiting = w.waiting[:0]
		}
		w.runnable, w.running = w.running[:0], w.runnable
		for _, s := range w.running {
			if s.runnable = false; s.sock.Open() {
				s.Work()
			}
		}
		clear(w.running)
	}
}

// settle lets writes resume after a layout change, once subscriptions have moved. A message
// published before that would not reach this proxy's subscribers.
func (w *worker) settle() {
	if w.restoring == 0 {
		w.moveBy = 0
	}
	if w.unsettled == 0 || w.restoring > 0 && w.now < w.settleBy {
		return
	}
	if w.engine.unsettled.Add(-w.unsettled) == 0 {
		w.engine.broadcast(func(w *worker) { w.changed = true })
	}
	w.unsettled = 0
}

// movingSubscriptions reports whether subscriptions are still following a layout change.
func (w *worker) movingSubscriptions() bool { return w.restoring > 0 && w.now < w.moveBy }

// nextTimer returns when the loop must run without an event. It keeps a timer that is early
// enough, which saves a system call in most rounds.
func (w *worker) nextTimer() time.Time {
	period := w.maxSleep()
	if now := time.Now(); !w.timer.After(now) || w.timer.Sub(now) > period {
		w.timer = now.Add(period)
	}
	return w.timer
}

// maxSleep returns how long the loop may wait for an event.
func (w *worker) maxSleep() time.Duration {
	period := idlePeriod
	switch {
	case len(w.runnable) > 0 || w.changed:
		period = 0
	case len(w.waiting) > 0:
		period = w.retryDelay()
	case w.active || w.connecting > 0 || w.inflightWrites > 0 || w.unsettled > 0:
		period = sweepPeriod
	case w.engine.limits.Load().IdleTimeout > 0:
		period = idleCheckPeriod
	}
	return min(period, w.barrierDelay)
}

// retryDelay grows while nothing happens. A long wait ends with a reply or a new topology, and
// each wake-up until then takes CPU time from a host that may be overloaded.
func (w *worker) retryDelay() time.Duration {
	return min(max((w.now-w.eventAt)/4, retryTick), sweepPeriod)
}

func (w *worker) sweep() {
	w.sweptAt, w.active = w.now, false
	w.closeIdleClients()
	if w.inflightWrites > 0 {
		w.engine.wrote.Store(true) // the reply needs a lease too, however late it comes
	}
	for _, u := range w.views[Main].masters {
		if u.Sync != nil && w.staysReady {
			w.engine.wrote.Store(true)
		}
		if len(u.barrier.held) > 0 {
			w.active = true
			u.barrier.wakeHeld() // a master that hangs finishes no barrier
		}
	}
	// Backwards, because closing a connection moves the last one into its place.
	for i := len(w.conns) - 1; i >= 0; i-- {
		if i < len(w.conns) {
			w.conns[i].sweep()
		}
	}
}

// report tells the guard when this worker uses the latest lease and has no write in flight.
func (w *worker) report() {
	progress := guard.Applied{Round: w.round, Drained: w.inflightWrites == 0}
	for _, u := range w.views[Main].masters {
		progress.Drained = progress.Drained && u.Writes != WritesAllowed
	}
	if progress != w.reported {
		w.reported = progress
		w.engine.report(w.index, progress)
	}
}

// adopt switches an endpoint to another topology.
//
// Rule: P-50, P-55, P-70.
func (w *worker) adopt(at Endpoint, t Topology) {
	v := &w.views[at]
	moved := v.topology == nil || v.topology.Layout() != t.Layout()
	former := v.upstreams
	v.topology, v.upstreams, v.masters, w.changed = t, nil, nil, true
	var paused []*upstream
	for _, n := range t.Nodes() {
		u := &upstream{worker: w, endpoint: at}
		if k := slices.IndexFunc(former, func(u *upstream) bool { return u.matches(&n) }); k >= 0 {
			u = former[k]
		}
		if u.Writes == WritesAllowed && n.Writes == WritesHeld && !v.sharded {
			paused = append(paused, u)
		}
		u.update(n)
		if v.upstreams = append(v.upstreams, u); !n.Standby {
			v.masters = append(v.masters, u)
		}
	}
	slices.SortFunc(v.masters, func(a, b *upstream) int { return strings.Compare(a.ID, b.ID) })
	for _, u := range former {
		if !slices.Contains(v.upstreams, u) {
			moved = moved || !u.Standby
			u.retire()
		}
	}
	for _, u := range paused {
		u.eachConn((*conn).unblock)
		u.checkResponse()
	}
	v.bypassUnresponsive()
	if moved {
		v.generation++
		w.eachSession(func(s *session) {
			if s.endpoint == at {
				s.layoutChanged()
			}
		})
	}
}

func (w *worker) eachSession(f func(*session)) {
	w.loop.Each(func(h sockets.Handler) {
		if s, ok := h.(*session); ok {
			f(s)
		}
	})
}

func (w *worker) tick() uint64 {
	w.sequence++
	return w.sequence
}
