package proxy

import (
	"time"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

const (
	connectTimeout = time.Second // as Sentinels have it for an instance nearby
	openingMost    = 32          // connections to the master that are being made at a time
	idleKept       = 8           // connections that stay however long nobody uses them
	idleTime       = 30 * time.Second
	retryFirst     = 20 * time.Millisecond // after a master that refuses, doubled each time
	retryMost      = 500 * time.Millisecond
)

// request is one that a server has to answer, or an answer of the proxy's own that has
// to wait for its turn.
type request struct {
	class     class
	forever   bool     // it blocks, without a timeout
	own       bool     // the proxy has asked, and keeps the answer
	awaited   bool     // no client may use the connection before its reply
	first     first    // what is asked of a new connection
	freed     bool     // it was blocked, and has been told to end
	frees     *backend // on which that one is
	size      int      // bytes of its copy; noCopy = there is none
	confirmed int      // answers that SUBSCRIBE and the like have still to come
	change    *change  // what its success changes
	answer    string   // of the proxy

	multi, watch bool // what its client was in before
}

// first is what is asked of a connection by the proxy itself.
type first uint8

const (
	_       first = iota
	nothing       // whatever it answers
	role          // whether it is a master (P-14)
	number        // what CLIENT UNBLOCK calls it
	setup         // a change of its state, which must succeed (P-43)
)

// backend is one connection to a master, made for one configuration.
type backend struct {
	sock       sockets.Socket
	r          *reactor
	place      uint32
	route      guard.Route
	client     *session // who has borrowed it; nil = nobody
	since      time.Duration
	connecting bool          // it counts toward openingMost and has connectTimeout to reply
	awaited    int           // replies to the proxy's own commands that must arrive before a client uses it
	pooled     bool          // it has been in the pool
	pushing    bool          // what is being passed on answers nothing
	keptAt     time.Duration // since when an answer waits for a lease, or a former master for its words; 0 = none does
	former     bool          // it leads to a former master

	identity
	newAt time.Duration // when it was made, or reset: it was no better than a new one
	// unsure says that something was refused that may have been done in part: HELLO logs in before it finds
	// fault with a name. Nobody else gets the connection.
	unsure   bool
	number   []byte    // CLIENT ID, if the server has told it
	unblocks bool      // CLIENT UNBLOCK was sent for it, which may come late and end a later command
	proven   bool      // it has told whether it is a master, or never will
	asked    []request // those before answered have their answers
	answered int
	copies   copies
	request  resp.Stream // a long request that is passed on
	reply    resp.Stream // the reply at hand
	accepted bool        // that is no error
	unpaid   int         // of asked, those that may write
}

func (b *backend) Socket() *sockets.Socket { return &b.sock }

// mayWrite reports whether a request of a class may change data.
func (c class) mayWrite() bool { return c == writes || c == blocks || c == waits || c == binds }

// idles reports whether b owes no answer.
func (b *backend) idles() bool { return b.answered == len(b.asked) }

// borrow gives s a connection to the master of the route, one that its request may use.
// It reports false if s has to wait.
//
// Rule: P-43.
func (s *session) borrow(c class) bool {
	r := s.r
	if s.b != nil && s.b.route != r.lease.Route {
		if s.b.idles() {
			s.b.leave()
			r.Reschedule(s) // what he wants may mean something else now
		}
		return false // else the answer that he is owed has him go on
	}
	if s.b == nil {
		var b *backend
		if !s.needsNew {
			b = r.pick(s)
		}
		if b == nil {
			if b = r.open(); b == nil {
				s.wait()
				return false
			}
		}
		b.client, s.b, s.needsNew = s, b, false
	}
	if !s.b.preparing() {
		s.bring()
	}
	if s.b.preparing() {
		s.wait()
		return false
	}
	if c == waits {
		s.catchUp()
	}
	return true
}

// pick takes one of those that nobody uses. Who has not told a password gets none that
// has had one.
func (r *reactor) pick(s *session) *backend {
	best := -1
	for k := len(r.idle) - 1; k >= 0 && k >= len(r.idle)-idleKept; k-- {
		b := r.idle[k]
		if b.login != s.login && s.login == "" || b.route != r.lease.Route {
			continue
		}
		if best < 0 {
			best = k
		}
		if b.identity == s.identity {
			best = k
			break
		}
	}
	if best < 0 {
		return nil
	}
	b := r.idle[best]
	r.idle = append(r.idle[:best], r.idle[best+1:]...)
	return b
}

// catchUp has WAIT be about all that was written until now, on whichever connection. To the
// server it is about what its own has written last, for which it takes what it does now:
// older ones a PING, newer ones only what replicas get.
//
// Rule: P-44.
func (s *session) catchUp() {
	for _, args := range [][]string{{"PING"}, {"SPUBLISH", "__gosentinel__:wait", ""}} {
		s.b.ask(request{class: reads, size: noCopy, own: true, first: nothing})
		s.r.Write(&s.b.sock, resp.AppendCommand(nil, args...))
	}
}

// canOpen reports whether another connection may be made now.
//
// Rule: P-57.
func (r *reactor) canOpen() bool {
	return r.opening < openingMost && r.now >= r.retryAt && r.master.IsValid()
}

// open makes a connection to the master, or gives nil if that has to wait.
func (r *reactor) open() *backend {
	if !r.canOpen() {
		return nil
	}
	sock, err := r.p.options.Dial(r.master)
	if err != nil {
		r.backOff()
		return nil
	}
	b := &backend{r: r, sock: sock, route: r.lease.Route, newAt: r.now}
	if b.place, err = r.Add(b); err != nil {
		sock.Close()
		r.backOff()
		return nil
	}
	b.prove()
	return b
}

// prove asks the server whether it is a master, and what CLIENT UNBLOCK calls b. Nobody
// uses b before it has answered.
//
// Rule: P-14.
func (b *backend) prove() {
	if !b.connecting {
		b.r.opening++
	}
	b.connecting, b.since = true, b.r.now
	b.await(request{class: reads, first: role}, resp.AppendCommand(nil, "ROLE"))
	b.await(request{class: reads, first: number}, resp.AppendCommand(nil, "CLIENT", "ID"))
}

// ask notes a request that is sent, or an answer that waits for its turn.
func (b *backend) ask(q request) {
	if b.idles() || b.answered >= maxAsked { // else who always asks for more fills the memory
		b.asked, b.answered = b.asked[:copy(b.asked, b.asked[b.answered:])], 0
	}
	b.asked = append(b.asked, q)
	if q.class.mayWrite() && q.answer == "" {
		b.unpaid++
		b.r.unpaid++
		if !b.r.p.wrote.Load() {
			b.r.p.wrote.Store(true)
		}
	}
}

// rest gives b back.
func (b *backend) rest() {
	b.client, b.pooled = nil, true
	b.since = b.r.now
	b.asked, b.answered = b.asked[:0], 0
	if b.route != b.r.lease.Route || b.unsure {
		b.close()
		return
	}
	b.r.Keep(&b.sock)
	b.r.idle = append(b.r.idle, b)
	if len(b.r.held) > 0 {
		b.r.changed = true // one of those may use it
	}
}

// fail is a connection that could not be made, or that leads to no master.
func (b *backend) fail() {
	r, s := b.r, b.client
	r.backOff()
	b.close()
	if s != nil {
		s.b = nil
		s.hold()
	}
}

// backOff has nobody try for a while.
//
// Rule: P-57.
func (r *reactor) backOff() {
	r.retryGap = min(max(retryFirst, 2*r.retryGap), retryMost)
	r.retryAt = r.now + r.retryGap
	r.p.options.Wanted()
}

func (b *backend) close() {
	if b.sock.Open() {
		b.forget()
		b.r.Drop(b.place)
	}
}

// forget has nothing of the reactor's count on b any more.
func (b *backend) forget() {
	r := b.r
	if b.connecting {
		b.connecting = false
		r.opening--
		r.changed = true // there is room for another
	}
	if b.former {
		r.former--
	}
	r.unpaid -= b.unpaid
	b.unpaid = 0
	if b.client == nil {
		for k, o := range r.idle {
			if o == b {
				r.idle = append(r.idle[:k], r.idle[k+1:]...)
				break
			}
		}
	}
}
