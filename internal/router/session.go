package router

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// queueMost is how many answers one client may be owed before no more is read of him.
//
// Rule: P-71.
const queueMost = 1024

// session is one client.
type session struct {
	sock  sockets.Socket
	r     *reactor
	place uint32
	id    int64
	// cameAt is when he came, or asked for RESET; 0 = a node has carried something out for him since, so they let him in.
	cameAt time.Duration

	identity
	name string // by CLIENT SETNAME

	queue  []*call // that he is owed answers for; those before head have theirs
	head   int
	routes uint64     // the reactor's, when he was last owed nothing
	own    []*backend // connections that nobody else uses, one to a node at most

	long   *resp.Framer // of a request that is longer than a buffer; nil = there is none
	part   []byte       // as much of it as is there
	excess *excess      // it is too long; nil = it is not, so far

	barred  bool // nothing is read of him until he is owed nothing
	apart   bool // he gets long answers, for which nobody else is to wait
	settles bool // answers are kept that come before their turn, to see what was executed
	ending  bool // nothing more is read of him; he is closed when he has all answers
	leaves  bool // he is closed as soon as nothing is remembered for him

	renewing int // calls that wait for the reply to a RESET; later requests must not overtake them

	speaker *backend // of which he has a part of an answer
	kept    int      // bytes of answers whose turn has not come

	transaction *transaction // nil = he is not in MULTI
	watch       *backend     // that knows of the keys that he watches; nil = none does
	watched     int          // their slot
	void        bool         // that connection was lost

	listener           *backend // only for what he has subscribed to, or is about to; nil = nothing
	channels, patterns int64
}

// identity is what a server knows of a connection.
type identity struct {
	login string // the AUTH command that was accepted last, as it is sent
	proto int    // 3, or 0
}

func (s *session) Socket() *sockets.Socket { return &s.sock }

// owed is how many answers s has to get.
func (s *session) owed() int { return len(s.queue) - s.head }

// remembered reports whether a server remembers something for s, or the proxy does.
func (s *session) remembered() bool {
	return s.transaction != nil || s.watch != nil || s.void || s.subscribed()
}

// Work serves what s has asked for, as far as it can be.
func (s *session) Work() {
	free := true
	for free && s.sock.Open() && !s.ending && len(s.sock.Unused()) > 0 {
		free = s.mayAsk() && s.next(s.sock.Unused())
	}
	switch {
	case !s.sock.Open():
		return
	case s.sock.Ended && !s.sock.Waits && s.unserved(), s.owed() == 0 && (s.ending || s.leaves && !s.remembered()):
		s.depart()
		return
	}
	s.r.Keep(&s.sock)
	if s.sock.More && free {
		s.r.Reschedule(s)
	}
}

// mayAsk reports whether more may be read of s. Else he goes on when he has taken some of what he is sent, or has all answers.
func (s *session) mayAsk() bool {
	switch {
	case s.sock.Unsent() > unreadMost:
		s.r.Stall(s, &s.sock, unreadMost)
		return false
	case s.owed() == 0:
		s.routes = s.r.routes
		return true
	}
	// What follows must not overtake what is on its way to a node that may have lost the slot.
	return !s.barred && s.renewing == 0 && s.owed() < queueMost && s.routes == s.r.routes
}

// unserved reports whether nothing is under way that s, who is gone, may want still: what waits
// for a node is not sent, and nobody may pop an element for him.
func (s *session) unserved() bool {
	if s.owed() == 0 {
		return true
	}
	c := s.queue[s.head]
	return c.waits || c.on == nil && c.parts == nil && !c.done && !c.soon
}

// shares reports whether c may go out with requests of others.
func (s *session) shares(c *call) bool {
	return !s.apart && !c.alone && !c.waits && !c.confirms && c.via == nil && len(c.text) <= sockets.BufferSize
}

// start has a call answered.
func (s *session) start(c *call) {
	s.add(c)
	s.begin(c)
}

// begin sends a call, or a part of one, that has its place in the queue. One that has a connection for itself waits until all
// before it are answered, and those behind it until it is: they go another way.
func (s *session) begin(c *call) {
	if !s.apart && !s.shares(c) {
		s.barred = true
		if s.owed() > 1 {
			c.late = true
			return
		}
	}
	s.r.dispatch(c)
}

// sendLate sends what was to wait for its turn, if that has come.
func (s *session) sendLate() {
	if s.owed() == 0 || !s.barred { // who has sent such a thing is barred
		return
	}
	head := s.queue[s.head]
	for _, c := range append(head.parts, head) {
		if !c.late || c.on != nil || c.held || c.done {
			continue
		}
		switch c.overtaken() {
		case unknown:
			s.settles = true
			s.wakeEarly()
		case yes: // to ask again would undo what came later
			c.answer = c.refusal
			s.r.answered(c)
			return // which has looked at the next one
		default:
			s.r.dispatch(c)
		}
	}
}

