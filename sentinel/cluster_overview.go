package sentinel

import (
	"slices"

	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// HasCluster reports whether a Redis Cluster of that name is monitored. A history query for it covers all its shards.
//
// Rule: CL-6.
func (c *Core) HasCluster(name string) bool { return c.clusterNamed(name) != nil }

// ClusterOverviews returns the monitoring data of at most n clusters, starting at the index from. It is read-only.
// Callers fetch a few at a time, because the core cannot step meanwhile and a cluster may have hundreds of shards.
//
// Rule: O-7, CL-84.
func (c *Core) ClusterOverviews(from, n int) []status.ClusterOverview {
	clusters := c.clusters[min(from, len(c.clusters)):min(from+n, len(c.clusters))]
	all := make([]status.ClusterOverview, len(clusters))
	for k, rc := range clusters {
		all[k] = c.clusterOverview(rc)
	}
	return all
}

// clusterOverview summarizes a cluster for monitoring, SENTINEL CLUSTER and SENTINEL EXPLAIN. Needed is the majority of
// masters that the cluster's own elections require. Covered counts the slots that have an owner, and Open those being
// migrated.
func (c *Core) clusterOverview(rc *redisCluster) status.ClusterOverview {
	o := c.outlook(rc)
	overview := status.ClusterOverview{Name: rc.name, Failover: rc.template.options.ClusterFailover, Shards: []string{}, Needed: len(rc.shards)/2 + 1, Hosts: c.clusterHosts(rc, o)}
	for _, s := range o.Shards {
		overview.Shards = append(overview.Shards, s.Name)
		if s.Master == cluster.Up {
			overview.Up++
		}
	}
	rc.eachNode(func(i *instance) {
		overview.Nodes++
		if c.nodeLiveness(i) == cluster.Up {
			overview.NodesUp++
		}
	})
	if rc.View != nil {
		overview.Covered, overview.Open = rc.View.Covered, len(rc.openSlots())
	}
	overview.State = cluster.Census{
		View: rc.View, Masters: len(rc.shards), Up: overview.Up, Refusing: len(rc.refusingMasters()), HasUnfitMaster: slices.ContainsFunc(rc.shards, c.isDownButVoting),
		HasFailover: slices.ContainsFunc(rc.shards, func(m *master) bool { return m.failover.state != stateNone }),
	}.State()
	return overview
}

// countsAsPromotable reports whether a replica that is up counts as promotable when the loss of a host is assessed. Only a
// report on its current connection counts against it, so that a reconnect raises no false alarm.
func (c *Core) countsAsPromotable(r *replica) bool {
	return !r.connected() || r.infoAt <= r.link.cmd.dialedAt || !c.decision(r.of).reportOf(r).Rejection.Applies()
}

// clusterHosts returns the hosts of a cluster's nodes, by name, with what the loss of each would mean now. A lost host
// takes its Sentinels along, so the peers are counted too: if too few remain, they cannot promote replicas for the cluster.
//
// Rule: CL-81.
func (c *Core) clusterHosts(rc *redisCluster, o *cluster.Outlook) []status.ClusterHost {
	survey := diagnose.NewHostSurvey(o)
	if len(rc.shards) == 0 {
		return survey.Hosts()
	}
	rc.eachNode(func(i *instance) {
		n := diagnose.HostedNode{Host: c.hostOf(i), Shard: i.of.name, IsMaster: i == i.of.announcedInstance(), IsUp: c.nodeLiveness(i) == cluster.Up}
		n.IsIdle = n.IsUp && !n.IsMaster && i.replica != nil && !c.countsAsPromotable(i.replica)
		n.IsLocal = c.announcedHost() == i.addr.IP || c.localIPs[i.addr.IP] // this Sentinel would be lost with that host
		survey.AddNode(n)
	})
	first := rc.shards[0] // all shards have the same Sentinels
	rescuers := diagnose.Rescuers{Electorate: c.electorate(first), Cluster: rc.name, IsWatchOnly: rc.template.options.ClusterFailover == "watch"}
	for _, p := range first.peers {
		host := c.hostOf(&p.instance)
		survey.AddPeer(host, !p.sdown && !p.isDisplaced())
		if p.sdown && p.countsAsVoter() {
			rescuers.DownPeers = append(rescuers.DownPeers, diagnose.PlacedPeer{Address: c.replicaName(p.addr), Host: host})
		}
	}
	for _, m := range rc.shards {
		if c.inMaintenance(m) {
			rescuers.InMaintenance = append(rescuers.InMaintenance, c.placedShard(m))
		}
	}
	for _, loss := range survey.Assess(&rescuers) { // it returns the shards whose data would be lost with a host
		m := c.byName[loss.Shard]
		loss.Describe(c.shardRef(m), c.shardNodes(m))
	}
	return survey.Hosts()
}

// shardNodes lists m and then its replicas, each with any reason against its promotion. The list explains why the shard
// would have no node to promote after the loss of a host.
func (c *Core) shardNodes(m *master) []diagnose.ShardNode {
	describe := func(i *instance, rejection string) diagnose.ShardNode {
		return diagnose.ShardNode{Address: c.replicaName(i.addr), Host: c.hostOf(i), IsDown: i.sdown, Rejection: rejection}
	}
	nodes := []diagnose.ShardNode{describe(&m.instance, "")}
	for k, report := range c.decision(m).replicas() {
		nodes = append(nodes, describe(&m.replicas[k].instance, report.Rejection.String()))
	}
	return nodes
}
