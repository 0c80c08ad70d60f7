package sim

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel"
)

// This file confirms a proxy's reads by a probe and the replicas' own offsets.
//
// Rule: SY-30.

// probeTag marks the tag of a probe. The other bits are the ID of its read.
const probeTag = 1 << 63

// replicaLine is a proxy's connection to a server that has been a member replica. It outlives the
// membership and follows a restarted server, so only package commit keeps such servers from counting.
type replicaLine struct {
	addr    Addr
	c       *conn
	up      bool
	queries []commit.Query // in flight
}

func (g *barrier) isQuerying() bool {
	busy, up := 0, 0
	for _, l := range g.replicas {
		busy += b2i(len(l.queries) > 0)
		up += b2i(l.up)
	}
	return g.Querying(busy, up-busy)
}

// AddReadingProxy is AddSyncProxy for a proxy that queries the replicas, and whose clients only read.
func (w *World) AddReadingProxy(group, ip string, seed uint64) *Proxy {
	p := w.AddSyncProxy(group, ip, seed)
	p.queriesReplicas, p.onlyReads = true, true
	return p
}

// probeRead follows a read that has just been sent, if enough replicas can confirm it.
func (p *Proxy) probeRead(b *backend, op *operation) {
	g := &b.barrier
	if !g.ReadsAlone(p.clock(), p.connectReplicas(g)) {
		return
	}
	op.probe = g.NewProbe(p.clock(), true)
	g.probes = append(g.probes, op.probe)
	b.c.send(0, msg{kind: msgRequest, tag: sentinel.Tag(op.id | probeTag), cmds: [][]string{commit.InfoCommand}})
}

// connectReplicas returns how many connections are ready.
func (p *Proxy) connectReplicas(g *barrier) (ready int) {
	for k, m := range p.record.Members {
		addr := Addr{p.w.meant(m.Addr.Host), m.Addr.Port}
		if k > 0 && !slices.ContainsFunc(g.replicas, func(l *replicaLine) bool { return l.addr == addr }) {
			g.replicas = append(g.replicas, &replicaLine{addr: addr})
		}
	}
	for _, l := range g.replicas {
		if l.c == nil {
			l.c = p.w.dial(p, l.addr, time.Second)
			l.c.ends[0].user = l
		}
		ready += b2i(l.up)
	}
	return ready
}

func (p *Proxy) measure(g *barrier, m *msg) {
	g.Measure(g.probes[0], p.clock(), m.value.Str, m.value.Kind == resp.Error)
	g.probes = g.probes[1:]
	p.releaseLater()
}

func (p *Proxy) queryReplicas(g *barrier) {
	query, isDue := g.QueryDue(p.clock(), g.isQuerying())
	for _, l := range g.replicas {
		if isDue && l.up {
			l.queries = append(l.queries, query)
			l.c.send(0, msg{kind: msgRequest, tag: 1, cmds: [][]string{commit.InfoCommand}})
		}
	}
}

// needsBarrier reports whether a reply that has arrived can wait no longer for its probe or a query.
func (p *Proxy) needsBarrier(g *barrier, op *operation) bool {
	if op.ticket == 0 || g.Release(op.ticket, op.probe, true) != commit.AwaitBarrier {
		return false
	}
	if p.clock() < g.BarrierAt(op.probe, g.isQuerying()) {
		p.retryBarrier()
		return false
	}
	return true
}

func (p *Proxy) fromReplica(g *barrier, l *replicaLine, m *msg) {
	switch m.kind {
	case msgUp:
		l.up = true
	case msgRefused, msgDown:
		*l = replicaLine{addr: l.addr}
	case msgReply:
		// The simulated INFO always has the run ID, which the engine reads when it connects.
		g.Attest(l.queries[0], replication.ParseInfo([]byte(m.value.Str)).RunID, p.clock(), m.value.Str)
		l.queries = l.queries[1:]
		p.releaseLater()
	}
}
