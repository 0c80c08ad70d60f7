package proxyd

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/isolation"
	"gosentinel/internal/proxy/managed"
	"gosentinel/internal/sys/redial"
	"gosentinel/internal/sys/tlsconf"
)

// pathTestTime is both the period and the TCP timeout of path tests, so a repair is noticed within it.
const pathTestTime = time.Second

// isolationWatch collects isolation.Evidence. It connects to servers only after a sign of trouble.
//
// Rule: P-117.
type isolationWatch struct {
	detector isolation.Detector
	verdict  isolationVerdict
	dialer   redial.Dialer
	// handshakes outlast their test, whose result must replace an earlier failure without delay.
	handshakes sync.WaitGroup

	requestsFail bool // since the last test, although the proxy had a lease
	testing      bool
	testedAt     time.Time
	results      chan pathTest // has room for one
	last         pathTest
}

// isolationVerdict says which clients the proxy refuses. The zero value refuses none.
type isolationVerdict struct {
	reason   string
	readOnly bool // the read-only endpoint has no server either
}

func (v isolationVerdict) refuses(at engine.Endpoint) bool {
	return v.reason != "" && (at == engine.Main || v.readOnly)
}

func (v isolationVerdict) err() error {
	if v.reason == "" {
		return nil
	}
	return errors.New("the proxy is isolated: " + v.reason)
}

func (v isolationVerdict) statusFields() [][2]string {
	if v.reason == "" {
		return nil
	}
	return [][2]string{{"isolated", v.reason}}
}

// pathTest is the result of connecting to each server once.
type pathTest struct {
	master               string
	masterFails          bool
	servers, unreachable int
}

// checkIsolation updates the verdict, and starts the next path test if one is needed.
func (l *loop) checkIsolation(ctx context.Context) {
	w := &l.isolation
	if !l.set.RefuseWhenIsolated || l.dormancy.isDormant() {
		w.detector, w.last = isolation.Detector{}, pathTest{}
		l.setVerdict(isolationVerdict{})
		return
	}
	group := l.newestReport()
	evidence := isolation.Evidence{Sentinels: group.sentinels, Servers: w.last.servers, UnreachableServers: w.last.unreachable}
	evidence.MasterFails = w.last.masterFails && w.last.master == group.master
	sightings := 0
	for _, s := range l.sentinels {
		evidence.LoginRejected = evidence.LoginRejected || s.rejectsLogin
		if !s.connected() {
			continue
		}
		evidence.ConnectedSentinels++
		if s.servers.master == group.master && time.Since(s.servers.masterSeenAt) < isolation.MaxSightingAge {
			sightings++
		}
	}
	evidence.MasterSighted = sightings > 0
	evidence.HasLease = l.shown.CanSend && l.shown.Until > engine.Now()

	verdict := isolationVerdict{reason: w.detector.Observe(engine.Now(), evidence, l.set.Hold)}
	verdict.readOnly = verdict.reason != "" && evidence.MasterFails && len(l.readers) == 0
	l.setVerdict(verdict)

	failsHere := evidence.MasterFails || w.requestsFail || l.probe.failures > 0
	switch {
	case evidence.MissesMajority():
		w.startTest(ctx, l, group.master, group.replicas)
	case failsHere, sightings < evidence.ConnectedSentinels:
		w.startTest(ctx, l, group.master, nil)
	default:
		w.last = pathTest{}
	}
}

// newestReport returns the latest report of the latest configuration, even if its Sentinel is disconnected.
func (l *loop) newestReport() *serverReport {
	newest := &serverReport{}
	for _, s := range l.sentinels {
		r := &s.servers
		if r.epoch > newest.epoch || (r.epoch == newest.epoch && r.receivedAt.After(newest.receivedAt)) {
			newest = r
		}
	}
	return newest
}

func (l *loop) setVerdict(next isolationVerdict) { l.publishVerdict(&l.isolation.verdict, next) }

