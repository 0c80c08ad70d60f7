package proxy

import (
	"net/netip"
	"sync"
	"time"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// sweepPeriod is how often a reactor looks for what has taken too long.
const sweepPeriod = 100 * time.Millisecond

// shown is what Proxy.Show says.
type shown struct {
	lease  guard.Lease
	master netip.AddrPort
}

// reactor serves its share of the clients. All belongs to the goroutine of run but for
// the inbox.
type reactor struct {
	sockets.Loop
	p *Proxy

	now    time.Duration  // read once in a round, behind all that was read
	lease  guard.Lease    // that is gone by
	master netip.AddrPort // where its route leads; not valid = nobody knows
	told   guard.Passed   // last

	framer resp.Framer

	unpaid   int        // requests that may write, and have no answer yet
	former   int        // connections to former masters
	idle     []*backend // the one that was used last is the last
	opening  int
	retryAt  time.Duration // when the master may be tried again
	retryGap time.Duration
	held     []*session // in the order in which they came
	changed  bool       // those may go on now
	sweptAt  time.Duration
	wakeAt   time.Time // when the next sweep is due; zero = none is

	hands *Hands // takes clients to another process; nil = they stay
	nextK int    // the place of the one who may go next
	stops bool   // nobody is asked for anything more who can go

	inbox struct {
		sync.Mutex
		come  []*State
		shown *shown
		taker *taker
		drain bool
		end   bool
	}
}

func newReactor(p *Proxy) (*reactor, error) {
	r := &reactor{p: p, now: p.options.Now(), framer: resp.Framer{Authenticated: true}}
	if err := r.Open(); err != nil {
		return nil, err
	}
	return r, nil
}

// run works in rounds until the proxy ends.
func (r *reactor) run() {
	for {
		ready := r.Wait(r.nextSweep())
		// What was read was executed before this, and what is written leaves after it (P-35).
		r.now = r.p.options.Now()
		if r.takeInbox() {
			break
		}
		for _, p := range ready {
			if p.Socket().Open() {
				p.Work()
			}
		}
		r.goOn()
		r.Flush()
		if r.hands != nil {
			r.handOver()
		}
		r.report()
	}
	r.Close()
}

// takeInbox takes what other goroutines have left, and reports whether this is the end.
func (r *reactor) takeInbox() (end bool) {
	in := &r.inbox
	in.Lock()
	come, next, taker, drain := in.come, in.shown, in.taker, in.drain
	in.come, in.shown, in.taker, in.drain = nil, nil, nil, false
	end = in.end
	in.Unlock()
	if next != nil {
		r.adopt(next)
	}
	blocked := false
	for _, c := range come { // behind the lease: their connections to the master may belong to it
		r.welcome(c)
		blocked = blocked || c.Blocked != nil
	}
	if blocked && !r.lease.Sends {
		r.unblock() // as it was done when this lease came
	}
	if taker != nil {
		r.goBy(taker)
	}
	if drain {
		r.drain()
	}
	return end
}

// adopt goes by another Lease from now on.
func (r *reactor) adopt(next *shown) {
	was, elsewhere := r.lease, r.master != next.master
	r.lease, r.master, r.changed = next.lease, next.master, true
	if was.Route != r.lease.Route {
		r.leave()
	}
	if elsewhere { // what has failed, by now too, says nothing of this one
		r.retryAt, r.retryGap = 0, 0
	}
	if was.Sends && !r.lease.Sends {
		r.unblock()
	}
	r.eachBackend(func(b *backend) {
		if b.keptAt > 0 {
			r.Reschedule(b)
		}
	})
}

// mayWrite reports whether what may write may be sent, to the master of the route.
//
// Rule: P-36.
func (r *reactor) mayWrite() bool { return r.lease.Sends && r.now < r.lease.Until }

// report tells when nobody goes by an earlier Lease any more, and when no write is under
// way while none may be sent, nor a transaction that may be finished still.
func (r *reactor) report() {
	now := guard.Passed{Round: r.lease.Round, Drained: !r.lease.Sends && r.unpaid == 0}
	if now.Drained && r.lease.Ends && r.now < r.lease.Until {
		r.Each(func(p sockets.Handler) {
			s, ok := p.(*session)
			now.Drained = now.Drained && !(ok && s.transacts())
		})
	}
	if now != r.told {
		r.told = now
		r.p.passed(r, now)
	}
}

// goOn lets those that wait for a master try again, in the order in which they came.
func (r *reactor) goOn() {
	if r.now-r.sweptAt >= sweepPeriod {
		r.sweep()
	}
	if !r.changed {
		return
	}
	r.changed = false
	waiting := r.held
	r.held = nil
	for k, s := range waiting {
		if !s.sock.Open() || !s.held {
			s.listed = false
			continue
		}
		if s.sock.Ended && s.unserved() {
			s.listed = false
			s.depart()
			continue
		}
		s.listed, s.held = false, false
		s.Work()
		if s.held && len(r.idle) == 0 && !r.canOpen() {
			r.held = append(r.held, waiting[k+1:]...) // nor could they
			return
		}
	}
}

// nextSweep is when to look for what has taken too long: far away if nothing can.
func (r *reactor) nextSweep() time.Time {
	idle := len(r.held) == 0 && r.opening == 0 && r.unpaid == 0 && r.former == 0 && len(r.idle) <= idleKept
	if idle && r.wakeAt.IsZero() {
		return r.p.far
	}
	// A timer that is set stays: who writes now and then would set it for each request.
	if now := time.Now(); now.After(r.wakeAt) {
		if r.wakeAt = now.Add(sweepPeriod); idle {
			r.wakeAt = time.Time{}
			return r.p.far
		}
	}
	return r.wakeAt
}

// sweep ends what has taken too long.
func (r *reactor) sweep() {
	r.sweptAt = r.now
	if r.unpaid > 0 {
		r.p.wrote.Store(true) // the answer needs a lease too, however late it comes
	}
	if r.retryAt > 0 && r.now >= r.retryAt {
		r.retryAt, r.changed = 0, true
	}
	rest := r.held[:0]
	for _, s := range r.held {
		if s.sock.Open() && s.waitedTooLong() {
			r.Reschedule(s)
			s.held = !s.refuse()
		}
		if s.listed = s.held && s.sock.Open(); s.listed {
			rest = append(rest, s)
		}
	}
	clear(r.held[len(rest):])
	r.held = rest
	r.eachBackend(func(b *backend) {
		switch {
		case b.connecting && r.now >= b.since+connectTimeout:
			b.fail()
		case b.keptAt > 0 && r.now >= b.keptAt+time.Duration(r.p.hold.Load()):
			b.abort()
		}
	})
	for len(r.idle) > idleKept && r.now >= r.idle[0].since+idleTime {
		r.idle[0].close()
	}
}

// eachBackend calls f for all connections to the master.
func (r *reactor) eachBackend(f func(*backend)) {
	r.Each(func(p sockets.Handler) {
		if b, ok := p.(*backend); ok {
			f(b)
		}
	})
}

// put changes the inbox and has the reactor look into it. Any goroutine may call it.
func (r *reactor) put(change func()) {
	r.inbox.Lock()
	change()
	r.inbox.Unlock()
	r.Wake()
}

// drain has all clients end as soon as they are owed nothing.
func (r *reactor) drain() {
	r.Each(func(p sockets.Handler) {
		if s, ok := p.(*session); ok {
			s.leaves = true
			r.Reschedule(s)
		}
	})
}
