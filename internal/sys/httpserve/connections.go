package httpserve

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// evictionGrace is how long a connection may go without progress before it can be
// evicted. It lets a new client send its request while others reconnect in a loop.
const evictionGrace = 100 * time.Millisecond

// evictingListener limits the number of open connections. At the limit it closes a
// stalled connection to make room. If it stopped accepting instead, probes would
// wait in the kernel's backlog until the stalled connections timed out.
//
// Rule: O-14.
type evictingListener struct {
	net.Listener
	limit int

	mu    sync.Mutex
	conns map[*trackedConn]struct{}
}

// trackedConn is a connection that counts toward the limit of its listener.
type trackedConn struct {
	net.Conn
	listener *evictingListener
	source   string // the client's IP address

	// Guarded by listener.mu.
	progress time.Time // accept or last completed write; reads do not count, as a client can trickle bytes
	pinned   bool
}

func newEvictingListener(ln net.Listener, limit int) *evictingListener {
	return &evictingListener{Listener: ln, limit: limit, conns: map[*trackedConn]struct{}{}}
}

// Accept returns the next connection once there is room for it.
func (l *evictingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &trackedConn{Conn: conn, listener: l}
	c.source, _, _ = net.SplitHostPort(conn.RemoteAddr().String()) // other networks share one source
	// The wait is bounded, so that clients that stay busy cannot keep others out.
	for arrived := time.Now(); !l.admit(c, time.Since(arrived) >= evictionGrace); {
		time.Sleep(evictionGrace / 10)
	}
	return c, nil
}

// admit adds c, evicting another connection if necessary. Unless force is set, it
// returns false if the connection to evict is still within its grace period.
func (l *evictingListener) admit(c *trackedConn, force bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) >= l.limit {
		victim := l.victim()
		if victim == nil || !force && time.Since(victim.progress) < evictionGrace {
			return false
		}
		delete(l.conns, victim)
		victim.abort()
	}
	c.progress = time.Now()
	l.conns[c] = struct{}{}
	return true
}

// victim returns the longest-stalled unpinned connection of the source that has
// the most, so that one misbehaving host displaces only its own connections.
func (l *evictingListener) victim() (victim *trackedConn) {
	count := map[string]int{}
	for c := range l.conns {
		if !c.pinned {
			count[c.source]++
		}
	}
	most := 0
	for c := range l.conns {
		if n := count[c.source]; !c.pinned && (n > most || n == most && c.progress.Before(victim.progress)) {
			victim, most = c, n
		}
	}
	return victim
}

// Write records a completed write as progress.
func (c *trackedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.progress = time.Now()
	return n, err
}

// CloseWrite lets net/http deliver a response before it closes a connection that
// has unread input.
func (c *trackedConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return nil
}

// Close closes the connection and frees its slot.
func (c *trackedConn) Close() error {
	err := c.Conn.Close()
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	delete(c.listener.conns, c)
	return err
}

// abort closes the socket without a TLS alert, which blocks if the client is not
// reading.
func (c *trackedConn) abort() {
	conn := c.Conn
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close()
}

type connKey struct{}

// withConn makes a connection available to Conn and Pin.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// Pin exempts the connection of r from eviction until unpin is called. Callers
// must pin far fewer connections than the limit.
func Pin(r *http.Request) (unpin func()) {
	c, ok := r.Context().Value(connKey{}).(*trackedConn)
	set := func(pinned bool) {
		if ok {
			c.listener.mu.Lock()
			defer c.listener.mu.Unlock()
			c.pinned = pinned
		}
	}
	set(true)
	return func() { set(false) }
}
