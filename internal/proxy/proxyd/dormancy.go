package proxyd

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/proxy/isolation"
)

const (
	// dormantAfter is how long a standalone proxy has no client before it becomes dormant.
	dormantAfter = 10 * time.Second
	// dormantPeriod is between a dormant proxy's queries for the route.
	dormantPeriod = guard.DormantPeriod
	// dormantPoll is between its queries for the servers and the Sentinels.
	dormantPoll = 30 * time.Second
	// dormantCheck is the mean time between its test connections to the master.
	dormantCheck = time.Minute
	// wakeTimeout is how long the first client waits for a current route. After that, the proxy
	// serves it as any proxy does whose Sentinels or nodes are slow.
	wakeTimeout = 250 * time.Millisecond
)

// dormancy lets a proxy without clients poll rarely, so that hundreds of them do not load the
// Sentinels and the servers. Only admit and isDormant may be called outside the tracker's goroutine.
//
// Rule: P-150.
type dormancy struct {
	alarm    chan struct{} // has room for one; a client is waiting in admit
	dormant  atomic.Bool
	wokeAt   time.Duration    // on the clock of engine.Now
	deadline <-chan time.Time // of wakeTimeout; nil unless the proxy is waking

	mu      sync.Mutex
	usedAt  time.Time
	current chan struct{} // closed when the route is current again; nil while it is
}

func newDormancy() *dormancy { return &dormancy{alarm: make(chan struct{}, 1), usedAt: time.Now()} }

func (d *dormancy) isDormant() bool { return d.dormant.Load() }

func (d *dormancy) isWaking() bool { return d.deadline != nil }

// admit returns when the engine may have a new client.
func (d *dormancy) admit() {
	d.mu.Lock()
	d.usedAt = time.Now()
	current := d.current
	if current != nil {
		newest(d.alarm, struct{}{})
	}
	d.mu.Unlock()
	if current == nil {
		return
	}
	select {
	case <-current:
	case <-time.After(2 * wakeTimeout): // the tracker has stopped
	}
}

// sleep makes the proxy dormant if it has not been needed for dormantAfter, and reports whether it did.
func (d *dormancy) sleep(isNeeded bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if isNeeded {
		d.usedAt = time.Now()
	}
	if d.current != nil || time.Since(d.usedAt) < dormantAfter {
		return false
	}
	d.current = make(chan struct{})
	d.dormant.Store(true)
	return true
}

// wake reports whether the proxy was dormant. The tracker must then poll, and call finishWaking.
func (d *dormancy) wake() bool {
	if !d.dormant.Swap(false) {
		return false
	}
	d.wokeAt, d.deadline = engine.Now(), time.After(wakeTimeout)
	return true
}

// finishWaking admits the waiting clients.
func (d *dormancy) finishWaking() {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.current)
	d.current, d.deadline, d.usedAt = nil, nil, time.Now()
}

// slack is how much older than usual the last reply of a Sentinel or node may be.
func (d *dormancy) slack() time.Duration {
	if d.isDormant() {
		return dormantPeriod
	}
	return 0
}

// mustStayAwake includes an embedded proxy, because its Sentinel relies on its reports.
func (t *tracking) mustStayAwake() bool {
	hasClients := t.engine.Clients(engine.Main)+t.engine.Clients(engine.ReadOnly) > 0
	return hasClients || t.set.Parent != nil
}

// checkDormancy keeps a proxy awake for Redis Sentinel, whose votes it sees only by polling.
func (l *loop) checkDormancy(ctx context.Context) {
	hasOriginal := slices.ContainsFunc(l.sentinels, func(s *sentinel) bool { return s.original })
	isNeeded := l.mustStayAwake() || hasOriginal || l.mayBeIsolated()
	isNeeded = isNeeded || !l.dormancy.isDormant() && l.probe.isUndecided()
	if isNeeded {
		l.wake(ctx)
	}
	if l.dormancy.sleep(isNeeded) {
		l.g.SetDormant(true)
		l.engine.Rest()
		l.scheduleCheck()
		l.adjustReadDeadlines()
	}
}

// mayBeIsolated reports whether checkIsolation needs current evidence.
func (l *loop) mayBeIsolated() bool {
	if !l.set.RefuseWhenIsolated {
		return false
	}
	evidence := isolation.Evidence{Sentinels: l.newestReport().sentinels, ConnectedSentinels: l.currentSnapshot().sources}
	return evidence.MissesMajority() || l.probe.failures > 0 || l.isolation.verdict.reason != ""
}

func (l *loop) wake(ctx context.Context) {
	if !l.dormancy.wake() {
		return
	}
	l.g.SetDormant(false)
	l.adjustReadDeadlines()
	l.lookAt, l.polledAt = time.Time{}, time.Time{}
	l.step(ctx, guard.WriteWanted{}) // the first write then needs no further round trip
	l.publish(ctx)
}

func (l *loop) adjustReadDeadlines() {
	for _, s := range l.sentinels {
		if s.conn != nil {
			_ = s.extendReadDeadline(s.conn) // its goroutine reports a closed connection
		}
	}
}

// hasCurrentRoute reports whether most connected Sentinels have replied to the queries of wake.
func (l *loop) hasCurrentRoute() bool {
	connected, replied := 0, 0
	for _, s := range l.sentinels {
		if !s.connected() {
			continue
		}
		connected++
		if len(s.asked) == 0 {
			replied++
		}
	}
	return connected == 0 || 2*replied > connected
}

// checkMaster advances both tests of the master. Each costs the master a TLS handshake, so a dormant
// proxy starts them rarely, and at a random time. It repeats only a refused login sooner: after a timeout,
// hundreds of retries would keep an overloaded master from recovering.
func (l *loop) checkMaster(ctx context.Context) {
	isDue := !l.dormancy.isDormant()
	if time.Now().After(l.checkAt) {
		isDue = true
		l.scheduleCheck()
	}
	if isDue || l.login.running || l.login.refusal != "" {
		l.checkLogin(ctx)
	}
	if isDue || l.probe.running != nil {
		l.probe.hurry(l.engine.Unreachable())
		l.probeMaster(ctx)
	}
}

func (l *loop) scheduleCheck() { l.checkAt = time.Now().Add(dormantCheck/2 + rand.N(dormantCheck)) }

// period returns the time between two queries for the servers or the Sentinels.
func (l *loop) period(awake time.Duration) time.Duration {
	if l.dormancy.isDormant() {
		return dormantPoll
	}
	return awake
}

func (l *shards) wake(ctx context.Context) {
	if l.dormancy.wake() {
		l.setPollPeriod()
		l.pollAll(ctx)
	}
}

// hasCurrentRoute reports whether each node that is not known to have failed has replied since wake.
func (l *shards) hasCurrentRoute() bool {
	return !slices.ContainsFunc(l.nodes, func(n *clusterNode) bool { return n.err == nil && n.polledAt < l.dormancy.wokeAt })
}

// finishWaking first holds the writes if too few masters have replied.
func (l *shards) finishWaking(ctx context.Context) {
	l.dormancy.deadline = nil // ends the allowance of silent
	l.look(ctx)
	l.dormancy.finishWaking()
}
