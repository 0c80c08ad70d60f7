package proxy

import (
	"time"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// unreadMost is how many bytes may wait for a reader before no more are fetched for him.
const unreadMost = 64 << 10

// maxAsked is how many answers one client may be owed before no more is read of him.
const maxAsked = 1024

// session is one client.
type session struct {
	sock  sockets.Socket
	r     *reactor
	place uint32
	id    int64
	// cameAt is when he came, or asked for RESET; 0 = the server has carried something out for him since, so it lets him in.
	cameAt time.Duration

	identity          // as the master knows him
	name     string   // by CLIENT SETNAME
	b        *backend // that he has borrowed

	long   bool // a request is passed on that is longer than a buffer
	bound  bool // the server remembers something that cannot be told to another
	barred bool // what follows waits for an answer that changes how it is sent
	ending bool // nothing more is read of him; he is closed when he has all answers
	held   bool // he waits for the master
	listed bool // he is in the reactor's list of those who do, or have done
	leaves bool // he is closed as soon as nothing is remembered for him
	tied   bool // the connection to the master that he has had last cannot go to another process

	needsNew bool // the set-up of a pooled connection failed, so the next one must be new

	multi, watch, lost bool // in MULTI; has watched keys; the master that knew of them has a successor
	moves              bool // he is to be subscribed at another master than that of left
	left               guard.Route
	subs               subscriptions
	heldUntil          time.Duration // when what waits is refused; 0 = nothing does
}

// identity is what a server knows of a connection, and what others are brought to before
// the same client uses them.
type identity struct {
	login    string // the AUTH command that was accepted last, as it is sent
	db       int
	proto    int    // 3, or 0
	tracking string // the CLIENT TRACKING command that is in force, as it is sent
}

func (s *session) Socket() *sockets.Socket { return &s.sock }

// close ends the connection, and the borrowed one if something is under way on it.
func (s *session) close() {
	if !s.sock.Open() {
		return
	}
	if b := s.b; b != nil {
		s.b, b.client = nil, nil
		if b.idles() && !s.remembered() && s.tracking == "" {
			b.rest()
		} else {
			b.close()
		}
	}
	s.r.Drop(s.place)
	s.r.p.counts(-1)
}

// depart closes s when he has taken all that he was sent.
func (s *session) depart() {
	s.ending, s.held = true, false
	if b := s.b; b != nil && !b.idles() {
		s.b, b.client = nil, nil
		b.close() // it waits for something to give to him
	}
	if s.r.Send(&s.sock); s.sock.Unsent() > 0 {
		s.r.Stall(s, &s.sock, 0)
		return
	}
	s.close()
}

// transacts reports whether the master remembers something for the next EXEC of s.
func (s *session) transacts() bool { return (s.multi || s.watch) && !s.lost }

// remembered reports whether the server remembers something for s.
func (s *session) remembered() bool {
	return s.transacts() || s.bound || s.subs.any() || s.long
}

// pins reports whether s keeps his connection to the master though he is owed nothing.
func (s *session) pins() bool { return s.remembered() || s.tracking != "" }

// Work serves what s has asked for, as far as it can be.
func (s *session) Work() {
	if s.moves && !s.held {
		s.moves = !s.subscribeAgain()
	}
	free := !s.goes()
	for free && s.sock.Open() && !s.barred && !s.held && !s.ending && len(s.sock.Unused()) > 0 {
		free = s.hasRoom() && s.next(s.sock.Unused())
		if s.waitedTooLong() {
			free = s.refuse()
		}
		free = free && !s.goes()
	}
	s.releaseUnused()
	idle := s.b == nil || s.b.idles()
	switch {
	case !s.sock.Open(), s.goes() && s.isPortable():
		return
	case s.sock.Ended && !s.sock.Waits && s.unserved(), idle && (s.ending || s.leaves && !s.remembered()):
		s.depart()
		return
	case idle && !s.held && len(s.sock.Unused()) == 0:
		s.heldUntil = 0 // what comes now may wait anew
	}
	s.r.Keep(&s.sock)
	if s.sock.More && free && !s.held && !s.barred {
		s.r.Reschedule(s)
	}
}

// hasRoom reports whether more may be asked for s. Else he goes on when somebody has
// read some of what he is sent.
func (s *session) hasRoom() bool {
	switch {
	case s.sock.Unsent() > unreadMost:
		s.r.Stall(s, &s.sock, unreadMost)
	case s.b != nil && s.b.sock.Unsent() > unreadMost:
		s.r.Stall(s, &s.b.sock, unreadMost)
	case s.b != nil && len(s.b.asked)-s.b.answered >= maxAsked: // the next answer has him go on
	default:
		return true
	}
	return false
}

// unserved reports whether nothing is under way that s, who is gone, may want still:
// what waits for a master is not sent, and nobody may pop an element for him.
func (s *session) unserved() bool {
	switch {
	case s.b == nil || s.b.idles():
		return true
	case s.b.preparing(): // he has only just come
		return false
	case s.long && len(s.sock.Unused()) == 0: // the rest of it will never come
		return s.b.answered == len(s.b.asked)-1
	}
	return s.held || s.b.head().class == blocks
}

// next serves one request, or a piece of a long one. It reports whether that was
// possible.
func (s *session) next(in []byte) bool {
	if s.long {
		return s.pass(in)
	}
	args, n, err := s.r.framer.Next(in)
	switch {
	case err == resp.ErrShort && len(in) >= sockets.BufferSize:
		s.r.framer.Restart()
		return s.begin(in)
	case err == resp.ErrShort:
		s.r.framer.Restart()
		if s.sock.More {
			s.r.Reschedule(s) // no event tells of the rest
		}
		return false
	case err != nil:
		s.r.framer.Restart()
		s.answer("-ERR " + err.Error() + "\r\n")
		s.ending = true
		return false
	case len(args) == 0:
		s.sock.Use(n)
		return true
	case is(args[0], "post") || is(args[0], "host:"):
		s.close() // a browser that somebody has sent here
		return false
	}
	if !s.serve(args, resp.Multibulk(args, in[:n])) {
		return false
	}
	s.sock.Use(n)
	return true
}

// begin starts to pass on a request that is longer than a buffer.
func (s *session) begin(in []byte) bool {
	args := resp.FirstWords(in, classWords)
	if len(args) == 0 {
		s.answer("-ERR Protocol error: too big inline request\r\n")
		s.ending = true
		return false
	}
	c, _ := classify(args)
	switch {
	case s.lost || c == state || c == transaction || c == subscribes || c == refused:
		s.close() // nobody sends such a thing, but it must not be misunderstood
		return false
	case s.multi:
		c = queued
	}
	if !s.mayGo(c) || !s.borrow(c) {
		return false
	}
	s.b.ask(request{class: c, size: noCopy})
	s.long = true
	return s.pass(in)
}

// pass hands on a piece of a long request.
func (s *session) pass(in []byte) bool {
	n, whole, err := s.b.request.Next(in)
	if err != nil {
		s.close()
		return false
	}
	s.r.Write(&s.b.sock, in[:n])
	s.sock.Use(n)
	s.long = !whole
	return true
}

// serve does what a request wants, and reports false if it has to wait.
func (s *session) serve(args [][]byte, raw []byte) bool {
	c, forever := classify(args)
	atOnce := is(args[0], "reset") || is(args[0], "quit") // in whatever state the connection is
	why := notPassed(c, args)
	switch {
	case why != "":
		s.answer(string(resp.Append(nil, s.proto, resp.Err("ERR gosentinel: "+why))))
		s.ending = s.multi // the server would not know that the transaction is spoilt
		return true
	case s.r.p.options.ReadOnly && (c.mayWrite() || c == transaction) && !s.r.lease.Sends && s.r.lease.Route.Addr != "":
		s.answer(readOnly + "\r\n")
		return true
	case s.listens() && c != subscribes && !atOnce:
		c = reads // it is refused, but for PING
	case s.lost && !atOnce && (s.multi || c == transaction):
		return s.afterLoss(args, c)
	case s.multi && c != transaction && !atOnce:
		if c == state || c == subscribes {
			s.bound = true // it takes effect with EXEC
		}
		c = queued
	case c == state:
		return s.changeState(args, raw)
	case c == transaction:
		return s.transact(args, raw)
	case c == subscribes:
		return s.subscribe(args, raw)
	}
	return s.send(request{class: c, forever: forever}, raw)
}

// send passes a request on.
func (s *session) send(q request, raw []byte) bool {
	if !s.mayGo(q.class) || !s.borrow(q.class) {
		return false
	}
	if q.class == binds {
		s.bound = true
	}
	q.multi, q.watch = s.multi, s.watch
	q.size = s.b.copies.add(raw)
	s.b.ask(q)
	s.r.Write(&s.b.sock, raw)
	return true
}

// mayGo reports whether a request of a class may be sent now; if not s waits. No
// transaction is begun that could not be ended here, and one that has begun may end while
// the lease lasts.
//
// Rule: P-36.
func (s *session) mayGo(c class) bool {
	r := s.r
	needs := c.mayWrite() || c == transaction && !s.transacts()
	if r.lease.Route.Addr != "" && (!needs || r.mayWrite() || s.transacts() && r.lease.Ends && r.now < r.lease.Until) {
		return true
	}
	s.hold()
	return false
}

// answer gives s a reply of the proxy's own, behind those that he is owed.
func (s *session) answer(text string) {
	if s.b != nil && !s.b.idles() {
		s.b.ask(request{class: reads, size: noCopy, answer: text})
		return
	}
	s.r.Write(&s.sock, []byte(text))
}

// hold has s wait for a master, or for the right to write to it.
//
// Rule: P-54.
func (s *session) hold() {
	s.wait()
	s.r.p.options.Wanted()
}

// wait has s wait until something changes.
func (s *session) wait() {
	r := s.r
	if s.heldUntil == 0 {
		s.heldUntil = r.now + time.Duration(r.p.hold.Load())
	}
	s.held = true
	if !s.listed {
		s.listed = true
		r.held = append(r.held, s)
	}
}
