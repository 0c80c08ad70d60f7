package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
)

// sight is how we see a node.
func (c *Core) sight(i *instance) cluster.Sight {
	l := i.link
	switch {
	case !i.sdown:
		return cluster.Up
	case i.kind == kindMaster && i.of.hasOtherNode():
		return cluster.Dead
	case i.kind == kindMaster && c.onlyVotes(i.of):
		return cluster.Up
	// One refusal is of its process, and holds until the next attempt.
	case l.cmd.state != connUp && l.refusedAt != never && c.now.Mono-l.refusedAt <= 2*c.params.PingPeriod+tickEvery:
		return cluster.Dead
	}
	return cluster.Silent
}

// unproven reports whether a node has not replied since its shard changed master. A switch restarts
// the down-after timers, so even a node that has long been unresponsive is not SDOWN yet.
func (c *Core) unproven(i *instance) bool { return !i.sdown && i.link.lastReply <= i.of.switched.at }

// doubtful reports whether a node that is not down may be about to be.
func (c *Core) doubtful(i *instance) bool {
	return !i.sdown && (!i.connected() || c.unproven(i) || i.link.waits && c.now.Mono-i.link.pendingSince > min(c.params.PingPeriod, i.of.downAfter)/2)
}

// unreachableOwner returns the replica that the cluster has promoted in place of m, if it stopped
// responding before this Sentinel could follow it. It may be serving, even if m's process is gone.
//
// Rule: CL-33.
func (c *Core) unreachableOwner(m *master) *replica {
	if !m.sdown {
		return nil
	}
	for _, r := range m.replicas {
		node := m.shard.of.nodeAt(r.addr)
		mayBeIsolated := c.sight(&r.instance) == cluster.Silent || c.doubtful(&r.instance)
		if mayBeIsolated && node != nil && node.ID == m.shard.owner {
			return r
		}
	}
	return nil
}

// outlook is what decides on a shard that has lost its master.
//
// Rule: CL-31 to CL-33.
func (c *Core) outlook(rc *redisCluster) *cluster.Outlook {
	o := &cluster.Outlook{Level: cluster.LevelNamed(rc.proto.options.ClusterFailover), Always: rc.proto.options.ClusterTakeover == "always", Now: c.now.Mono, ReturnedAt: rc.returnedAt, Shards: make([]cluster.Lookout, 0, len(rc.shards))}
	answered, good, witness := never, never, ""
	owed := farAway // the oldest CLUSTER INFO reply among the reachable nodes
	rc.eachNode(func(i *instance) {
		x := rc.member(i.addr)
		o.NodeTimeout = max(o.NodeTimeout, x.timeout)
		switch c.sight(i) {
		case cluster.Silent:
			o.Partial = o.Partial || x.partial
		case cluster.Up:
			answered = max(answered, x.stateAt)
			if i.connected() && !i.link.unwell && !i.sdown {
				owed = min(owed, x.stateAt)
			}
			if x.state.OK && x.stateAt > good {
				good, witness = x.stateAt, c.replicaName(i.addr)
			}
		}
	})
	// A shard that has switched, and only waits for the votes to be followed, is not down.
	down := slices.DeleteFunc(slices.Clone(rc.shards), func(m *master) bool { return !m.sdown || c.successor(m) != nil })
	risks := c.promotionRisks(rc, down)
	o.Unpolled = c.unpolled(rc, down)
	for _, m := range rc.shards {
		at, lost := &m.instance, m.odown
		if m.sdown {
			if r := c.successor(m); r != nil {
				at, lost = &r.instance, false
			}
		}
		s := cluster.Lookout{
			Name: m.name, Master: c.sight(at), SilentAt: m.sdownSince - m.shortestSilence(), HeardAt: min(m.link.lastReply, rc.replacedAt(m.addr)), Lost: lost, Stranded: m.shard.stranded,
			Promising: lost && c.someEligible(m) && !(m.election.long && m.election.pauseUntil > c.now.Mono),
			// Nodes are asked at once, and one that says that all is well goes before others. For a second at most: it may not answer that.
			Answered: answered > m.sdownSince && (owed > m.sdownSince || c.now.Mono >= m.sdownSince+time.Second),
			Doubtful: c.doubtful(at), Unsafe: risks[m],
		}
		if at.sdown {
			s.Unfit, s.Replaced = c.respondsUnfit(m), m.isReplaced()
			s.CannotWrite = c.respondsWithDiskError(m)
			s.NoReplica = !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.role == replication.Replica })
			s.NoneCurrent = !slices.ContainsFunc(m.replicas, (*replica).isCurrent)
		}
		if n := rc.nodeAt(m.addr); n != nil && s.Master == cluster.Silent {
			s.Reached = n.IsUp()
		}
		owner := c.unreachableOwner(m)
		if owner != nil && s.Master != cluster.Up {
			s.Master = cluster.Silent
			s.HeardAt = max(s.HeardAt, owner.link.lastReply)
		}
		if lost {
			s.HeardAt = max(s.HeardAt, m.odownSince-m.shortestSilence()) // by others, if we were cut off ourselves
		}
		if r := m.findReplica(m.shard.told); r != nil && c.sight(&r.instance) == cluster.Silent {
			s.OrderedAt = m.shard.toldAt
		}
		if k := slices.IndexFunc(m.replicas, m.hasUnprovenOwner); k >= 0 {
			s.Taken = m.replicas[k].name
		}
		if good > m.sdownSince {
			s.Witness = witness
		}
		s.Silent = s.Master == cluster.Silent || s.Doubtful
		for _, r := range m.replicas {
			s.Silent = s.Silent || c.sight(&r.instance) == cluster.Silent || c.doubtful(&r.instance)
			s.Linked = s.Linked || (!r.sdown && c.mayBeStreaming(r))
		}
		o.Shards = append(o.Shards, s)
	}
	slices.SortFunc(o.Shards, func(a, b cluster.Lookout) int { return strings.Compare(a.Name, b.Name) })
	return o
}
