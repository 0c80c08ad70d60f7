package sockets

import (
	"cmp"
	"slices"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/epoll"
)

const (
	// BufferSize is how many bytes are read at once, and how many may wait to be used.
	BufferSize = 16 << 10
	// freeBuffers is how many buffers a Loop keeps for the next use.
	freeBuffers = 256
	// sharedSize is the size above which WriteShared does not copy.
	sharedSize = 4 * BufferSize
)

// Socket is a connection that never waits. Make it with New.
type Socket struct {
	fd   int
	buf  []byte // what was read; what is before at has been used
	at   int
	out  []byte // what is to be written; what is before sent has been
	sent int
	// queued follows out. It has pieces of BufferSize and shared ones, so that a backlog is never copied.
	queued     [][]byte
	queuedSize int
	More       bool // there may be more to read
	full       bool // it takes nothing more for now, or is not connected yet
	last       bool // what there is to read is the last
	Ended      bool // nothing will come any more
	dirty      bool // it is in the list of those that have something to write
	scheduled  bool // it is in Loop.again
	Waits      bool // its handler waits for a reader, by Stall

	errno  unix.Errno // why it has ended, if not by the peer's close
	secure *secure    // nil = it is not encrypted
}

// New takes over a descriptor that does not block. A connection that is being made is full until
// it is there, else there may be something to read.
func New(fd int, connecting bool) Socket { return Socket{fd: fd, full: connecting, More: !connecting} }

// Open reports whether the socket has not been dropped.
func (s *Socket) Open() bool { return s.fd >= 0 }

// HungUp reports whether the peer has closed its side, even if some of its input is still unread.
func (s *Socket) HungUp() bool { return s.last || s.Ended }

// Descriptor is that of the socket, which stays its own until Loop.Release.
func (s *Socket) Descriptor() int { return s.fd }

// Refuse closes a socket that no Loop has. Who does not get the text sees the end, as all do with TLS, where
// nothing can be told yet.
func (s *Socket) Refuse(text string) {
	if s.secure == nil {
		_, _ = unix.Write(s.fd, []byte(text))
	}
	s.Close()
}

// Close closes a socket that no Loop has.
func (s *Socket) Close() {
	unix.Close(s.fd)
	s.fd = -1
}

// Put has other bytes be what was read and not used. They belong to the socket then.
func (s *Socket) Put(b []byte) { s.buf, s.at = b, 0 }

// Unused is what was read and not used.
func (s *Socket) Unused() []byte { return s.buf[s.at:] }

// Use marks n bytes as used.
func (s *Socket) Use(n int) { s.at += n }

// Unsent is how many bytes its reader has not taken yet.
func (s *Socket) Unsent() int {
	n := len(s.out) - s.sent + s.queuedSize
	if s.secure != nil {
		n += len(s.secure.rest)
	}
	return n
}

// CopyUnsent returns a copy of the output that the peer has not taken yet.
func (s *Socket) CopyUnsent() []byte {
	return slices.Concat(append([][]byte{s.out[s.sent:]}, s.queued...)...)
}

// InputSize is the capacity of the read buffer.
func (s *Socket) InputSize() int { return cap(s.buf) }

// HasRoom reports whether the next round can read more without Grow.
func (s *Socket) HasRoom() bool {
	return len(s.buf) < cap(s.buf) || cap(s.buf) < BufferSize || s.compacts()
}

// compacts reports whether moving the unused input to the front of the buffer is worth the copy.
func (s *Socket) compacts() bool {
	return s.at > 0 && (cap(s.buf) <= BufferSize || s.at >= cap(s.buf)/2)
}

// Grow replaces the read buffer by one of size bytes.
func (l *Loop) Grow(s *Socket, size int) {
	old := s.buf
	s.buf, s.at = append(make([]byte, 0, size), s.Unused()...), 0
	l.putBuffer(old)
}