// next serves one request, and reports whether there was a whole one.
func (s *session) next(in []byte) bool {
	if s.long != nil {
		return s.more(in)
	}
	args, n, err := s.r.framer.Next(in)
	if err != nil {
		s.r.framer.Restart()
	}
	switch {
	case err == resp.ErrShort && len(in) >= sockets.BufferSize:
		s.long = &resp.Framer{Authenticated: true}
		return s.more(in)
	case err == resp.ErrShort:
		if s.sock.More {
			s.r.Reschedule(s) // no event tells of the rest
		}
		return false
	case err != nil:
		s.wrong(err)
		return false
	}
	s.sock.Use(n)
	s.serve(args, in[:n])
	return true
}

// wrong ends s, who has sent what is no request.
//
// Rule: P-90.
func (s *session) wrong(err error) {
	s.answer("-ERR " + err.Error() + "\r\n")
	s.ending, s.part = true, nil
}

// serve has a request answered.
func (s *session) serve(args [][]byte, raw []byte) {
	switch {
	case len(args) == 0:
		return
	case is(args[0], "post") || is(args[0], "host:"):
		s.close() // a browser that somebody has sent here
		return
	}
	q := &s.r.request
	*q = request{Command: slots.Find(args), args: args, raw: resp.Multibulk(args, raw)}
	if q.Command == nil {
		q.Command = &someCommand
	}
	do := handlers[q.Name]
	switch {
	case q.IsGroup() && s.transaction == nil:
		group(s, q)
	case s.subscribed() && s.proto != 3 && !q.Fits(args):
		s.reject(q, wrongArity(q))
	case s.subscribed() && s.proto != 3 && !allowedToListeners[q.Name] && q.Command != &someCommand:
		s.reject(q, "Can't execute '"+q.Name+"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	case s.transaction != nil && !endsTransaction[q.Name]:
		s.enqueue(q)
	case do != nil && !q.Fits(args):
		s.reject(q, wrongArity(q))
	case do != nil:
		do(s, q)
	case q.Way == slots.Refused:
		s.answer("-ERR gosentinel: '" + q.Name + "' is not supported through the proxy\r\n")
	case q.Way == slots.AllMasters && q.Fits(args):
		s.askAll(q)
	default:
		s.askByKeys(q)
	}
}

// add has a call wait for its turn.
func (s *session) add(c *call) {
	if s.head > 0 && len(s.queue) == cap(s.queue) {
		s.queue, s.head = s.queue[:copy(s.queue, s.queue[s.head:])], 0
	}
	s.queue = append(s.queue, c)
}

// answer gives s an answer of the proxy's own, behind those that he is owed.
func (s *session) answer(text string) {
	if s.owed() == 0 {
		s.r.Write(&s.sock, []byte(text))
		return
	}
	c := s.newCall(nil)
	c.answer, c.done = []byte(text), true
	s.add(c)
}

// deliver gives s the answers whose turn has come.
func (s *session) deliver() {
	for s.owed() > 0 && s.queue[s.head].done {
		c := s.queue[s.head]
		s.queue[s.head] = nil
		s.head++
		s.kept -= min(s.kept, len(c.answer))
		if len(c.answer) > 0 {
			s.r.Write(&s.sock, c.answer)
		}
		s.r.free(c)
	}
	s.sendLate()
	s.wakeEarly()
	switch s.owed() {
	case 0:
		s.queue, s.head, s.barred, s.settles, s.kept = s.queue[:0], 0, false, false, 0
	case queueMost / 2:
	default:
		return
	}
	if len(s.sock.Unused()) > 0 || s.sock.More || s.ending || s.leaves || s.sock.Ended {
		s.r.Reschedule(s)
	}
}

// wakeEarly has connections go on whose answers may have come too early.
func (s *session) wakeEarly() {
	for _, b := range s.own {
		if b.early {
			s.r.Reschedule(b)
		}
	}
	if s.listener != nil && s.listener.early {
		s.r.Reschedule(s.listener)
	}
	if s.owed() > 0 {
		if b := s.queue[s.head].on; b != nil && b.early {
			s.r.Reschedule(b)
		}
	}
}

// disown has s know nothing of a connection any more.
func (s *session) disown(b *backend) {
	if s.watch == b {
		s.watch = nil
	}
	if s.listener == b {
		s.listener = nil
	}
	if k := slices.Index(s.own, b); k >= 0 {
		s.own = slices.Delete(s.own, k, k+1)
	}
}

// depart closes s when he has taken all that he was sent.
func (s *session) depart() {
	s.ending = true
	if s.r.Send(&s.sock); s.sock.Unsent() > 0 {
		s.r.Stall(s, &s.sock, 0)
		return
	}
	s.close()
}

// close ends the connection, and those to nodes on which something is under way for him alone.
func (s *session) close() {
	if !s.sock.Open() {
		return
	}
	for _, c := range s.queue[s.head:] {
		c.s = nil
		for _, part := range c.parts {
			part.s = nil
		}
	}
	s.queue, s.head, s.part = nil, 0, nil
	for _, b := range append(slices.Clone(s.own), s.listener) {
		switch {
		case b == nil:
		case b.pinned() || !b.idles():
			b.close()
		case b.connecting: // it is idle as soon as it can be
			b.s = nil
		default:
			b.release()
		}
	}
	s.own, s.listener = nil, nil
	s.r.Drop(s.place)
	s.r.p.count.Add(-1)
}
