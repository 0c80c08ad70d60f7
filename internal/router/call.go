package router

import (
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
)

// wholeMost is how many bytes a request may have, and an answer that is put together.
//
// Rule: P-92.
const wholeMost = 64 << 20

const tooLong = "-ERR gosentinel: combined reply exceeds the proxy's 64 MB limit in cluster mode\r\n"

// textKept is the largest text whose memory is used again.
const textKept = 1 << 10

// call is one request of a client, or a part of one, until it is answered. The zero value but for s and
// text is one without keys that may write.
type call struct {
	s     *session // nil = he has gone
	text  []byte   // as it is sent
	slot  int      // whose node it is for
	reads bool     // it may be carried out again
	waits bool     // the server may wait with its answer for somebody else
	alone bool     // it needs a connection that no others use
	// anywhere says that every master can answer, as there are no keys in it.
	anywhere bool
	front    int // answers that come before the one that counts
	// confirms says that each answer confirms a subscription, or its end, and is passed on.
	confirms bool

	// then is called with the answer's connection, before another one can use it.
	then func(b *backend, accepted bool)
	// edit makes of an answer what the client gets.
	edit func(answer []byte, from *node) []byte

	whole *call // of which it is a part; nil = it is one itself
	parts []*call
	left  int // parts without an answer
	merge slots.Merge

	on       *backend // where it has been sent; nil = nowhere
	via      *backend // the one connection where it may be sent; nil = any
	skip     int      // of front, those that are still to come
	accepted bool     // the answer is no error
	answer   []byte   // that is not passed on as it comes
	tooLong  bool     // … and what has come instead
	done     bool     // it is answered
	soon     bool     // a connection is being made for it
	renewing bool     // it waits for the reply to a RESET on its connection
	late     bool     // it is sent when its turn has come
	held     bool     // it is in the reactor's list of those that wait
	kept     bool     // its answer has come before its turn

	resetAt time.Duration // when it was sent, if it is the RESET of backend.renew

	refusal []byte        // what a node has said that did not execute it
	to      *node         // where that one has said that it is to be sent; nil = to the owner of slot
	asking  bool          // … which is only about to get the slot
	tries   int           // refusals so far
	at      time.Duration // it is not sent again before
	until   time.Duration // it is given up then; 0 = it has not waited
}

// newCall makes a call of a request that s has sent. A long text belongs to it then.
func (s *session) newCall(text []byte) *call {
	r := s.r
	var c *call
	if n := len(r.calls); n > 0 {
		c = r.calls[n-1]
		r.calls = r.calls[:n-1]
	} else {
		c = &call{}
	}
	c.s = s
	if len(text) > sockets.BufferSize {
		c.text = text // nobody else has it: it was put together for this
	} else {
		c.text = append(c.text[:0], text...)
	}
	return c
}

// free has a call be used again that nobody knows any more.
func (r *reactor) free(c *call) {
	if len(r.calls) >= callsKept {
		return
	}
	text := c.text[:0]
	if cap(text) > textKept {
		text = nil
	}
	*c = call{text: text}
	r.calls = append(r.calls, c)
}

// isTurn reports whether what c is answered is what its client gets next.
func (c *call) isTurn() bool {
	if c.whole != nil {
		c = c.whole
	}
	return c.s.queue[c.s.head] == c
}

// gathers reports whether the answer is kept until it is whole.
func (c *call) gathers() bool { return c.kept || c.whole != nil || c.edit != nil }

// gather keeps a piece of an answer.
func (c *call) gather(piece []byte) {
	switch {
	case c.tooLong:
	case len(c.answer)+len(piece) > wholeMost:
		c.tooLong, c.answer = true, []byte(tooLong)
	default:
		c.answer = append(c.answer, piece...)
		c.s.kept += len(piece)
	}
}

// dispatch sends a call to the node that is to answer it, now or as soon as that is possible.
func (r *reactor) dispatch(c *call) {
	if c.s == nil || r.send(c) {
		return
	}
	if c.until == 0 {
		c.until = r.now + time.Duration(r.p.hold.Load())
	}
	c.held, c.s.barred = true, c.s.barred || !c.renewing
	r.waiting = append(r.waiting, c)
}

// send reports whether a call could be sent.
//
// Rule: P-71, P-75.
func (r *reactor) send(c *call) bool {
	c.soon = false
	if c.renewing {
		c.renewing = false
		c.s.renewing--
		r.Reschedule(c.s)
	}
	if r.now < c.at {
		return false
	}
	if c.via != nil {
		if !c.via.sock.Open() {
			c.s.voided(c)
			return true
		}
		if c.via.connecting || !c.reads && c.via.node.Held {
			return false
		}
		c.via.ask(c)
		return true
	}
	n := c.to
	if n == nil {
		c.asking = false
		if n = r.owner(c.slot); c.anywhere {
			n = r.anyMaster(n)
		}
	}
	if n == nil || !c.reads && n.Held {
		r.p.options.Wanted()
		return false
	}
	b := n.connect(c)
	if c.soon = b != nil && b.connecting; b == nil || c.soon {
		return false
	}
	if b.staleFor(c.s) {
		b.renew(c.s)
		c.soon, c.renewing = true, true
		c.s.renewing++
		return false
	}
	b.ask(c)
	return true
}

// answered is called when a call has its answer, or c.answer is it.
func (r *reactor) answered(c *call) {
	if w := c.whole; w != nil {
		if w.left--; w.left > 0 {
			return
		}
		w.together()
		c = w
	}
	c.done = true
	c.s.deliver()
}

// together makes one answer of those to the parts.
func (c *call) together() {
	answers := make([][]byte, len(c.parts))
	size := 0
	for i, part := range c.parts {
		answers[i] = part.answer
		size += len(part.answer)
	}
	c.parts = nil
	if size > wholeMost {
		c.answer = []byte(tooLong)
		return
	}
	c.answer = c.merge.Together(answers, int(c.s.r.now/time.Microsecond)%len(answers))
	if c.answer == nil {
		c.answer = []byte("-ERR gosentinel: cannot merge the replies of the cluster nodes: unexpected reply format\r\n")
	}
}
