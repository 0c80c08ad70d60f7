package router

import (
	"bytes"
	"slices"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// unreadMost is how many bytes may wait for a reader before no more are fetched for him.
const unreadMost = 64 << 10

// backend is one connection to a node.
type backend struct {
	sock  sockets.Socket
	r     *reactor
	place uint32
	node  *node
	since time.Duration // when it was made, or last used

	identity
	newAt   time.Duration // when it was made, or reset: it was no better than a new one
	resetAt time.Duration // when renew last sent RESET
	// unsure says that something was refused that may have been done in part: HELLO logs in before it finds
	// fault with a name. Nobody else gets the connection.
	unsure     bool
	connecting bool
	greets     int      // answers that are to come before it can be used
	s          *session // whose it is; nil = nobody's, or shared
	shared     bool     // it is used by all of its identity

	asked    []*call // those before answered have their answers
	answered int
	reply    resp.Stream // the answer at hand
	ignored  bool        // … which nobody gets
	pushing  bool        // … is a message
	early    bool        // the next answer has to wait for those of other nodes
}

func (b *backend) Socket() *sockets.Socket { return &b.sock }

// idles reports whether b owes no answer.
func (b *backend) idles() bool { return b.answered == len(b.asked) }

// ask sends a call.
func (b *backend) ask(c *call) {
	if b.idles() || b.answered >= queueMost { // else who always asks for more fills the memory
		n := copy(b.asked, b.asked[b.answered:])
		clear(b.asked[n:])
		b.asked, b.answered = b.asked[:n], 0
	}
	b.asked = append(b.asked, c)
	c.on, c.skip, c.refusal, c.answer, c.tooLong, c.kept = b, c.front, nil, nil, false, false
	if c.asking {
		b.r.Write(&b.sock, []byte("*1\r\n$6\r\nASKING\r\n"))
		c.skip++
	}
	c.to, c.asking = nil, false
	b.r.Write(&b.sock, c.text)
	if c.waits || b.sock.Unsent() > unreadMost {
		c.s.barred = true
	}
}

// staleFor reports whether b is older than s and has no login. The node may have been given a password since, which
// s would bypass on b.
//
// Rule: P-43.
func (b *backend) staleFor(s *session) bool { return b.newAt < s.cameAt && b.identity == (identity{}) }

// renew sends RESET, unless one that is recent enough for s is in flight. b stays stale until the node confirms it.
func (b *backend) renew(s *session) {
	if b.resetAt >= s.cameAt {
		return
	}
	b.resetAt = b.r.now
	b.asked = append(b.asked, &call{resetAt: b.resetAt}) // no client gets the reply
	b.r.Write(&b.sock, []byte("*1\r\n$5\r\nRESET\r\n"))
}

// renewed handles the reply to the RESET of renew.
func (b *backend) renewed(c *call, accepted bool) {
	if b.r.changed = true; accepted {
		b.newAt = c.resetAt
		return
	}
	b.node.noReset, b.unsure = true, true
}

// Work passes on what the node has answered.
func (b *backend) Work() {
	b.early = false
	for b.sock.Open() && !b.early && len(b.sock.Unused()) > 0 {
		if s := b.reader(); s != nil && s.sock.Unsent() > b.unreadMost() {
			b.r.Stall(b, &s.sock, b.unreadMost())
			return
		}
		if !b.pass(b.sock.Unused()) {
			break
		}
	}
	switch {
	case !b.sock.Open() || b.early && len(b.sock.Unused()) > 0:
		return // what is there can be passed on later, though the connection may have ended
	case b.sock.Ended:
		b.broken()
		return
	}
	b.r.Keep(&b.sock)
	if b.sock.More && len(b.sock.Unused()) < sockets.BufferSize {
		b.r.Reschedule(b)
	}
}

// reader is who gets what comes next, or nil.
func (b *backend) reader() *session {
	if b.idles() {
		return b.s
	}
	return b.asked[b.answered].s
}

// unreadMost is how much may wait for its reader. Others wait behind him on a shared connection: he gets
// one long answer there, and has a connection of his own from then on.
func (b *backend) unreadMost() int {
	if b.shared {
		return wholeMost
	}
	return unreadMost
}

// pass takes a piece of an answer, and reports whether it could.
func (b *backend) pass(in []byte) bool {
	if b.connecting {
		return b.greeted(in)
	}
	if b.s != nil && b.s.listener == b && !b.reply.Within() {
		switch isMessage(in) {
		case yes:
			b.pushing = true
		case unknown:
			return false
		}
	}
	switch {
	case b.pushing:
		return b.push(in)
	case b.idles():
		b.abort() // it talks without having been asked
		return false
	}
	c := b.asked[b.answered]
	if s := c.s; s != nil && !c.kept && (!c.isTurn() || b.mustWait(s)) {
		if s.kept > wholeMost || !b.shared && !s.settles {
			b.early = true
			return false
		}
		c.kept = !b.reply.Within() // others wait behind it
	}
	if !b.reply.Within() {
		if known, ok := b.begins(c, in); known {
			return ok
		}
	}
	n, whole, err := b.reply.Next(in)
	if err != nil {
		b.abort()
		return false
	}
	switch {
	case b.ignored || c.s == nil:
	case c.gathers():
		c.gather(in[:n])
	default:
		b.r.Write(&c.s.sock, in[:n])
		c.s.speaker = b
	}
	if c.s != nil && !c.s.apart && n >= sockets.BufferSize/2 {
		c.s.apart, c.s.barred = true, true
	}
	b.sock.Use(n)
	switch {
	case !whole:
	case c.skip > 0:
		c.skip--
	default:
		b.settle(c)
	}
	return true
}

// mustWait reports whether s has a part of an answer of somebody else.
func (b *backend) mustWait(s *session) bool { return s.speaker != nil && s.speaker != b }

// begins looks at the beginning of an answer: known reports whether it is more than a value that is passed on,
// ok whether it could be taken.
func (b *backend) begins(c *call, in []byte) (known, ok bool) {
	if c.resetAt > 0 {
		b.renewed(c, in[0] != '-')
	}
	switch {
	case in[0] == '-':
		if c.confirms {
			c.skip = 0 // there is one error, for however many names
		}
		if known, ok = b.refused(c, in); known {
			return known, ok
		}
	case c.confirms && c.s != nil:
		if known, ok = b.confirmed(c, in); known {
			return known, ok
		}
	}
	c.accepted = in[0] != '-'
	b.ignored = c.s == nil || c.skip > 0
	return false, false
}

// push passes on a message.
func (b *backend) push(in []byte) bool {
	s := b.s
	if s == nil {
		b.abort()
		return false
	}
	if b.mustWait(s) {
		b.early = true
		return false
	}
	n, whole, err := b.reply.Next(in)
	if err != nil {
		b.abort()
		return false
	}
	b.r.Write(&s.sock, in[:n])
	b.sock.Use(n)
	if s.speaker = b; whole {
		b.pushing, s.speaker = false, nil
		s.wakeEarly()
	}
	return true
}

// settle ends the call that was answered.
func (b *backend) settle(c *call) {
	b.answered++
	b.since = b.r.now
	if s := c.s; s != nil {
		if s.speaker == b {
			s.speaker = nil
		}
		if c.edit != nil && !c.tooLong {
			c.answer = c.edit(c.answer, b.node)
		}
		if c.accepted && b.newAt >= s.cameAt {
			s.cameAt = 0
		}
		if c.then != nil {
			c.then(b, c.accepted)
		}
		c.on = nil
		b.r.answered(c)
	}
	b.release()
}

// pinned reports whether the server remembers something for the client of b, with whom it stays.
func (b *backend) pinned() bool {
	s := b.s
	return s != nil && (s.watch == b || s.listener == b && s.subscribed())
}

// release gives b back if nobody needs it any more.
func (b *backend) release() {
	if !b.sock.Open() || !b.idles() || b.s == nil || b.pinned() {
		return
	}
	b.s.disown(b)
	b.s = nil
	if b.node.gone || b.unsure {
		b.close()
		return
	}
	b.r.Keep(&b.sock)
	b.node.idle = append(b.node.idle, b)
	b.r.changed = b.r.changed || len(b.r.waiting) > 0
}

// greeted takes the answers to what every connection begins with.
func (b *backend) greeted(in []byte) bool {
	if !b.reply.Within() && in[0] == '-' {
		switch {
		case bytes.IndexByte(in, '\n') < 0 && len(in) < sockets.BufferSize:
			return false
		case bytes.HasPrefix(in, []byte("-LOADING ")), bytes.HasPrefix(in, []byte("-ERR max number of clients")):
			b.fail()
			return false
		case b.greets > 1: // AUTH or HELLO; the last reply is that of PING
			b.denied()
			return false
		}
	}
	n, whole, err := b.reply.Next(in)
	if err != nil {
		b.fail()
		return false
	}
	b.sock.Use(n)
	if whole {
		b.greets--
	}
	if b.greets == 0 {
		b.connecting = false
		b.r.opening--
		b.node.retryGap, b.r.changed = 0, true
		if b.s == nil && !b.shared { // who wanted it has gone
			b.node.idle = append(b.node.idle, b)
		}
	}
	return true
}

// denied is a connection whose password is not accepted any more: those who have logged in with it are
// closed when they need it, as if they had connected anew.
func (b *backend) denied() {
	as := b.identity
	b.close()
	for _, c := range b.r.waiting {
		if c.s != nil && c.s.identity == as {
			c.s.close()
		}
	}
}

// fail is a connection that could not be made.
func (b *backend) fail() {
	b.close()
	b.node.backOff()
	for _, c := range b.r.waiting {
		if c.to == b.node {
			c.to = nil
		}
	}
}

// broken is a connection that the node, or the way to it, has ended.
//
// Rule: P-44, P-74, P-76.
func (b *backend) broken() {
	if b.connecting {
		b.fail()
		return
	}
	s, begun := b.s, b.reply.Within()
	listened, watched := s != nil && s.listener == b, s != nil && s.watch == b
	b.close()
	b.node.closeIdle() // a process that dies ends one after the other
	b.r.p.options.Wanted()
	for i, c := range b.asked[b.answered:] {
		switch {
		case c.s == nil:
		case !c.reads || c.via != nil || i == 0 && begun && !c.gathers() && !b.ignored:
			c.s.close() // nobody knows whether it was executed, or he has a part of the answer
		default:
			c.on, c.late, c.kept, c.s.barred = nil, true, false, true
			c.s.sendLate()
		}
	}
	switch {
	case listened && s.subscribed():
		s.close() // he does not know what he has missed
	case watched:
		s.void = true
	}
}

// abort ends b, and those who wait for it: it does not talk as a Redis does.
func (b *backend) abort() {
	s := b.s
	b.close()
	for _, c := range b.asked[b.answered:] {
		if c.s != nil {
			c.s.close()
		}
	}
	if s != nil {
		s.close()
	}
}

func (b *backend) close() {
	if !b.sock.Open() {
		return
	}
	if b.connecting {
		b.connecting = false
		b.r.opening--
		b.r.changed = true // there is room for another
	}
	if b.s != nil {
		b.s.disown(b)
		b.s = nil
	}
	without := func(all []*backend) []*backend {
		if k := slices.Index(all, b); k >= 0 {
			return slices.Delete(all, k, k+1)
		}
		return all
	}
	b.node.idle, b.node.shared = without(b.node.idle), without(b.node.shared)
	b.r.Drop(b.place)
}
