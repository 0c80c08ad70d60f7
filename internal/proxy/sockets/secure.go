package sockets

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/epoll"
)

const (
	handshakeTimeout = 10 * time.Second
	// recordSize is how many bytes are encrypted at a time: all that a record holds.
	recordSize = 16 << 10
)

// errNotNow is what crypto/tls takes for a deadline that has passed: it goes on later with what it has.
var errNotNow = os.ErrDeadlineExceeded

// secure is the TLS of a Socket, and what crypto/tls has for its connection. That knows no handshake
// which goes on later: a goroutine makes it, and waits until something happens to the socket. From then
// on all belongs to the Loop.
type secure struct {
	net.Conn // nil: the address methods are never called
	conn     *tls.Conn
	fd       int
	more     bool   // there may be more to read
	last     bool   // as Socket has it
	rest     []byte // is encrypted, and not taken by the socket yet

	established bool  // the handshake has succeeded
	handshaking bool  // the handshake is not over
	err         error // why the handshake or a read failed
	mu          sync.Mutex
	moved       sync.Cond // the socket may do what it did not
	aborted     bool      // … or is closed
}

// Encrypt returns the same socket with TLS, created by tls.Client or tls.Server. The handshake begins
// when a Loop gets the socket. No data or event is delivered before it completes, or if it fails.
func (s Socket) Encrypt(side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) Socket {
	t := &secure{fd: s.fd, handshaking: true}
	t.moved.L = &t.mu
	t.conn = side(t, config)
	s.secure, s.More = t, false
	return s
}

// Secure reports whether s speaks TLS, which only this process can go on with.
func (s *Socket) Secure() bool { return s.secure != nil }

// handshaking reports whether s waits for the end of its handshake.
func (s *Socket) handshaking() bool { return s.secure != nil && s.secure.handshaking }

// HandshakeError returns why the TLS handshake has failed, or nil. A peer that just connects and
// leaves, as a health check does, is not an error.
func (s *Socket) HandshakeError() error {
	t := s.secure
	switch {
	case t == nil || t.handshaking || t.established:
		return nil
	case errors.Is(t.err, io.EOF), errors.Is(t.err, unix.ECONNRESET):
		return nil
	case errors.Is(t.err, net.ErrClosed):
		return errors.New("not completed within " + handshakeTimeout.String())
	}
	return t.err
}

// handshake makes the handshake of the socket with a tag.
func (l *Loop) handshake(t *secure, tag uint64) {
	timer := time.AfterFunc(handshakeTimeout, t.abort)
	t.err = t.conn.Handshake()
	timer.Stop()
	l.mu.Lock()
	l.handshaken = append(l.handshaken, tag)
	l.mu.Unlock()
	l.Wake()
}

// takeHandshaken has those be served whose handshakes are over.
func (l *Loop) takeHandshaken() {
	l.mu.Lock()
	tags := l.handshaken
	l.handshaken = nil
	l.mu.Unlock()
	for _, tag := range tags {
		p := l.find(tag)
		if p == nil {
			continue
		}
		s := p.Socket()
		t := s.secure
		t.handshaking, t.more, t.last = false, true, s.last
		t.established = t.err == nil
		s.full, s.More, s.Ended = false, t.err == nil, t.err != nil
		l.markDirty(s)
		l.ready = append(l.ready, p)
	}
}

// wake has a handshake go on.
func (t *secure) wake() {
	t.mu.Lock()
	t.moved.Signal()
	t.mu.Unlock()
}

// abort ends a handshake. The descriptor is not used after it.
func (t *secure) abort() {
	t.mu.Lock()
	t.aborted = true
	t.moved.Signal()
	t.mu.Unlock()
}

// await calls f, which does not wait, until it can do something.
func (t *secure) await(f func() (int, unix.Errno)) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for !t.aborted {
		n, errno := f()
		switch errno {
		case 0:
			return n, nil
		case unix.EAGAIN:
			t.moved.Wait()
		default:
			return 0, errno
		}
	}
	return 0, net.ErrClosed
}

// Read is for crypto/tls.
func (t *secure) Read(b []byte) (n int, err error) {
	if t.handshaking {
		n, err = t.await(func() (int, unix.Errno) { return epoll.Read(uintptr(t.fd), b) })
	} else if !t.more {
		return 0, errNotNow
	} else {
		var errno unix.Errno
		n, errno = epoll.Read(uintptr(t.fd), b)
		t.more = errno == 0 && (n == len(b) || t.last) // else an event follows
		if errno == unix.EAGAIN {
			return 0, errNotNow
		}
		if errno != 0 {
			err = errno
		}
	}
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write is for crypto/tls: it takes all, as that cannot write a part.
func (t *secure) Write(b []byte) (int, error) {
	for n := 0; t.handshaking; {
		k, err := t.await(func() (int, unix.Errno) { return epoll.Write(uintptr(t.fd), b[n:]) })
		if n += k; err != nil || n == len(b) {
			return n, err
		}
	}
	n := 0
	if len(t.rest) == 0 {
		var errno unix.Errno
		if n, errno = epoll.Write(uintptr(t.fd), b); errno != 0 && errno != unix.EAGAIN {
			return 0, errno
		}
	}
	t.rest = append(t.rest, b[n:]...)
	return len(b), nil
}

// SetWriteDeadline is for crypto/tls, which sends its last words. Nothing waits.
func (t *secure) SetWriteDeadline(time.Time) error { return nil }

// decrypt reads what is there into room, and gives its length.
func (t *secure) decrypt(s *Socket, room []byte) (n int) {
	for n < len(room) {
		k, err := t.conn.Read(room[n:])
		n += k
		if err != nil {
			if s.More, s.Ended = false, err != errNotNow; s.Ended && err != io.EOF {
				t.err = err
			}
			break
		}
	}
	return n
}

// encrypt writes what s is sent, as far as the socket takes it.
func (t *secure) encrypt(s *Socket) {
	for !s.full && (s.sent < len(s.out) || len(t.rest) > 0) {
		if len(t.rest) == 0 {
			piece := s.out[s.sent:min(len(s.out), s.sent+recordSize)]
			if _, err := t.conn.Write(piece); err != nil {
				s.Ended, s.sent = true, len(s.out)
				return
			}
			s.sent += len(piece)
			s.full = len(t.rest) > 0
			continue
		}
		n, errno := epoll.Write(uintptr(t.fd), t.rest)
		switch t.rest = t.rest[n:]; {
		case errno == unix.EAGAIN:
			s.full = true
		case errno != 0:
			s.Ended, s.sent, t.rest = true, len(s.out), nil
		case len(t.rest) == 0:
			t.rest = nil // who was sent much once needs no room for it
		}
	}
}

// end says that nothing follows.
func (t *secure) end() {
	if t.handshaking {
		t.abort()
		return
	}
	_ = t.conn.CloseWrite() // who does not get it sees the end
}
