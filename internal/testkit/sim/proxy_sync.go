package sim

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/resp"
	"gosentinel/internal/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel"
)

// barrier is a proxy's group commit for one backend. It follows the engine's, except that it
// does not refuse commands early, which only makes more of them depend on the commit rule.
//
// Rule: SY-3.
type barrier struct {
	c               *conn
	up, inFlight    bool
	sent, confirmed uint64
	targets         []barrierTarget
	commands        []*operation // sent and not yet released, oldest first

	text   string // of record
	record syncrep.Record
	info   replication.Info
}

type barrierTarget struct {
	number uint64
	offset int64
}

// operation is a client's read or write.
type operation struct {
	id      uint64
	read    bool
	barrier uint64 // the one that covers its reply; 0 until that has arrived
	sentAt  time.Duration
	// seen is the last write that any client had seen when it was sent, at position seenCount.
	seen      uint64
	seenCount int
	baseline  int // syncWatch.baselines at that time
}

// The tags of a barrier's two INFO commands.
const (
	tagTarget sentinel.Tag = 1 + iota
	tagResult
)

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
	op := &operation{id: p.rng.Uint64() >> 1, read: p.rng.Chance(0.3), sentAt: p.w.now}
	p.w.check.sync.begins(op)
	b.open++
	b.barrier.commands = append(b.barrier.commands, op)
	name := "SET"
	if op.read {
		name = "GET" // the last argument only identifies it to the checker
	}
	b.c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(op.id), cmds: [][]string{{name, "k", strconv.FormatUint(op.id, 10)}}})
}

// holdReply keeps a reply until the next barrier has confirmed it.
func (p *Proxy) holdReply(b *backend, m *msg) {
	if m.value.Kind == resp.Error {
		p.leave()
		p.confirm()
		return
	}
	at := slices.IndexFunc(b.barrier.commands, func(op *operation) bool { return op.id == uint64(m.tag) })
	b.barrier.commands[at].barrier = b.barrier.sent + 1
	p.releaseLater()
}

// releaseLater reads the clock a little after the reply, as a real process does.
func (p *Proxy) releaseLater() {
	p.w.after(p.stall(), call(func() { p.do(p.release) }), 0)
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
	g, mode, before := &b.barrier, p.lease.Sync, b.open
	for len(g.commands) > 0 && p.leases() {
		op := g.commands[0]
		if op.barrier == 0 || mode.On && op.barrier > g.confirmed {
			break
		}
		g.commands, b.open, b.since = g.commands[1:], b.open-1, p.w.now
		if !op.read {
			p.pass(kept{op.id, b.route})
		}
		p.w.check.sync.acknowledged(p, op, b.route.Epoch, mode.On)
	}
	p.runBarrier(b)
	if b.open < before && !p.lease.Sends {
		p.confirm()
	}
}

func (p *Proxy) runBarrier(b *backend) {
	g := &b.barrier
	if text := p.lease.Sync.Record; text != g.text {
		g.text = text
		g.record, _ = syncrep.Parse(text)
	}
	wanted := slices.ContainsFunc(g.commands, func(op *operation) bool { return op.barrier > g.confirmed })
	switch {
	case !wanted || !g.record.On() || g.inFlight:
	case g.c == nil:
		g.c = p.w.dial(p, b.c.to, time.Second)
		g.c.ends[0].user = g
	case g.up:
		g.sent++
		g.inFlight = true
		info := []string{"INFO", "replication"}
		g.c.send(0, msg{kind: msgRequest, tag: tagTarget, cmds: [][]string{info}})
		g.c.send(0, msg{kind: msgRequest, tag: tagResult, cmds: [][]string{
			{"PUBLISH", syncrep.Channel, ""}, {"WAIT", strconv.Itoa(g.record.Replicas), "100"}, info,
		}})
	}
}

func (p *Proxy) fromBarrier(g *barrier, m *msg) {
	switch m.kind {
	case msgUp:
		g.up = true
		p.releaseLater()
	case msgRefused, msgDown:
		g.c, g.up, g.inFlight = nil, false, false
		p.retryBarrier()
	case msgReply:
		g.info.Read(m.value.Str)
		served := m.value.Kind == resp.Bulk && g.record.Serves(&g.info)
		if m.tag == tagTarget {
			if served {
				g.targets = append(g.targets, barrierTarget{g.sent, g.info.MasterOffset})
			}
			return
		}
		g.inFlight = false
		before := g.confirmed
		for committed := g.record.Committed(m.value.Str); served && len(g.targets) > 0 && g.targets[0].offset <= committed; {
			g.confirmed, g.targets = g.targets[0].number, g.targets[1:]
		}
		if g.confirmed > before {
			p.releaseLater()
		} else {
			p.retryBarrier()
		}
	}
}

func (p *Proxy) retryBarrier() {
	p.w.after(20*time.Millisecond, call(func() { p.do(p.release) }), 0)
}
