package sim

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// barrier is a proxy's group commit for one backend, with the decisions of the real proxy.
//
// Rule: SY-3.
type barrier struct {
	commit.Barrier
	flight   commit.Flight
	c        *conn
	up       bool
	commands []*operation    // sent and not yet released, oldest first
	probes   []*commit.Probe // in flight
	replicas []*replicaLine
}

// operation is a client's read or write.
type operation struct {
	id     uint64
	read   bool
	ticket commit.Ticket // of the barrier that covers its reply; 0 until that has arrived
	probe  *commit.Probe // nil unless it is a read that may need no barrier
	sentAt time.Duration
	// seen is the last write that any client had seen when it was sent, at position seenCount.
	seen      uint64
	seenCount int
	baseline  int // syncWatch.baselines at that time
}

// maxOperations is the number of clients of a proxy. Each has one command in flight.
const maxOperations = 8

// AddSyncProxy is AddProxy for a proxy that supports synchronous mode. Its clients also read.
func (w *World) AddSyncProxy(group, ip string, seed uint64) *Proxy {
	p := w.AddProxy(group, ip, seed)
	p.name, p.supportsSync = p.name+syncrep.HolderSuffix, true
	return p
}

func (p *Proxy) sendOperation(b *backend) {
	if b.open >= maxOperations {
		return
	}
	if p.lease.Sync.On && b.barrier.Admit(p.clock(), p.leases()) != commit.Send {
		p.runBarrier(b)
		return
	}
	op := &operation{id: p.rng.Uint64() >> 1, read: p.onlyReads || p.rng.Chance(0.3), sentAt: p.w.now}
	p.w.check.sync.begins(op)
	b.open++
	b.barrier.commands = append(b.barrier.commands, op)
	name := "SET"
	if op.read {
		name = "GET" // the last argument only identifies it to the checker
	}
	b.c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(op.id), cmds: [][]string{{name, "k", strconv.FormatUint(op.id, 10)}}})
	if op.read && p.queriesReplicas {
		p.probeRead(b, op)
	}
}

// holdReply keeps a reply until the next barrier has confirmed it.
func (p *Proxy) holdReply(b *backend, m *msg) {
	if uint64(m.tag)&probeTag != 0 {
		p.measure(&b.barrier, m)
		return
	}
	if m.value.Kind == resp.Error {
		p.leave()
		p.confirm()
		return
	}
	at := slices.IndexFunc(b.barrier.commands, func(op *operation) bool { return op.id == uint64(m.tag) })
	op := b.barrier.commands[at]
	op.ticket = b.barrier.Await(op.probe)
	p.releaseLater()
}

// releaseLater reads the clock a little after the reply, as a real process does.
func (p *Proxy) releaseLater() {
	p.w.after(p.stall(), call(func() { p.do(p.release) }), 0)
}

// followRecord keeps the backend if an election has changed only the members, as the engine does.
func (p *Proxy) followRecord() {
	was := p.lineage
	if p.lease.Sync.Record != p.recordText {
		p.recordText = p.lease.Sync.Record
		p.record, _ = syncrep.Parse(p.recordText)
	}
	p.lineage = commit.Lineage{}
	if p.lease.Sync.On {
		p.lineage = was.Next(p.lease.Route.Addr, &p.record)
	}
	switch b := p.backend; {
	case b == nil:
	case p.lineage != was:
		p.leave()
	case p.lineage != commit.Lineage{}:
		b.route = p.lease.Route
		b.barrier.Follow(&p.record)
	}
}

// release acknowledges the replies that may be shown, and starts a barrier for the others.
func (p *Proxy) release() {
	b := p.backend
	if b == nil || !p.supportsSync {
		return
	}
	if b.route != p.lease.Route {
		p.leave()
		p.confirm()
		return
	}
	g, before := &b.barrier, b.open
	for k := 0; k < len(g.commands); {
		op := g.commands[k]
		// A read with a probe can overtake the commands of other clients.
		if (k > 0 && op.probe == nil) || !p.mayRelease(g, op) {
			k++
			continue
		}
		g.commands, b.open, b.since = slices.Delete(g.commands, k, k+1), b.open-1, p.w.now
		if !op.read {
			p.pass(kept{op.id, b.route})
		}
		p.w.check.sync.acknowledged(p, op, b.route.Epoch, p.lease.Sync.On)
	}
	p.runBarrier(b)
	if b.open < before && !p.lease.CanSend {
		p.confirm()
	}
}

func (p *Proxy) mayRelease(g *barrier, op *operation) bool {
	if op.ticket == 0 || !p.lease.Sync.On {
		return op.ticket != 0 && p.leases()
	}
	return g.Release(op.ticket, op.probe, p.leases()) == commit.Pass
}

func (p *Proxy) runBarrier(b *backend) {
	g := &b.barrier
	p.queryReplicas(g)
	held := slices.ContainsFunc(g.commands, func(op *operation) bool { return p.needsBarrier(g, op) })
	switch {
	case g.flight.Active(), !g.Pending(held):
	case p.clock() < g.NotBefore():
		p.retryBarrier()
	case g.c == nil:
		g.c = p.w.dial(p, b.c.to, time.Second)
		g.c.ends[0].user = g
	case g.up:
		for _, command := range g.Begin(&g.flight, p.clock()) {
			g.c.send(0, msg{kind: msgRequest, tag: 1, cmds: [][]string{command}})
		}
	}
}

func (p *Proxy) fromBarrier(g *barrier, m *msg) {
	switch m.kind {
	case msgUp:
		g.up = true
		p.releaseLater()
	case msgRefused, msgDown:
		g.c, g.up = nil, false
		g.Disconnected(&g.flight)
		p.retryBarrier()
	case msgReply:
		if g.Reply(&g.flight, p.clock(), m.value.Str, m.value.Kind == resp.Error) {
			p.releaseLater()
		}
	}
}

// retryBarrier looks at the barrier again after a pause, once however often it is called.
func (p *Proxy) retryBarrier() {
	if p.retryAt > p.w.now {
		return
	}
	p.retryAt = p.w.now + 20*time.Millisecond
	p.w.At(p.retryAt, func() { p.do(p.release) })
}
