package proxyd

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/wire/resp"
)

// witnessPeriod is how often a witness redials, and how often it sends PING while that is needed.
const witnessPeriod = 500 * time.Millisecond

// witness keeps an idle connection to the master. The Sentinels close all such connections before
// they turn synchronous mode on, which a proxy that cannot reach them would otherwise never notice.
//
// Rule: SY-17.
type witness struct {
	addr     netip.AddrPort
	stop     context.CancelFunc
	dormancy *dormancy

	mu       sync.Mutex
	evidence commit.ModeEvidence
}

// readsEnd returns the ReadsEnd of a master. In synchronous mode the lease decides instead.
func (l *loop) readsEnd(ctx context.Context, master *engine.Node) time.Duration {
	if master.Sync != nil {
		l.useWitness(ctx, netip.AddrPort{})
		return 0
	}
	addr := master.Addr
	if l.dormancy.isDormant() && time.Since(l.masterChangedAt) < pollPeriod {
		addr = netip.AddrPort{} // a new master serves the proxies with clients first
	}
	l.useWitness(ctx, addr)
	w := l.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	w.evidence.ReportedOffAt = l.g.SyncOffAt()
	return w.evidence.ReadsEnd()
}

// useWitness moves the witness to an address. It stays disconnected if that is invalid.
func (l *loop) useWitness(ctx context.Context, addr netip.AddrPort) {
	if l.witness != nil && l.witness.addr == addr {
		return
	}
	if l.witness != nil {
		l.witness.stop()
	}
	ctx, stop := context.WithCancel(ctx)
	l.witness = &witness{addr: addr, stop: stop, dormancy: l.dormancy}
	if addr.IsValid() {
		go l.witness.run(ctx, l.keys)
	}
}

func (w *witness) run(ctx context.Context, keys *keys) {
	for ctx.Err() == nil {
		conn, err := keys.dial(ctx, w.addr.String(), keys.now.Load().master, engine.SlowServerTimeout)
		if err == nil {
			stop := context.AfterFunc(ctx, func() { conn.Close() })
			w.watch(conn)
			stop()
			conn.Close()
		}
		select {
		case <-ctx.Done():
		case <-time.After(witnessPeriod):
		}
	}
}

// watch returns when conn closes. It needs no login, because NOAUTH also shows that it is open.
func (w *witness) watch(conn net.Conn) {
	w.update(func(e *commit.ModeEvidence) { e.Connected(engine.Now()) })
	replies := bufio.NewReader(conn)
	var pingedAt time.Duration // 0 = no reply is pending
	for {
		if pingedAt == 0 && w.needsPing() {
			pingedAt = engine.Now()
			_, _ = conn.Write(resp.AppendCommand(nil, "PING")) // the read reports a failure
		}
		_ = conn.SetReadDeadline(time.Now().Add(witnessPeriod)) // fails only if conn is closed
		_, err := replies.ReadSlice('\n')
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
		case err != nil || pingedAt == 0: // a server that is full sends an error before it disconnects
			return
		default:
			w.update(func(e *commit.ModeEvidence) { e.Responded(pingedAt) })
			pingedAt = 0
		}
	}
}

func (w *witness) needsPing() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.evidence.NeedsPing(engine.Now() - w.dormancy.slack())
}

func (w *witness) update(change func(*commit.ModeEvidence)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.evidence)
}
