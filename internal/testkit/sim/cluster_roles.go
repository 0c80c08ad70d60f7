package sim

import (
	"fmt"
	"slices"
	"time"
)

const (
	// calmBefore is how long all must have been well before a master is moved. It is looked at each
	// second, by what nodes said up to two seconds ago.
	calmBefore = time.Minute - 4*time.Second
	// moveTakes is more than passes from one move to the next.
	moveTakes = 80 * time.Second
	// moveAgain is when a failed move is retried (CL-53).
	moveAgain = 10 * time.Minute
	// lateOrder is for how long a failover may go on that had begun before: a Sentinel may be in TILT, or what it
	// sent during a cut comes with a retransmission.
	lateOrder = 40 * time.Second
	// staysFor is how long masters are watched that are where they belong.
	staysFor = 2 * time.Minute
)

// moves looks at a master that a Sentinel has go back, as operators wanted: all has to be well, and to
// have been so for a minute.
//
// Rule: I-56, CL-52, CL-53.
func (s *shardWatch) moves(n *Node, name string) {
	for _, c := range s.w.clusters {
		if !slices.ContainsFunc(c.nodes, func(i *Instance) bool { return i.opt.Group == name }) {
			continue
		}
		if since := s.w.now - s.rose[c]; since < calmBefore {
			s.w.check.fail(n.name, "I-56", "moves the master of %s %v after another switch", name, since)
		}
		for _, i := range c.nodes {
			silentAt := s.of(n, i).silent
			if silentAt > 0 && s.w.now-silentAt > clusterIn(n.Disk.saved, c.opt.Name).DownAfter+steady {
				s.w.check.fail(n.name, "I-56", "moves the master of %s while %s is silent", name, i.name)
			}
			if at := entry(s.nodes, i).illAt; silentAt == 0 && at > 0 && s.w.now-at < calmBefore-steady {
				s.w.check.fail(n.name, "I-56", "moves the master of %s, though %s was not well a moment ago", name, i.name)
			}
		}
	}
}

// restore waits until masters are spread over the hosts as evenly as their nodes allow. Then they stay,
// and all that was acknowledged meanwhile is there.
//
// Rule: I-56.
func (f *clusterFaults) restore() {
	w, c := f.w, f.of
	since := w.now + lateOrder // before the first move, which takes a minute of calm
	limit := moveTakes * time.Duration(c.opt.Shards+1)
	if f.r.Chance(0.5) { // one process is briefly unavailable, before or between the moves
		i := pick(f.r, c.nodes...)
		w.Run(f.r.Duration(2 * time.Minute))
		if i.node.me.slots == 0 {
			i.Pause()
			w.Run(2*f.p.DownAfter + 2*time.Second)
			i.Resume()
			limit += moveAgain // it may be the one that was to take over
		}
	}
	lookedAt := -watchEvery
	even := func() bool {
		if w.now < lookedAt+watchEvery { // it takes longer than a step of the world
			return false
		}
		lookedAt = w.now
		return c.unevenness() == c.leastUneven(0, map[string]int{})
	}
	spread := false
	for start := w.now; !spread && w.now-start <= limit; spread = even() {
		w.RunUntil(limit, even)
		w.Run(lateOrder)
	}
	if !spread {
		w.check.fail(clusterName, "I-56", "masters are not where they belong after %v", limit)
	}
	rose := w.check.shards.rose[c]
	w.Run(staysFor)
	if at := w.check.shards.rose[c]; at != rose {
		w.check.fail(clusterName, "I-56", "masters were spread, and one moved at %s", stampText(at))
	}
	for _, l := range c.Clients() {
		for k := range c.opt.Shards {
			if acked, lost := l.Acked(k, since); lost > 0 {
				w.check.fail(clusterName, "I-56", "%d of %d writes to shard %d are lost, and nothing has failed", lost, acked, k)
			}
		}
	}
	f.p.Faults = append(f.p.Faults, fmt.Sprintf("%s masters are where they belong", stampText(w.now)))
}

// unevenness is the sum of the squares of the numbers of masters on each host: the least is the most even.
func (c *RedisCluster) unevenness() int {
	load := map[string]int{}
	for k := range c.opt.Shards {
		if o := c.Owner(k); o != nil {
			load[o.host.ip]++
		}
	}
	return squares(load)
}

func squares(load map[string]int) (sum int) {
	for _, n := range load { // order does not matter
		sum += n * n
	}
	return sum
}

// leastUneven is the least that any choice of masters gives, for the shards from one on.
func (c *RedisCluster) leastUneven(shard int, load map[string]int) int {
	if shard == c.opt.Shards {
		return squares(load)
	}
	least := c.opt.Shards*c.opt.Shards + 1
	owner := c.Owner(shard)
	for _, i := range c.nodes {
		if owner != nil && i.opt.Group == owner.opt.Group {
			load[i.host.ip]++
			least = min(least, c.leastUneven(shard+1, load))
			load[i.host.ip]--
		}
	}
	return least
}
