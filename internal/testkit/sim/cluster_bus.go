package sim

import (
	"slices"
	"time"
)

type busKind uint8

const (
	busPing busKind = iota
	busPong
	busMeet     // a ping by CLUSTER MEET: who does not know the sender learns of it
	busFail     // about has failed
	busUpdate   // about owns slots under a higher epoch than the receiver has told
	busAsk      // a replica asks for a vote
	busAskForce // … by order of a person, though its master may be up
	busVote
	busHand // a replica asks its master to hand over
)

// packet is what nodes send each other. All kinds tell what the sender is.
type packet struct {
	kind    busKind
	from    peer // a replica tells epoch and slots of its master
	current uint64
	held    bool // the sender holds writes back for a replica that takes over
	gossip  []rumour
	about   peer
}

// rumour is what a node says of another one.
type rumour struct {
	id          string
	addr        Addr
	pfail, fail bool
	pongAt      time.Duration
}

// CutBus cuts the cluster bus between two hosts, both ways, and leaves all else.
func (w *World) CutBus(a, b string) {
	x, y := w.host(a).num, w.host(b).num
	if w.busCuts == nil {
		w.busCuts = map[[2]uint32]bool{}
	}
	w.busCuts[[2]uint32{min(x, y), max(x, y)}] = true
}

// HealBus undoes one CutBus.
func (w *World) HealBus(a, b string) {
	x, y := w.host(a).num, w.host(b).num
	delete(w.busCuts, [2]uint32{min(x, y), max(x, y)})
}

// onBus is the node that listens at an address, if there is a way to it.
func (b *member) onBus(to Addr) *member {
	w, i := b.i.w, b.i.w.runningNode(to)
	if i == nil || w.blocked(b.i.host, i.host) || w.blocked(i.host, b.i.host) {
		return nil
	}
	x, y := b.i.host.num, i.host.num
	if w.busCuts[[2]uint32{min(x, y), max(x, y)}] {
		return nil
	}
	return i.node
}

// runningNode is the node of any cluster that runs at an address, or nil. They are few, and it is asked for each packet.
func (w *World) runningNode(at Addr) *Instance {
	for _, c := range w.clusters {
		for _, i := range c.nodes {
			if i.addr.Port == at.Port && i.up && i.addr.IP == at.IP {
				return i
			}
		}
	}
	return nil
}

// send sends a packet to an address and reports whether a node is there.
func (b *member) send(to Addr, k packet) bool {
	o := b.onBus(to)
	if o == nil {
		return false
	}
	k.from, k.current, k.held = *b.me, b.current, b.holdsWrites()
	k.from.offset, k.from.reports = b.i.offset, nil
	if m := b.master(); m != nil {
		k.from.epoch, k.from.slots = m.epoch, m.slots
	}
	d := b.of.newDelivery()
	k.gossip = d.gossip[:0]
	for _, p := range b.table[1:] {
		k.gossip = append(k.gossip, rumour{p.id, p.addr, p.pfail, p.fail, p.pongAt})
	}
	d.packet, d.to = k, o
	now := b.i.w.now
	// What is sent to one node arrives in that order.
	at := max(now+b.i.w.latency(b.i.host, o.i.host), b.arrives[o])
	b.arrives[o] = at
	b.i.w.after(at-now, d, o.i.life)
	return true
}

// delivery is a packet on its way. It is used again when it has been heard.
type delivery struct {
	packet
	to   *member
	hear func()
}

func (c *RedisCluster) newDelivery() *delivery {
	if n := len(c.spare); n > 0 {
		d := c.spare[n-1]
		c.spare = c.spare[:n-1]
		return d
	}
	d := &delivery{}
	d.hear = func() {
		d.to.hear(&d.packet)
		c.spare = append(c.spare, d)
	}
	return d
}

// fire is its arrival; it is lost if the process that it was sent to has ended.
func (d *delivery) fire(life uint64) {
	if d.to.i.life == life {
		d.to.i.do(d.hear)
	}
}

func (b *member) broadcast(kind busKind) {
	for _, p := range b.table[1:] {
		b.send(p.addr, packet{kind: kind})
	}
}

// spread carries a message of PUBLISH to the subscribers of all nodes.
func (b *member) spread(text string) {
	for _, p := range b.table[1:] {
		o := b.onBus(p.addr)
		if o == nil {
			continue
		}
		i, life := o.i, o.i.life
		b.i.w.after(b.i.w.latency(b.i.host, i.host), call(func() {
			if i.life == life {
				i.do(func() { i.publish(text) })
			}
		}), 0)
	}
}

// ping sends a ping; the first that is not answered begins the wait for PFAIL.
func (b *member) ping(p *peer) {
	now := b.i.w.now
	p.linked = b.send(p.addr, packet{kind: busPing}) || p.linked && b.quiet(p)
	p.sentAt = now
	if !p.waits {
		p.waits, p.since = true, now
	}
}

// mostDrawn is of how many nodes, drawn each second, the one is pinged that was silent
// for longest.
const mostDrawn = 5

// tend maintains the links. It pings each node that has not replied for half of the node timeout, and
// one of a random sample each second. It reopens a link that has had no reply for that long, and a
// closed one on every turn.
func (b *member) tend() {
	w, nt := b.i.w, b.of.opt.NodeTimeout
	for _, p := range b.table[1:] {
		silent := w.now-p.pongAt > nt/2
		switch {
		case p.linked && p.waits && w.now-p.sentAt > nt/2:
			p.linked = false
		case !p.linked && b.onBus(p.addr) != nil, silent && !p.waits, b.holdsWrites() && b.manual.to == p.id:
			b.ping(p)
		case p.linked && b.onBus(p.addr) == nil && !b.quiet(p):
			p.linked = false // its process has died, and the connection with it
		}
		if p.waits && w.now-p.since > nt && w.now-p.heardAt > nt {
			p.pfail = !p.fail
		}
	}
	if w.now-b.pingedAt < time.Second || len(b.table) == 1 {
		return
	}
	b.pingedAt = w.now
	var oldest *peer
	for range mostDrawn {
		p := b.table[1+w.rng.IntN(len(b.table)-1)]
		if !p.waits && (oldest == nil || p.pongAt < oldest.pongAt) {
			oldest = p
		}
	}
	if oldest != nil {
		b.ping(oldest)
	}
}