// fill reads what is there, as far as there is room.
func (l *Loop) fill(s *Socket) {
	if !s.More || s.Ended || s.fd < 0 || s.handshaking() {
		return
	}
	if s.at == len(s.buf) {
		l.putBuffer(s.buf)
		s.buf, s.at = nil, 0
	}
	if s.buf == nil {
		s.buf = l.getBuffer()
	} else if s.compacts() || cap(s.buf) < BufferSize {
		rest := s.buf[s.at:]
		if cap(s.buf) < BufferSize {
			s.buf = append(l.getBuffer(), rest...)
		} else {
			s.buf = s.buf[:copy(s.buf, rest)]
		}
		s.at = 0
	}
	room := s.buf[len(s.buf):cap(s.buf)]
	if len(room) == 0 {
		return
	}
	if s.secure != nil {
		s.buf = s.buf[:len(s.buf)+s.secure.decrypt(s, room)]
		return
	}
	n, errno := epoll.Read(uintptr(s.fd), room)
	s.buf = s.buf[:len(s.buf)+n]
	switch {
	case errno == unix.EAGAIN:
		s.More = false
	case errno != 0 || n == 0:
		s.Ended, s.More, s.errno = true, false, cmp.Or(s.errno, errno)
	case n < len(room) && s.last:
		l.fill(s) // no event follows for the end
	case n < len(room):
		s.More = false // one call less; if more has come since, an event follows
	}
}

// Keep gives back the buffer of a socket that has used all, and lets one that waits hold
// no more than it has to.
func (l *Loop) Keep(s *Socket) {
	switch rest := s.buf[s.at:]; {
	case len(rest) == 0:
		l.putBuffer(s.buf)
		s.buf, s.at = nil, 0
	case cap(s.buf) >= BufferSize && len(rest) < BufferSize/2:
		l.putBuffer(s.buf)
		s.buf, s.at = append([]byte(nil), rest...), 0
	}
}

// Send writes at once what a socket takes, which Flush does else.
func (l *Loop) Send(s *Socket) { l.flush(s) }

// flush writes what a socket takes. What is broken is found out by reading.
func (l *Loop) flush(s *Socket) {
	s.dirty = false
	if s.handshaking() {
		return
	}
	for {
		if s.secure != nil {
			s.secure.encrypt(s)
		} else {
			s.write()
		}
		if s.sent < len(s.out) {
			return
		}
		l.putBuffer(s.out)
		if s.out, s.sent = nil, 0; len(s.queued) == 0 {
			s.queued = nil
			return
		}
		s.out, s.queued[0] = s.queued[0], nil
		s.queued, s.queuedSize = s.queued[1:], s.queuedSize-len(s.out)
	}
}

// write writes what s is sent, as far as the socket takes it.
func (s *Socket) write() {
	for !s.full && s.sent < len(s.out) {
		n, errno := epoll.Write(uintptr(s.fd), s.out[s.sent:])
		s.sent += n
		if errno == unix.EAGAIN {
			s.full = true
		} else if errno != 0 {
			s.errno, s.sent = cmp.Or(s.errno, errno), len(s.out)
		}
	}
}

// Write has b written at the end of the round.
func (l *Loop) Write(s *Socket, b []byte) {
	if s.out == nil {
		s.out = l.getBuffer()
	}
	if len(s.queued) == 0 {
		n := min(len(b), cap(s.out)-len(s.out))
		s.out, b = append(s.out, b[:n]...), b[n:]
	}
	for s.queuedSize += len(b); len(b) > 0; {
		if len(s.queued) == 0 || len(s.queued[len(s.queued)-1]) >= BufferSize {
			s.queued = append(s.queued, l.getBuffer())
		}
		last := &s.queued[len(s.queued)-1]
		n := min(len(b), BufferSize-len(*last))
		*last, b = append(*last, b[:n]...), b[n:]
	}
	l.markDirty(s)
}

// WriteShared is Write without a copy if b is large. The caller must never change a large b again.
func (l *Loop) WriteShared(s *Socket, b []byte) {
	if len(b) <= sharedSize {
		l.Write(s, b)
		return
	}
	if s.out == nil {
		s.out = l.getBuffer()
	}
	s.queued = append(s.queued, slices.Clip(b))
	s.queuedSize += len(b)
	l.markDirty(s)
}

// CloseWrite sends what is pending and then tells the peer that nothing follows.
func (l *Loop) CloseWrite(s *Socket) {
	if l.flush(s); s.secure != nil {
		s.secure.end()
	}
	_ = unix.Shutdown(s.fd, unix.SHUT_WR) // a broken connection is detected by reading
}

// markDirty queues the output of s for the end of the round.
func (l *Loop) markDirty(s *Socket) {
	if !s.dirty {
		s.dirty = true
		l.dirty = append(l.dirty, s)
	}
}

func (l *Loop) getBuffer() []byte {
	if n := len(l.buffers); n > 0 {
		b := l.buffers[n-1]
		l.buffers = l.buffers[:n-1]
		return b
	}
	return make([]byte, 0, BufferSize)
}

func (l *Loop) putBuffer(b []byte) {
	if cap(b) == BufferSize && len(l.buffers) < freeBuffers {
		l.buffers = append(l.buffers, b[:0])
	}
}
