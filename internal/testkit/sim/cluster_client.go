package sim

import (
	"time"

	"gosentinel/internal/base/rng"
)

// ClusterClient writes to all shards of a cluster, to each on a connection of its own:
// to whom it takes for the owner, to whom that one sends it, or else to one node after the
// other. It waits for each answer, however long that takes. Make it with AddClusterClient.
type ClusterClient struct {
	of    *RedisCluster
	rng   *rng.Rand
	host  *host
	every time.Duration
	lanes []lane
	acked []ack
}

// lane is its connection to one shard.
type lane struct {
	to   *Instance // nil: it has to look for the owner
	next int       // the node to try next
	open unanswered
}

// AddClusterClient makes a client on a host of its own that writes to each shard each so often.
func (w *World) AddClusterClient(c *RedisCluster, ip string, every time.Duration, seed uint64) *ClusterClient {
	l := &ClusterClient{of: c, rng: rng.New(seed), host: w.host(ip), every: every, lanes: make([]lane, c.opt.Shards)}
	w.writers = append(w.writers, l)
	w.after(every, l, 0)
	return l
}

// fire is the next write to each shard.
func (l *ClusterClient) fire(uint64) {
	w := l.of.w
	w.after(l.every/2+l.rng.Duration(l.every), l, 0)
	for k := range l.lanes {
		a := &l.lanes[k]
		if a.open.by != nil && a.open.life == a.open.by.life && l.reaches(a.open.by) {
			continue
		}
		if a.open.by != nil || a.to == nil || !a.to.up || !l.reaches(a.to) {
			l.tryNext(a)
		}
		if a.to != nil {
			l.write(k, a)
		}
	}
}

func (l *ClusterClient) reaches(i *Instance) bool {
	return !l.of.w.blocked(l.host, i.host) && !l.of.w.blocked(i.host, l.host)
}

// tryNext takes the next node that it can connect to.
func (l *ClusterClient) tryNext(a *lane) {
	a.to, a.open = nil, unanswered{}
	for range l.of.nodes {
		i := l.of.nodes[a.next%len(l.of.nodes)]
		if a.next++; i.up && l.reaches(i) {
			a.to = i
			return
		}
	}
}

// write sends a write of a shard. A process that is stopped takes it when it goes on.
func (l *ClusterClient) write(shard int, a *lane) {
	n := uint64(l.of.opt.Shards)
	id, i := l.rng.Uint64()/n/2*n+uint64(shard), a.to
	a.open = unanswered{id, l.of.w.now, i, i.life}
	if i.paused || i.parksWrites() {
		i.do(func() { i.whenWritable(func() { l.answer(i, id) }) })
		return
	}
	l.answer(i, id)
}

// answer has a node take or refuse a write, unless the client has given up on it.
func (l *ClusterClient) answer(i *Instance, id uint64) {
	shard := l.of.shardOf(id)
	a := &l.lanes[shard]
	if a.open.id != id {
		return
	}
	a.open, a.to = unanswered{}, nil
	switch owner := i.node.owner(shard); {
	case i.node.ok && owner != nil && owner != i.node.me:
		a.to = l.of.w.Instance(owner.addr) // MOVED
	case i.Write(id) && l.reaches(i):
		a.to, l.acked = i, append(l.acked, ack{id, l.of.w.now, i})
	}
}

// Acked counts the writes of a shard that were acknowledged since a moment, and how many of them
// its owner does not have now.
func (l *ClusterClient) Acked(shard int, since time.Duration) (acked, lost int) {
	var held map[uint64]bool
	if o := l.of.Owner(shard); o != nil {
		held = make(map[uint64]bool, len(o.writes))
		for _, id := range o.writes {
			held[id] = true
		}
	}
	for _, a := range l.acked {
		if l.of.shardOf(a.id) == shard && a.at >= since {
			acked++
			lost += b2i(!held[a.id])
		}
	}
	return acked, lost
}
