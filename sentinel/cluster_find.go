package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// findShard adds the findings about a shard and, for the first shard, those about its cluster.
//
// Rule: CL-82.
func (c *Core) findShard(m *master, found *diagnose.List) {
	rc, at := m.shard.of, m.currentInstance()
	s := diagnose.Shard{
		ShardRef: c.shardRef(m), Subject: c.subject(&m.instance), Host: c.hostOf(&m.instance), Replicas: len(m.replicas),
		IsRefusing: !at.sdown && rc.member(at.addr).refusingSince != never, Interruption: c.interruptionAt(at),
	}
	if m.odown && m.failover.state == stateNone {
		s.DownFor, s.NodeTimeout = c.now.Mono-m.odownSince, c.decider(rc).Timeout()
	}
	if s.IsStuck() {
		s.Wait = c.whyShardWaits(m).String()
	}
	s.HasReplicaUp = slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown })
	s.HasReplicaElsewhere = slices.ContainsFunc(m.replicas, func(r *replica) bool { return c.hostOf(&r.instance) != s.Host })
	s.Find(found)
	if m == rc.shards[0] {
		c.findClusterWide(rc, found)
	}
}

// shardRef collects the names that a finding needs to advise a command for the shard.
func (c *Core) shardRef(m *master) diagnose.ShardRef {
	at := m.currentInstance()
	ref := diagnose.ShardRef{Cluster: m.shard.of.name, Master: c.subject(at), IsSupervised: m.hasSupervisedServer()}
	if node := m.shard.of.nodeAt(at.addr); node != nil {
		ref.NodeID = node.ID
	}
	return ref
}

// findClusterWide adds the findings about a cluster as a whole. The cluster must have a shard.
func (c *Core) findClusterWide(rc *redisCluster, found *diagnose.List) {
	options := &rc.proto.options
	facts := diagnose.Cluster{
		Name: rc.name, Subject: c.subject(&rc.shards[0].instance), Contact: c.subject(rc.respondingNode()), View: rc.view,
		AlwaysTakesOver: options.ClusterTakeover == "always", RestoresRoles: options.ClusterRoles == "restore",
	}
	if rc.view != nil {
		facts.Migrations = c.migrations(rc)
	}
	// Brief disagreements are normal while the cluster bus spreads a change.
	hasLasted := func(since time.Duration) bool { return since != never && c.now.Mono-since >= strayFor }
	rc.eachNode(func(at *instance) {
		if hasLasted(rc.member(at.addr).wrongSince) {
			facts.Misaddressed = append(facts.Misaddressed, c.clusterNode(rc, at))
		}
		if n := rc.nodeAt(at.addr); n != nil && n.Missing && !at.sdown {
			facts.Unlisted = append(facts.Unlisted, c.clusterNode(rc, at))
		}
	})
	// During an outage, warnings about the next failure would only distract.
	if !rc.troubled() {
		for _, at := range rc.refusingMasters() {
			if since := rc.member(at.addr).refusingSince; hasLasted(since) && c.interruptionAt(at) == nil {
				facts.Refusing = append(facts.Refusing, diagnose.RefusingMaster{Subject: c.subject(at), For: c.now.Mono - since})
			}
		}
		facts.Hosts, facts.Moves = c.clusterHosts(rc, c.outlook(rc)), c.moves(rc)
	}
	if len(facts.Moves) > 0 {
		for _, m := range rc.shards {
			facts.Shards = append(facts.Shards, c.placedShard(m))
		}
	}
	facts.Find(found)
}

func (c *Core) clusterNode(rc *redisCluster, i *instance) diagnose.ClusterNode {
	return diagnose.ClusterNode{Subject: c.subject(i), IP: i.addr.IP, BusPort: rc.busPort(i)}
}

func (c *Core) placedShard(m *master) diagnose.PlacedShard {
	return diagnose.PlacedShard{Name: m.name, Host: c.hostOf(m.currentInstance())}
}

// busPort returns a node's cluster bus port, or the default for its client port if the view lacks the node.
func (rc *redisCluster) busPort(i *instance) int {
	if n := rc.nodeAt(i.addr); n != nil {
		return n.BusPort()
	}
	return i.addr.Port + cluster.BusAbove
}

// findUnknown adds the finding for a cluster that no node has described yet. Such a cluster may have no shard, so
// findShard cannot report it.
//
// Rule: CL-82.
func (c *Core) findUnknown(rc *redisCluster, found *diagnose.List) {
	if rc.view != nil {
		return
	}
	facts := diagnose.UnknownCluster{Name: rc.name, Subject: c.subject(&rc.proto.instance), SeedError: rc.noAnswer}
	for _, seed := range rc.seeds {
		facts.Seeds = append(facts.Seeds, replication.Join(seed.Host, seed.Port))
	}
	facts.Find(found)
}
