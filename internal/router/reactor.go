package router

import (
	"sync"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

const (
	tick        = 10 * time.Millisecond // how often who waits is looked at, though nothing has happened
	sweepPeriod = 100 * time.Millisecond
	restPeriod  = 10 * time.Second // the same when nobody waits: for idle connections
	callsKept   = 1024             // for the next requests
)

// reactor serves its share of the clients. All belongs to the goroutine of run but for
// the inbox.
type reactor struct {
	sockets.Loop
	p       *Router
	now     time.Duration // since Router.began, read once in a round
	framer  resp.Framer
	request request // at hand

	view    *View // nil = nothing is known yet
	nodes   []*node
	routes  uint64 // counts changes of who has which slot
	opening int    // connections that are being made

	waiting []*call // that can be sent to nobody yet, in the order in which they came
	changed bool    // those may go on now
	lookAt  time.Duration
	sweptAt time.Duration
	wakeAt  time.Time // when run is to go on though nothing happens
	calls   []*call   // to be used again

	inbox struct {
		sync.Mutex
		accepted []sockets.Socket
		view     *View
		drain    bool
		end      bool
	}
}

func newReactor(p *Router) (*reactor, error) {
	r := &reactor{p: p, framer: resp.Framer{Authenticated: true}}
	if err := r.Open(); err != nil {
		return nil, err
	}
	return r, nil
}

// run works in rounds until the end.
func (r *reactor) run() {
	for !r.takeInbox() {
		ready := r.Wait(r.nextLook())
		r.now = time.Since(r.p.began)
		for _, p := range ready {
			if p.Socket().Open() {
				p.Work()
			}
		}
		r.goOn()
		r.Flush()
	}
	r.Close()
}

// put changes the inbox and has the reactor look into it. Any goroutine may call it.
func (r *reactor) put(change func()) {
	r.inbox.Lock()
	change()
	r.inbox.Unlock()
	r.Wake()
}

// takeInbox takes what other goroutines have left, and reports whether this is the end.
func (r *reactor) takeInbox() (end bool) {
	in := &r.inbox
	in.Lock()
	accepted, view, drain := in.accepted, in.view, in.drain
	in.accepted, in.view, in.drain = nil, nil, false
	end = in.end
	in.Unlock()
	for _, c := range accepted {
		r.welcome(c)
	}
	if view != nil {
		r.adopt(view)
	}
	if drain {
		r.Each(func(p sockets.Handler) {
			if s, ok := p.(*session); ok {
				s.leaves = true
				r.Reschedule(s)
			}
		})
	}
	return end
}

// welcome takes a new client.
func (r *reactor) welcome(c sockets.Socket) {
	s := &session{r: r, sock: c, id: r.p.clients.Add(1), cameAt: r.now}
	var err error
	if s.place, err = r.Add(s); err != nil {
		c.Close()
		r.p.count.Add(-1)
		return
	}
	r.Reschedule(s)
}

// nextLook is when to look at who waits, or else at idle connections.
func (r *reactor) nextLook() time.Time {
	period := restPeriod
	switch {
	case len(r.waiting) > 0:
		period = tick
	case r.opening > 0:
		period = sweepPeriod
	}
	if next := time.Now().Add(period); r.wakeAt.After(next) || time.Now().After(r.wakeAt) {
		r.wakeAt = next
	}
	return r.wakeAt
}

// goOn lets those that wait try again, in the order in which they came, and ends what has taken
// too long.
func (r *reactor) goOn() {
	if r.now-r.sweptAt >= sweepPeriod {
		r.sweep()
	}
	if len(r.waiting) == 0 || !r.changed && r.now < r.lookAt {
		return
	}
	r.changed, r.lookAt = false, r.now+tick
	all := r.waiting
	r.waiting = nil
	for _, c := range all {
		c.held = false
		switch {
		case c.s == nil: // he was closed
		case c.s.sock.Ended && c.s.unserved():
			c.s.depart()
		case r.now >= c.until && !c.renewing: // hold does not limit how long a node takes to reply
			r.giveUp(c)
		default:
			r.dispatch(c)
		}
	}
}

// sweep ends connections that cannot be made, or that nobody uses.
func (r *reactor) sweep() {
	r.sweptAt = r.now
	if r.opening > 0 {
		r.Each(func(p sockets.Handler) {
			if b, ok := p.(*backend); ok && b.connecting && r.now >= b.since+connectTimeout {
				b.fail()
			}
		})
	}
	for _, n := range r.nodes {
		n.sweep()
	}
}
