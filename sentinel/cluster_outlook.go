package sentinel

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
)

// nodeLiveness classifies a node for the takeover decision. An Up node votes in the cluster's elections. A Dead one has no
// process, so it cannot accept writes. A Silent one may still be serving behind a network partition.
func (c *Core) nodeLiveness(i *instance) cluster.Sight {
	l := i.link
	switch {
	case !i.sdown:
		return cluster.Up
	case i.kind == kindMaster && i.of.shard.HasOtherNode(i.of.addr):
		return cluster.Dead // another process has its address
	case i.kind == kindMaster && c.isDownButVoting(i.of):
		return cluster.Up
	// A refused connection shows that no process listens. That evidence lasts until the next attempt is overdue.
	case l.cmd.state != connUp && l.refusals.LastAt != never && c.now.Mono-l.refusals.LastAt <= 2*c.params.PingPeriod+tickPeriod:
		return cluster.Dead
	}
	return cluster.Silent
}

// hasNoReplySinceSwitch reports whether a node has not replied since its shard changed master. A switch restarts
// the down-after timers, so even a node that has long been unresponsive is not SDOWN yet.
func (c *Core) hasNoReplySinceSwitch(i *instance) bool {
	return !i.sdown && i.link.pings.LastReply <= i.of.switched.at
}

// mayBeUnreachable reports whether a node that is not SDOWN may already be unreachable, so that no decision should rely on it.
func (c *Core) mayBeUnreachable(i *instance) bool {
	if i.sdown {
		return false
	}
	isReplyLate := i.link.pings.IsPending && c.now.Mono-i.link.pings.PendingSince > min(c.params.PingPeriod, i.of.downAfter)/2
	return !i.connected() || c.hasNoReplySinceSwitch(i) || isReplyLate
}

// mayBeIsolated reports whether a node could be serving clients that this Sentinel cannot see. A takeover could then create a
// second master for the same slots.
func (c *Core) mayBeIsolated(i *instance) bool {
	return c.nodeLiveness(i) == cluster.Silent || c.mayBeUnreachable(i)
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
		if c.mayBeIsolated(&r.instance) && m.shard.IsOwnerAt(r.addr) {
			return r
		}
	}
	return nil
}

// outlook collects the facts from which package cluster decides whether a failed shard may be failed over. They cover
// all shards, because that depends on whether a majority of the masters is up, or may be serving elsewhere.
//
// Rule: CL-31 to CL-33.
func (c *Core) outlook(rc *redisCluster) *cluster.Outlook {
	options := &rc.template.options
	o := &cluster.Outlook{
		Level: cluster.LevelNamed(options.ClusterFailover), Always: options.ClusterTakeover == "always",
		Now: c.now.Mono, ReturnedAt: rc.returnedAt, Shards: make([]cluster.Lookout, 0, len(rc.shards)),
	}
	replies := cluster.NewStateReplies()
	rc.eachNode(func(i *instance) {
		member := rc.Members.At(i.addr)
		o.NodeTimeout = max(o.NodeTimeout, member.Timeout)
		switch c.nodeLiveness(i) {
		case cluster.Silent:
			o.Partial = o.Partial || member.MayServePartially // it may serve even while some slots have no owner
		case cluster.Up:
			replies.Add(i.addr, &member, i.isUpAndConnected() && !i.link.lacksPong)
		}
	})
	// A shard that the cluster has switched is not down, even if this Sentinel still needs votes to follow it.
	down := slices.DeleteFunc(slices.Clone(rc.shards), func(m *master) bool { return !m.sdown || c.successor(m) != nil })
	risks := c.promotionRisks(rc, down)
	o.Unpolled = c.firstUnpolledNode(rc, down)
	witness := c.replicaName(replies.Witness)
	for _, m := range rc.shards {
		s := c.shardOutlook(m)
		s.Unsafe = risks[m]
		s.Answered = replies.AreComplete(m.sdownSince, c.now.Mono) // enough nodes have sent CLUSTER INFO since the SDOWN
		if replies.HasWitness(m.sdownSince) {
			s.Witness = witness // it has reported cluster_state:ok since the SDOWN, so it still sees a majority
		}
		o.Shards = append(o.Shards, s)
	}
	slices.SortFunc(o.Shards, func(a, b cluster.Lookout) int { return strings.Compare(a.Name, b.Name) })
	return o
}

// shardOutlook collects the part of the outlook that depends on one shard alone. A shard is lost if its master is ODOWN, and
// promising if a replica could also be promoted now. HeardAt and OrderedAt delay a takeover until a master behind a partition
// must have stopped accepting writes, so the latest plausible time is used. A stranded shard was down while the cluster had no
// majority of masters.
func (c *Core) shardOutlook(m *master) cluster.Lookout {
	rc, at, lost := m.shard.of, &m.instance, m.odown
	if m.sdown {
		if r := c.successor(m); r != nil {
			at, lost = &r.instance, false // the cluster has already replaced m
		}
	}
	// Other shards wait for a promising one, which must not last through the long pause after a failed attempt.
	isBackingOff := m.election.IsBackingOff(c.now.Mono)
	s := cluster.Lookout{
		Name: m.name, Master: c.nodeLiveness(at), SilentAt: m.sdownSince - m.shortestSilence(),
		HeardAt: min(m.link.pings.LastReply, rc.Members.ReplacedAt(m.addr)), // replies of another node at its address do not count
		Lost:    lost, Stranded: m.shard.hold.IsStranded,
		Promising: lost && c.hasEligibleReplica(m) && !isBackingOff, Doubtful: c.mayBeUnreachable(at),
	}
	if at.sdown {
		s.Unfit, s.Replaced = c.respondsUnfit(m), m.shard.IsReplaced(m.addr) // it has lost data; another node has its address
		s.CannotWrite = c.respondsWithDiskError(m)
		s.NoReplica = !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.role == replication.Replica })
		s.NoneCurrent = !slices.ContainsFunc(m.replicas, (*replica).isCurrent) // none is known to have kept up until the failure
	}
	if n := rc.NodeAt(m.addr); n != nil && s.Master == cluster.Silent {
		s.Reached = n.IsUp() // the other nodes do not suspect it, so it may still be serving
	}
	if owner := c.unreachableOwner(m); owner != nil && s.Master != cluster.Up {
		s.Master = cluster.Silent
		s.HeardAt = max(s.HeardAt, owner.link.pings.LastReply)
	}
	if lost {
		// If this Sentinel was isolated first, its peers were in contact with the master for longer.
		s.HeardAt = max(s.HeardAt, m.odownSince-m.shortestSilence())
	}
	if r := m.findReplica(m.shard.takeoverTarget); r != nil && c.nodeLiveness(&r.instance) == cluster.Silent {
		s.OrderedAt = m.shard.takeoverSentAt // it may have taken over, and be serving
	}
	if k := slices.IndexFunc(m.replicas, m.hasUnprovenOwner); k >= 0 {
		s.Taken = m.replicas[k].name // it has taken over, but with an epoch that is too low for the other nodes
	}
	s.Silent = s.Master == cluster.Silent || s.Doubtful
	for _, r := range m.replicas {
		s.Silent = s.Silent || c.mayBeIsolated(&r.instance)
		s.Linked = s.Linked || (!r.sdown && c.mayBeStreaming(r)) // a replica may still receive data from the master
	}
	return s
}
