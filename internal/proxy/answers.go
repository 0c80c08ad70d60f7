package proxy

import (
	"bytes"

	"gosentinel/internal/proxy/sockets"
)

// notExecuted begin the errors of a master that has executed nothing, and will not soon:
// it has become a replica, or has just been started.
//
// Rule: P-53.
var notExecuted = [][]byte{[]byte("-READONLY "), []byte("-LOADING "), []byte("-MASTERDOWN "), []byte("-UNBLOCKED "),
	[]byte("-EXECABORT Transaction discarded because of: READONLY ")}

// readOnly is what replicas say.
const readOnly = "-READONLY You can't write against a read only replica."

// Work passes on what the master has answered.
func (b *backend) Work() {
	for b.sock.Open() && len(b.sock.Unused()) > 0 {
		if b.client != nil && b.client.sock.Unsent() > unreadMost {
			b.r.Stall(b, &b.client.sock, unreadMost)
			return
		}
		if !b.pass(b.sock.Unused()) {
			break
		}
	}
	switch {
	case !b.sock.Open():
		return
	case b.sock.Ended:
		b.broken()
		return
	}
	b.r.Keep(&b.sock)
	if b.sock.More && len(b.sock.Unused()) < sockets.BufferSize {
		b.r.Reschedule(b)
	}
}

// pass takes a piece of an answer, and reports whether it could.
func (b *backend) pass(in []byte) bool {
	q := b.head()
	if b.pushing {
		return b.push(in)
	}
	if !b.reply.Within() {
		switch b.arrived(in, q) {
		case unknown:
			return false
		case message:
			return b.push(in)
		}
		if q == nil {
			b.abort() // it talks without having been asked
			return false
		}
		if b.sendsAgain(q, in) {
			return false
		}
		b.accepted = in[0] != '-'
	}
	// It was read before the clock was: executed before the lease was over, if that is not (P-35).
	if q.paid(in) && !b.valid() {
		if b.keptAt == 0 {
			b.keptAt = b.r.now
		}
		return false
	}
	if b.keptAt > 0 {
		b.keptAt = 0
		if b.former {
			b.keptAt = b.r.now // it goes on, but for how long?
		}
	}
	n, whole, err := b.reply.Next(in)
	if err != nil {
		b.abort()
		return false
	}
	if q.own {
		if !b.hear(q, in[:n], b.accepted) {
			return false
		}
	} else if b.client != nil {
		b.r.Write(&b.client.sock, in[:n])
	}
	b.sock.Use(n)
	if whole {
		b.settle(q, b.accepted)
	}
	return true
}

// head is the request that is answered next, or nil.
func (b *backend) head() *request {
	if b.idles() {
		return nil
	}
	return &b.asked[b.answered]
}

// arrived tells what begins here; unknown if too little of it is there to tell.
func (b *backend) arrived(in []byte, q *request) arrival {
	lines := 0 // that tell enough of it
	switch {
	case in[0] == '-', q != nil && q.first == setup:
		lines = 1
	case q != nil && q.first == role:
		lines = 3
	}
	if lines > 0 && len(in) < sockets.BufferSize && bytes.Count(in, []byte("\n")) < lines {
		return unknown
	}
	subscribed := q != nil && q.class == subscribes || b.client != nil && b.client.subs.any() && b.proto != 3
	if in[0] != '>' && (in[0] != '*' || !subscribed) {
		return reply
	}
	a := arrivalOf(in)
	if a == unknown && len(in) >= sockets.BufferSize {
		return reply
	}
	return a
}

// push passes on what the server sends by itself.
func (b *backend) push(in []byte) bool {
	n, whole, err := b.reply.Next(in)
	if err != nil || b.client == nil {
		b.abort()
		return false
	}
	b.r.Write(&b.client.sock, in[:n])
	b.sock.Use(n)
	b.pushing = !whole
	return true
}

// paid reports whether an answer tells of something that may have been written.
func (q *request) paid(in []byte) bool {
	switch {
	case q.own:
		return false
	case q.class == queued: // else the server has not been in MULTI
		return in[0] != '-' && !bytes.HasPrefix(in, []byte("+QUEUED"))
	case q.class == blocks:
		return !isNull(in)
	}
	return q.class.mayWrite()
}

// isNull reports whether an answer says that there is nothing.
func isNull(in []byte) bool {
	return in[0] == '_' || len(in) > 1 && in[1] == '-' && (in[0] == '*' || in[0] == '$')
}

// valid reports whether nobody else can have become the master before the clock was read.
//
// Rule: P-35.
func (b *backend) valid() bool { return b.route == b.r.lease.Route && b.r.now < b.r.lease.Until }

// settle ends the request that was answered, and gives the answers that waited behind it.
func (b *backend) settle(q *request, accepted bool) {
	s := b.client
	if q.confirmed > 1 && accepted {
		q.confirmed--
		return
	}
	if q.class.mayWrite() {
		b.unpaid--
		b.r.unpaid--
	}
	if q.size > 0 {
		b.copies.drop(q.size)
	}
	to, awaited := q.change, q.awaited
	b.answered++
	if awaited {
		if b.awaited--; b.awaited == 0 {
			b.ready()
		}
	}
	if s != nil && !s.held && (!q.own || q.class == subscribes && b.idles()) {
		s.heldUntil = 0
	}
	if s != nil && accepted && !q.own {
		s.cameAt = 0
	}
	if to != nil && s != nil {
		s.become(to, accepted)
	}
	for q := b.head(); q != nil && q.answer != ""; q = b.head() {
		b.r.Write(&s.sock, []byte(q.answer))
		b.answered++
	}
	if !b.idles() {
		if s != nil && s.sock.Ended {
			b.r.Reschedule(s) // what comes next may be for him only
		}
		return
	}
	b.copies.clear()
	if s == nil {
		b.rest()
		return
	}
	switch {
	case awaited: // reserved for s, which ready has resumed
	case !s.pins():
		s.b = nil
		b.rest()
	case b.route != b.r.lease.Route:
		b.leave()
	}
	if len(s.sock.Unused()) > 0 || s.sock.More || s.ending || s.leaves || s.sock.Ended {
		b.r.Reschedule(s)
	}
}

// hear takes an answer to a question of the proxy's own. It reports false if the
// connection is not to be used.
func (b *backend) hear(q *request, in []byte, accepted bool) bool {
	switch {
	case q.first == nothing:
	case q.first == role:
		if bytes.HasPrefix(in, []byte("*5\r\n$5\r\nslave")) && !b.r.p.options.ReadOnly {
			b.fail()
			return false
		}
	case q.first == number:
		if in[0] == ':' {
			b.number = bytes.Clone(bytes.TrimSpace(in[1:]))
		}
		b.proven = !bytes.HasPrefix(in, []byte("-NOAUTH"))
	case q.first == setup:
		if !accepted || bytes.HasPrefix(in, []byte("+QUEUED")) { // a client may have left the connection in MULTI
			b.setupFailed()
			return false
		}
	case q.frees != nil:
		if string(in) == ":0\r\n" && q.frees.sock.Open() && q.frees.freed() {
			b.free(q.frees) // the server has not read that command yet
		}
	case !accepted && b.client != nil:
		b.abort() // the new master refuses the client's subscriptions
		return false
	}
	return true
}

// abort ends b, and its client with it.
func (b *backend) abort() {
	if s := b.client; s != nil {
		s.close()
		return
	}
	b.close()
}
