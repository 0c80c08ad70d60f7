package router

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
)

// Options are the settings of one address.
type Options struct {
	Hold       time.Duration // how long a request waits for a node that takes it
	MaxClients int
	Reactors   int // goroutines that serve clients
	// SplitMSet has MSET over several slots be a request for each key: others may see a part of it.
	SplitMSet bool
	Dial      func(to netip.AddrPort) (sockets.Socket, error) // begins a connection to a node; nil = TCP
	// Wanted is called when the View seems to be out of date. It must not wait; any goroutine calls it.
	Wanted func()
}

// Node is one node of the cluster.
type Node struct {
	ID     string
	Name   string         // host:port, as nodes tell clients to go there
	Host   string         // the same by name, if it has one
	Addr   netip.AddrPort // where it is from here; not valid = nobody knows
	Lowest int            // the lowest slot that it has; -1 = it has none
	// Held says that it may have a successor: nothing that may write is sent there. If it has no slot, it has
	// one, and what it has not answered is not waited for.
	Held bool
}

// View is what is known of the cluster. It does not change once it is shown.
type View struct {
	Nodes  []Node
	Owners [slots.Count]int16 // by slot: an index of Nodes, or -1 for none
}

// Router is one address, with all its clients. Make it with New.
type Router struct {
	options  Options
	began    time.Time
	reactors []*reactor
	running  sync.WaitGroup
	clients  atomic.Int64 // that have ever come: their numbers
	count    atomic.Int64 // that are there
	next     atomic.Uint32
	hold     atomic.Int64 // Options.Hold, or what SetHold has said since
	most     atomic.Int64 // the same of Options.MaxClients
}

// New begins to serve. Until a View is shown all wait. An error says which system call failed.
func New(o Options) (*Router, error) {
	p := &Router{options: o, began: time.Now()}
	if o.Dial == nil {
		p.options.Dial = sockets.Dial
	}
	p.SetHold(o.Hold)
	p.SetMaxClients(o.MaxClients)
	for range max(1, o.Reactors) {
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

// Show has all go by another View.
func (p *Router) Show(v *View) {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.view = v })
	}
}

// SetHold changes Options.Hold.
func (p *Router) SetHold(d time.Duration) { p.hold.Store(int64(d)) }

// SetMaxClients changes Options.MaxClients. Nobody is closed for it.
func (p *Router) SetMaxClients(n int) { p.most.Store(int64(n)) }

// Accept takes a client.
//
// Rule: P-93.
func (p *Router) Accept(c sockets.Socket) {
	if p.count.Add(1) > p.most.Load() {
		p.count.Add(-1)
		c.Refuse("-ERR max number of clients reached\r\n")
		return
	}
	c.TuneClient()
	r := p.reactors[int(p.next.Add(1))%len(p.reactors)]
	r.put(func() { r.inbox.accepted = append(r.inbox.accepted, c) })
}

// Clients is how many there are.
func (p *Router) Clients() int { return int(p.count.Load()) }

// Drain closes each client that is owed nothing, now or as soon as that is so.
//
// Rule: P-7.
func (p *Router) Drain() {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.drain = true })
	}
}

// Close ends all connections, and returns when that is done.
func (p *Router) Close() {
	for _, r := range p.reactors {
		r.put(func() { r.inbox.end = true })
	}
	p.running.Wait()
}