// quiet reports whether a node is partitioned away or its host is dead. In both cases no reset reveals
// that the connection is gone.
func (b *member) quiet(p *peer) bool {
	i := b.i.w.Instance(p.addr)
	return i != nil && (i.up || i.host.down)
}

// greet sends what CLUSTER MEET has ordered, or hearsay, till it is answered.
func (b *member) greet() {
	now := b.i.w.now
	b.greeted = slices.DeleteFunc(b.greeted, func(g greeting) bool { return now >= g.until })
	for _, g := range b.greeted {
		b.send(g.to, packet{kind: busMeet})
	}
}

// meet begins to greet who listens at an address.
func (b *member) meet(to Addr) {
	if !slices.ContainsFunc(b.greeted, func(g greeting) bool { return g.to == to }) {
		b.greeted = append(b.greeted, greeting{to, b.i.w.now + max(b.of.opt.NodeTimeout, time.Second)})
	}
}

// hear takes a packet.
func (b *member) hear(k *packet) {
	p := b.peer(k.from.id)
	asked := k.kind == busPing || k.kind == busMeet
	if asked {
		defer b.send(k.from.addr, packet{kind: busPong})
	}
	moved := p != nil && p.addr != k.from.addr
	greeted := slices.ContainsFunc(b.greeted, func(g greeting) bool { return g.to == k.from.addr })
	switch {
	case p == b.me:
		return
	case p == nil && (k.kind == busMeet || k.kind == busPong && greeted) && !b.hasForgotten(k.from.id):
		p = b.know(&k.from)
		p.slots = 0 // it has to claim them as all others
	case p == nil:
		return // a stranger, who is not listened to
	case moved && (asked || greeted):
		p.addr = k.from.addr
		if b.me.master == p.id {
			b.i.reassign(p.addr)
		}
	}
	b.greeted = slices.DeleteFunc(b.greeted, func(g greeting) bool { return g.to == k.from.addr })
	b.current = max(b.current, k.current, k.from.epoch)
	p.heardAt, p.offset, p.linked = b.i.w.now, k.from.offset, !moved // to a new address a new link is made
	if k.kind == busPong {
		b.answered(p)
	}
	if k.kind <= busMeet { // orders tell nothing else
		b.learnRole(p, k)
		for i := range k.gossip {
			b.listen(p, &k.gossip[i])
		}
	}
	b.act(p, k)
	b.judge()
}

// act does what a packet asks for.
func (b *member) act(p *peer, k *packet) {
	switch k.kind {
	case busFail:
		if o := b.peer(k.about.id); o != nil && o != b.me {
			b.failed(o)
		}
	case busUpdate:
		o := b.peer(k.about.id)
		if o != nil && o != b.me && o.epoch < k.about.epoch {
			o.master, o.epoch = "", k.about.epoch
			b.claimed(o, k.about.slots)
		}
	case busAsk, busAskForce:
		b.asked(p, k)
	case busVote:
		b.hasVote(p, k.current)
	case busHand:
		b.handOver(p)
	}
	if k.held && p.id == b.me.master {
		b.masterWaits(k.from.offset)
	}
}

// answered notes a pong. Who had failed is back, unless it is a master whose place a
// replica may be about to take.
func (b *member) answered(p *peer) {
	now := b.i.w.now
	if p.slots != 0 && p.waits && !p.isUp() && now-p.since > b.of.opt.NodeTimeout {
		b.regainedAt = now
	}
	p.waits, p.pfail, p.pongAt = false, false, now
	if p.fail && (p.slots == 0 || now-p.failedAt > 2*b.of.opt.NodeTimeout) {
		p.fail = false
	}
}

// listen takes what a node says of another one.
func (b *member) listen(from *peer, r *rumour) {
	p, now, nt := b.peer(r.id), b.i.w.now, b.of.opt.NodeTimeout
	if p == nil && !b.hasForgotten(r.id) && !r.pfail && !r.fail {
		b.meet(r.addr)
	}
	if p == nil || p == b.me {
		return
	}
	switch {
	case r.pfail || r.fail:
	case !p.isUp() && p.addr != r.addr:
		p.addr, p.linked = r.addr, false
	case p.isUp() && !p.waits && len(p.reports) == 0: // who has answered others need not be asked
		p.pongAt = max(p.pongAt, r.pongAt)
	}
	if from.slots == 0 || from.master != "" {
		return
	}
	p.reports = slices.DeleteFunc(p.reports, func(o report) bool { return o.by == from.id || now-o.at > 2*nt })
	if !r.pfail && !r.fail {
		return
	}
	p.reports = append(p.reports, report{from.id, now})
	size, _ := b.size()
	if p.pfail && len(p.reports)+b2i(b.votes()) >= half(size) {
		b.failed(p)
		for _, o := range b.table[1:] {
			b.send(o.addr, packet{kind: busFail, about: *p})
		}
	}
}

func (b *member) failed(p *peer) {
	if !p.fail {
		p.fail, p.pfail, p.failedAt = true, false, b.i.w.now
	}
}

func (b *member) hasForgotten(id string) bool {
	return slices.ContainsFunc(b.forgotten, func(f forgotten) bool { return f.id == id && b.i.w.now < f.until })
}
