package proxy

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
)

// Options are the settings of one address.
type Options struct {
	Master     string        // its name, for error texts
	Hold       time.Duration // how long a request waits for a master that may be written to
	MaxClients int
	// Beside is a Proxy whose clients count as these do: its MaxClients is for all together. nil = there is none.
	Beside *Proxy
	// ReadOnly is for an address that leads to replicas, which refuse writes themselves. Where
	// its Lease does not let send, it leads to a master, and writes are refused at once.
	ReadOnly bool
	Reactors int                                             // goroutines that serve clients
	Now      func() time.Duration                            // the clock of leases; nil = Now
	Dial     func(to netip.AddrPort) (sockets.Socket, error) // begins a connection to a master; nil = TCP
	// Passed is told that nobody goes by a Lease of an earlier round any more, and whether
	// all writes have their answers. It must not wait; any goroutine calls it.
	Passed func(guard.Passed)
	// Wanted is called when somebody has to wait for a master that may be written to. It must
	// not wait; any goroutine calls it.
	Wanted func()
}

// Proxy is one address, with all its clients. Make it with New.
type Proxy struct {
	options  Options
	reactors []*reactor
	running  sync.WaitGroup
	far      time.Time
	clients  atomic.Int64 // that have ever come: their numbers
	count    atomic.Int64 // that are there
	crowd    *crowd       // these, and those of Options.Beside
	next     atomic.Uint32
	hold     atomic.Int64 // Options.Hold, or what SetHold has said since
	wrote    atomic.Bool

	mu   sync.Mutex
	told []guard.Passed // by reactor
}

// crowd are clients that have one limit.
type crowd struct {
	count atomic.Int64
	most  atomic.Int64 // Options.MaxClients, or what SetMaxClients has said since
}

// Now is the clock of leases. It goes on while the machine is suspended.
//
// Rule: P-35.
func Now() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // it fails for a wrong pointer only
	return time.Duration(t.Nano())
}

// New begins to serve nobody yet. An error says which system call failed.
func New(o Options) (*Proxy, error) {
	p := &Proxy{options: o, far: time.Now().Add(1000 * time.Hour), told: make([]guard.Passed, max(1, o.Reactors))}
	if o.Now == nil {
		p.options.Now = Now
	}
	if o.Dial == nil {
		p.options.Dial = sockets.Dial
	}
	p.SetHold(o.Hold)
	if o.Beside != nil {
		p.crowd = o.Beside.crowd
	} else {
		p.crowd = &crowd{}
		p.SetMaxClients(o.MaxClients)
	}
	for range p.told {
		r, err := newReactor(p)
		if err != nil {
			for _, r := range p.reactors {
				r.Close()
			}
			return nil, err
		}
		p.reactors = append(p.reactors, r)
	}
	for _, r := range p.reactors {
		p.running.Go(r.run)
	}
	return p, nil
}

// Show has all go by another Lease, whose route leads to master; not valid says that
// nobody knows where that is. Options.Passed tells when they do.
func (p *Proxy) Show(l guard.Lease, master netip.AddrPort) {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.shown = &shown{l, master} })
	}
}

// SetHold changes Options.Hold.
func (p *Proxy) SetHold(d time.Duration) { p.hold.Store(int64(d)) }

// SetMaxClients changes Options.MaxClients. Nobody is closed for it.
func (p *Proxy) SetMaxClients(n int) { p.crowd.most.Store(int64(n)) }

// Writes reports whether somebody has written, or waited for the answer, since it was last asked.
func (p *Proxy) Writes() bool { return p.wrote.Swap(false) }

// Accept takes a client.
//
// Rule: P-93.
func (p *Proxy) Accept(c sockets.Socket) {
	if p.counts(1) > p.crowd.most.Load() {
		p.counts(-1)
		c.Refuse("-ERR max number of clients reached\r\n")
		return
	}
	c.TuneClient()
	p.letIn(&State{fresh: &c, Files: []int{c.Descriptor()}, Number: p.clients.Add(1)})
}

// counts has n clients more be there, and gives the number of all.
func (p *Proxy) counts(n int64) int64 {
	all := p.crowd.count.Add(n)
	p.count.Add(n)
	return all
}

func (p *Proxy) letIn(c *State) {
	r := p.reactors[int(p.next.Add(1))%len(p.reactors)]
	r.put(func() { r.inbox.come = append(r.inbox.come, c) })
}

// Clients is how many there are.
func (p *Proxy) Clients() int { return int(p.count.Load()) }

// Drain closes each client that is owed nothing, now or as soon as that is so.
//
// Rule: P-7.
func (p *Proxy) Drain() {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.drain = true })
	}
}

// Close ends all connections, and returns when that is done.
func (p *Proxy) Close() {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.end = true })
	}
	p.running.Wait()
}

// passed is told by each reactor; what holds for all is what the guard is told.
func (p *Proxy) passed(r *reactor, now guard.Passed) {
	p.mu.Lock()
	defer p.mu.Unlock() // nobody is told what was before, after what is
	all := guard.Passed{Round: now.Round, Drained: true}
	for k, o := range p.reactors {
		if o == r {
			p.told[k] = now
		}
		all.Round = min(all.Round, p.told[k].Round)
		all.Drained = all.Drained && p.told[k].Drained
	}
	p.options.Passed(all)
}
