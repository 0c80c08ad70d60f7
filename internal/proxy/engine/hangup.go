package engine

import (
	"slices"
	"time"
)

// A client that has closed its side may be dead, or may still read its replies. The proxy cannot tell
// which, and does what a server does: it executes the commands that it has received, up to the first
// one that blocks.

const (
	// hangUpGrace is how long the requests of such a client wait for a master. It covers the routine
	// renewal of an idle proxy's lease. A later write could overwrite what the application did next.
	hangUpGrace = time.Second
	// readAheadDelay is how long a command must have been blocked before the proxy buffers the input
	// behind it. A pipeline of commands that return promptly still slows its sender down.
	readAheadDelay = 100 * time.Millisecond
)

// abandoned reports whether the client has hung up and its requests have waited too long to be sent.
//
// Rule: P-45.
func (s *session) abandoned() bool {
	if !s.sock.HungUp() || s.deadline == 0 || !s.waiting {
		return false
	}
	connecting := !s.idle() && s.queue[s.head].awaiting != nil
	waitingSince := s.deadline - time.Duration(s.worker.engine.hold.Load())
	return !connecting && s.worker.now >= waitingSince+hangUpGrace
}

// forwardHangUp passes the end of the client's stream to the server at which it is blocked. The server
// then either replies or closes the connection. If the proxy closed it instead, an element that the
// server had just popped would be lost.
//
// Rule: P-45.
func (s *session) forwardHangUp() {
	for _, c := range s.own {
		r := c.blocked()
		if r != nil && r.wait == nil && c.pending[c.head] == r && c.closeBy == 0 {
			c.hungUp = true
			c.closeSoon()
			c.worker.loop.CloseWrite(&c.sock)
		}
	}
}

// forwardEndOfInput is forwardHangUp for a module's or an unknown command, which can block although the
// catalogue does not say so. It may also be merely slow, so the server must have all of the client's
// commands first, and gets no deadline.
//
// Rule: P-45.
func (s *session) forwardEndOfInput() {
	if s.retrying || s.next < len(s.queue) || len(s.sock.Unused()) > 0 || s.sock.More || s.upload != nil {
		return
	}
	for _, c := range s.own {
		if c.idle() || c.hungUp || !c.pending[c.head].opaque || c.stream.Within() {
			continue
		}
		if s.worker.now < c.progressAt+readAheadDelay || c.sock.Unsent() > 0 {
			s.park()
			continue
		}
		c.hungUp, c.tainted = true, true
		c.worker.loop.CloseWrite(&c.sock)
	}
}

// endBlocked ends the session of a client that has hung up, at a command that has no result yet.
// The commands behind it are not executed.
func (s *session) endBlocked(r *request) {
	r.finish, r.endsSession = nil, true
	r.complete("")
	s.ending = true
	s.worker.wake(s)
}

// readsAhead reports whether the input behind a blocked command must be buffered. The end of the
// stream would otherwise wait behind that input, in the client's kernel.
func (s *session) readsAhead() bool {
	blocked := func(r *request) bool { return r.blocks != notBlocking && r.state == inFlight }
	k := slices.IndexFunc(s.queue[s.head:s.next], blocked)
	if k < 0 {
		return false
	}
	if s.worker.now < s.queue[s.head+k].readAt+readAheadDelay {
		s.park()
		return false
	}
	return true
}