// checkLockout isolates the proxy of a host that apply has removed from a cluster while it was down.
// Its requests could only wait. A password that fails at all nodes of a known cluster affects all proxies alike.
//
// Rule: P-117.
func (l *shards) checkLockout(now time.Duration) {
	var isRejected, isAccepted bool
	for _, n := range l.nodes {
		_, rejects := errors.AsType[loginError](n.err)
		isRejected, isAccepted = isRejected || rejects, isAccepted || (n.err == nil && !n.heardAt.IsZero())
	}
	lockedOut := isRejected && l.set.ManagedBy == managed.Apply
	if lockedOut && l.now != nil {
		votes, _ := l.doubts()
		lockedOut = isAccepted && 2*votes <= len(l.now.Shards)
	}
	reason := ""
	if lockedOut {
		reason = "cluster nodes reject its password, as after the removal of its host from the cluster"
	}
	reason = l.lockout.Confirm(now, reason, l.set.Hold)
	l.publishVerdict(&l.verdict, isolationVerdict{reason: reason, readOnly: reason != ""})
}

// publishVerdict replaces the current verdict, and passes a change to the listeners.
func (t *tracking) publishVerdict(current *isolationVerdict, next isolationVerdict) {
	if next == *current {
		return
	}
	if next.reason == "" {
		t.log.Warn("the proxy is no longer isolated; accepting remote clients again")
	} else {
		t.log.Warn(next.err().Error()+"; refusing remote clients so that they use another proxy; check the network", "read-only-too", next.readOnly)
	}
	*current = next
	newest(t.verdicts, next)
}

func (w *isolationWatch) startTest(ctx context.Context, l *loop, master string, replicas []string) {
	if master == "" || w.testing || time.Since(w.testedAt) < pathTestTime {
		return
	}
	w.testing, w.testedAt, w.requestsFail = true, time.Now(), false
	addrs := []string{l.resolver.mapped(master)}
	if master == l.master.Name && l.master.Addr.IsValid() {
		addrs[0] = l.master.Addr.String() // the engine's address works during a DNS outage too
	}
	for _, replica := range replicas {
		addrs = append(addrs, l.resolver.mapped(replica))
	}
	go func() {
		result := w.testPaths(ctx, addrs, l.keys.now.Load().master)
		result.master = master
		if l.engine.ReceivedReply() {
			result.masterFails = false // its established connections work
		}
		w.results <- result
	}()
}

// testPaths connects to the servers, of which the first is the master.
func (w *isolationWatch) testPaths(ctx context.Context, addrs []string, config *tls.Config) pathTest {
	w.handshakes.Wait() // so that a fleet's tests cannot pile up at a slow server
	errs := make([]error, len(addrs))
	var running sync.WaitGroup
	for k, addr := range addrs {
		running.Go(func() { errs[k] = w.connect(ctx, addr, config) })
	}
	running.Wait()
	result := pathTest{servers: len(addrs), masterFails: isUnreachable(errs[0]) || errors.Is(errs[0], syscall.ECONNREFUSED)}
	for _, err := range errs {
		if isUnreachable(err) {
			result.unreachable++
		}
	}
	return result
}

// connect tests only TCP, because a busy or full server or a bad certificate affects all proxies.
func (w *isolationWatch) connect(ctx context.Context, addr string, config *tls.Config) error {
	dialing, cancel := context.WithTimeout(ctx, pathTestTime)
	defer cancel()
	conn, err := w.dialer.Dial(dialing, addr, nil)
	if err != nil {
		return err
	}
	if config == nil {
		conn.Close()
		return nil
	}
	w.handshakes.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, engine.SlowServerTimeout)
		defer cancel()
		secure := tls.Client(conn, tlsconf.ForAddress(config, addr))
		_ = secure.HandshakeContext(ctx) // without it, the server logs a warning
		secure.Close()
	})
	return nil
}

func isUnreachable(err error) bool {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound // a partition can cut off the name server too
	}
	timedOut := os.IsTimeout(err) || errors.Is(err, context.DeadlineExceeded)
	return timedOut || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
