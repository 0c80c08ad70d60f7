package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/epoll"
	"gosentinel/internal/wire/resp"
)

const (
	lingerTimeout = time.Second // for a client that made a mistake to read why
	lingerBytes   = 1 << 20     // what is thrown away of its input meanwhile
)

// connection is the socket of a client, and how it ends. What it is does not
// change once the client is listed, so that anybody may read it. The connection's
// own goroutine alone reads from the socket, and closes it; others interrupt that.
type connection struct {
	conn        net.Conn        // what is read from and written to
	sock        net.Conn        // the socket itself, below TLS
	raw         syscall.RawConn // of sock
	fd          int             // of sock
	plain       bool            // without TLS: reads and writes need not wait
	unix        bool
	external    bool // it came through the external port
	addr, laddr string
	born        time.Duration // Server.uptime at accept

	watched bool          // hangups sets ended
	ended   atomic.Bool   // the far end has closed; what it sent before may be unread
	dead    atomic.Bool   // all is over, whatever is unread or unsent; see client.die
	gone    chan struct{} // closed then
	told    atomic.Bool   // it may have its last reply; what it still sends is thrown away
}

// isGone reports that the client may know that its connection is over.
func (c *connection) isGone() bool { return c.told.Load() || c.dead.Load() }

// run is the connection's goroutine: it reads and answers until either side
// ends that.
func (c *client) run() {
	defer c.close()
	err := c.read()
	if !c.dropping && c.owesReplies() {
		c.submitAndWait()
		c.awaitSent(lingerTimeout)
	}
	switch {
	case c.dropping:
	case c.leaving || c.s.closing.Load():
		c.depart()
	default:
		c.logEnd(err)
	}
}

// read reads and answers, and tells why there is no more.
func (c *client) read() error {
	if !c.plain {
		return c.readSecure()
	}
	var end error
	readable := func(fd uintptr) (over bool) {
		end = c.readable(fd)
		return end != nil
	}
	err := c.raw.Read(readable)
	if err != nil && c.ended.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
		readable(uintptr(c.fd)) // up to the end
	}
	if end != nil {
		return end
	}
	return err
}

// readable reads what is there and answers it. It never waits for more: nil says
// that more may come.
func (c *client) readable(fd uintptr) error {
	for {
		room := c.in.room()
		n, errno := epoll.Read(fd, room)
		switch {
		case errno == unix.EAGAIN:
			return nil
		case errno != 0:
			return errno
		case n == 0 || !c.received(n) || !c.serve():
			return io.EOF
		}
		// That was all, but perhaps for the end. Another look would cost an eighth of what a request
		// does, so hangups tells of it.
		if n < len(room) && c.watched && !c.ended.Load() {
			return nil
		}
	}
}

// readSecure is read for connections with TLS, which waits in each call.
func (c *client) readSecure() error {
	conn := c.conn.(*tls.Conn)
	if err := shakeHands(conn); err != nil {
		return err
	}
	c.authenticateByCertificate(conn)
	for {
		n, err := c.conn.Read(c.in.room())
		switch {
		case n == 0 && err == nil:
			return io.ErrNoProgress
		case n == 0:
			return err
		case !c.received(n) || !c.serve():
			return io.EOF
		}
	}
}

func shakeHands(conn *tls.Conn) error {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
	defer cancel()
	return conn.HandshakeContext(ctx)
}

// received takes n bytes that were read; false if that is too much.
func (c *client) received(n int) bool {
	c.in.add(n)
	c.now = c.s.uptime()
	c.active.Store(int64(c.now))
	c.inLen.Store(int64(len(c.in.buf)))
	c.inCap.Store(int64(cap(c.in.buf)))
	c.s.stats.netIn.Add(uint64(n))
	c.s.stats.reads.Add(1)
	c.checkInputLimit()
	return !c.dropping
}

// checkInputLimit drops a client whose request is too large.
//
// Rule: K-8.3.
func (c *client) checkInputLimit() {
	if !c.in.isOverLimit() {
		return
	}
	c.submitAndWait() // the requests before it are valid
	c.flush()
	c.s.stats.overInput.Add(1)
	unread := c.in.unread()
	c.s.log.Warn("Closing client that reached max query buffer length: " + c.line() + " (qbuf initial bytes: " + resp.Quote(string(unread[:min(len(unread), 64)])) + ")")
	c.dropping = true
}

// depart ends the connection in good order: what is queued is sent, then the
// client has a moment to read it before the socket closes, since closing with
// input unread would take it back.
func (c *client) depart() {
	// Before the last reply, which may be all that it waits for.
	c.told.Store(true)
	c.s.hub.forget(c)
	c.flush()
	if !c.awaitSent(lingerTimeout) || !c.plain {
		return
	}
	if w, ok := c.sock.(interface{ CloseWrite() error }); ok {
		// It sees the end behind the last reply, while we still take what it sends.
		_ = w.CloseWrite()
	}
	if c.s.closing.Load() {
		return
	}
	_ = c.sock.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, _ = io.CopyN(io.Discard, c.sock, lingerBytes)
}

// close ends the connection; its own goroutine calls it.
func (c *client) close() {
	// First: from here on the hub queues nothing for it any more.
	c.die()
	c.sock.Close()
	c.s.hub.forget(c)
	c.s.stats.tracking.Add(-count(c.tracking.on))
	c.s.mu.Lock()
	delete(c.s.clients, c.id)
	c.s.mu.Unlock()
}

// kill cuts the connection now, from any goroutine; its own closes it as soon as
// it notices.
func (c *client) kill() {
	if !c.die() {
		return
	}
	// Wakes who waits for the socket, and the far end sees it now, whatever that goroutine is at.
	_ = c.raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) })
}

// die marks the client as dead, so that no goroutine waits for it or queues output for it. It returns
// false if the client was already dead.
func (c *client) die() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead.Swap(true) {
		return false
	}
	if c.output.counted {
		c.output.counted = false
		c.s.stats.overSoft.Add(-1)
	}
	close(c.gone)
	return true
}

// stopReading makes the next read fail: what has been received will be
// answered, and nothing more.
func (c *client) stopReading() { _ = c.sock.SetReadDeadline(time.Unix(1, 0)) }
