package sockets

import (
	"sync"
	"time"

	"gosentinel/internal/sys/epoll"
)

// Handler serves one Socket.
type Handler interface {
	Socket() *Socket
	// Work does what can be done with what was read.
	Work()
}

// place is where the events of a socket find their handler. Its number is used again,
// with another generation.
type place struct {
	handler    Handler
	generation uint32
}

// stalled is a handler that has to wait until a socket has no more to take than most bytes.
type stalled struct {
	handler Handler
	on      *Socket
	most    int
}

// Loop has the sockets of some handlers. Open it before use. All belongs to one goroutine, but for Wake.
type Loop struct {
	waiter epoll.Waiter
	places []place
	free   []uint32

	buffers [][]byte
	dirty   []*Socket
	ready   []Handler // of this round
	again   []Handler // that have more to do in the next round
	stalled []stalled

	mu         sync.Mutex
	handshaken []uint64 // tags of sockets whose handshakes are over
}

// Open makes the descriptors. An error says which system call failed; nothing is left then.
func (l *Loop) Open() error {
	err := l.waiter.Open(true)
	if err != nil {
		l.waiter.Close()
	}
	return err
}

// Close ends all connections.
func (l *Loop) Close() {
	for k := range l.places {
		if l.places[k].handler != nil {
			l.Drop(uint32(k))
		}
	}
	l.waiter.Close()
}

// Wake ends the Wait in progress, or else the next one. Any goroutine may call it.
func (l *Loop) Wake() { l.waiter.Wake() }

// Wait begins a round: it waits until something happens or the moment has come, and reads what is
// there. It gives the handlers that may have something to do, valid until the next call; a socket may be closed
// by the time that its handler's turn comes.
func (l *Loop) Wait(until time.Time) []Handler {
	events := l.waiter.Wait(until, len(l.again) > 0)
	l.ready, l.again = append(l.ready[:0], l.again...), l.again[:0]
	for _, p := range l.ready {
		p.Socket().scheduled = false
	}
	for i := range events {
		if p := l.find(epoll.Tag(&events[i])); p != nil {
			s := p.Socket()
			s.More = s.More || events[i].Events&^epoll.Writable != 0
			s.last = s.last || events[i].Events&(epoll.PeerClosed|epoll.HungUp|epoll.Failed) != 0
			s.full = s.full && events[i].Events&^epoll.Readable == 0
			if t := s.secure; t != nil {
				if t.handshaking {
					t.wake()
					continue
				}
				t.more, t.last = true, s.last
			}
			if s.Unsent() > 0 {
				l.markDirty(s)
			}
			l.ready = append(l.ready, p)
		}
	}
	l.takeHandshaken()
	for _, p := range l.ready {
		l.fill(p.Socket())
	}
	return l.ready
}

// Flush ends a round: it writes what the sockets take.
func (l *Loop) Flush() {
	for _, s := range l.dirty {
		if s.fd >= 0 {
			l.flush(s)
		}
	}
	l.dirty = l.dirty[:0]
	l.unstall()
}

// find is the handler of an event, or nil if it is gone.
func (l *Loop) find(tag uint64) Handler {
	k, generation := uint32(tag), uint32(tag>>32)
	if uint(k) >= uint(len(l.places)) || l.places[k].generation != generation {
		return nil
	}
	return l.places[k].handler
}

// Add watches the socket of a handler, which has a place then. An error says which system call failed.
func (l *Loop) Add(p Handler) (uint32, error) {
	if len(l.free) == 0 {
		l.places = append(l.places, place{})
		l.free = append(l.free, uint32(len(l.places)-1))
	}
	k := l.free[len(l.free)-1]
	tag := uint64(l.places[k].generation)<<32 | uint64(k)
	if err := l.waiter.Add(p.Socket().fd, tag); err != nil {
		return 0, err
	}
	if t := p.Socket().secure; t != nil {
		go l.handshake(t, tag)
	}
	l.free = l.free[:len(l.free)-1]
	l.places[k].handler = p
	return k, nil
}

// Drop closes the socket of the handler in a place.
func (l *Loop) Drop(k uint32) {
	s := l.places[k].handler.Socket()
	if s.dirty {
		l.flush(s) // the last words
	}
	if s.secure != nil {
		s.secure.end()
	}
	epoll.CloseSocket(s.fd)
	l.vacate(k)
}

// Release is Drop for a socket that stays open: who calls it has the descriptor from now on.
func (l *Loop) Release(k uint32) {
	_ = l.waiter.Remove(l.places[k].handler.Socket().fd) // it is there
	l.vacate(k)
}

// vacate forgets a handler, whose socket is closed or not ours any more.
func (l *Loop) vacate(k uint32) {
	s := l.places[k].handler.Socket()
	s.fd = -1
	l.putBuffer(s.buf)
	l.putBuffer(s.out)
	s.buf, s.out, s.at, s.sent, s.queued, s.queuedSize = nil, nil, 0, 0, nil, 0
	l.places[k] = place{generation: l.places[k].generation + 1}
	l.free = append(l.free, k)
}

// Each calls f for all handlers. It may drop some, and add others.
func (l *Loop) Each(f func(Handler)) {
	for k := 0; k < len(l.places); k++ {
		if p := l.places[k].handler; p != nil {
			f(p)
		}
	}
}

// Places is how many places there are, with a handler or without.
func (l *Loop) Places() int { return len(l.places) }

// At is the handler in a place; nil = there is none.
func (l *Loop) At(k int) Handler { return l.places[k].handler }

// Reschedule runs a handler in the next round, which starts without waiting.
func (l *Loop) Reschedule(p Handler) {
	if s := p.Socket(); !s.scheduled {
		s.scheduled = true
		l.again = append(l.again, p)
	}
}

// Stall recalls a handler when a socket has no more than most bytes to take still.
func (l *Loop) Stall(p Handler, on *Socket, most int) {
	if s := p.Socket(); !s.Waits {
		s.Waits = true
		l.stalled = append(l.stalled, stalled{p, on, most})
	}
}

// unstall is called when all sockets have taken what they can.
func (l *Loop) unstall() {
	rest := l.stalled[:0]
	for _, w := range l.stalled {
		if w.on.fd >= 0 && w.on.Unsent() > w.most {
			rest = append(rest, w)
		} else {
			w.handler.Socket().Waits = false
			l.Reschedule(w.handler)
		}
	}
	l.stalled = rest
}
