package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// The view is the topology that is merged from the nodes' CLUSTER NODES replies. Each of its shards is monitored as a master,
// and its owner is the node that has its slots. To force a shard is to start the cluster's election with CLUSTER FAILOVER
// FORCE. A takeover (TAKEOVER) needs no votes, and is for a cluster that has lost its majority of masters.

// reconcileShards adds, updates and removes masters so that they match the shards of the view. It never changes a master's
// address: a switch in the cluster is followed through an election, so that all Sentinels report the same master.
//
// Rule: CL-4, CL-20.
func (c *Core) reconcileShards(rc *redisCluster) {
	found := map[*master]bool{}
	for k, m := range rc.matchShards() {
		s := &rc.View.Shards[k]
		if m == nil {
			m = c.addShard(rc, s)
		}
		if m != nil {
			found[m] = true
			c.reconcileShardNodes(m, s)
		}
	}
	for _, m := range slices.Clone(rc.shards) {
		if found[m] {
			continue
		}
		if isGone := m.shard.RecordMissing(c.now.Mono); isGone && m.failover.state == stateNone { // missing for 10 s
			c.removeShard(m)
		}
	}
}

// matchShards returns the master that represents each shard of the view, or nil. Shards have no stable identity, because
// owners, nodes and slots all change, so the match considers all of them, and addresses and names too.
//
// Rule: CL-4.
func (rc *redisCluster) matchShards() []*master {
	monitored := make([]cluster.Monitored, len(rc.shards))
	for k, m := range rc.shards {
		monitored[k] = cluster.Monitored{
			Name: m.name, Addr: m.addr, HasOwnerAtAddr: rc.OwnsAt(m.addr), Owner: m.shard.Owner, Nodes: m.shard.Nodes, Slots: m.shard.Slots,
		}
		for _, r := range m.replicas {
			monitored[k].Replicas = append(monitored[k].Replicas, r.addr)
		}
	}
	matched := make([]*master, len(rc.View.Shards))
	for k, index := range rc.View.Match(monitored, rc.naming()) {
		if index != cluster.NoMatch {
			matched[k] = rc.shards[index]
		}
	}
	return matched
}

// naming returns the settings that name a shard `<cluster>/<label>`. The label is configured, or else the lowest slot.
func (rc *redisCluster) naming() cluster.Naming {
	return cluster.Naming{Cluster: rc.name, Labels: rc.template.options.ClusterShards}
}

// addShard starts to monitor a shard. It returns nil at the limit of 500 shards, or if it has no address or free name.
func (c *Core) addShard(rc *redisCluster, s *cluster.Shard) *master {
	at := rc.View.Node(s.Owner).Addr
	if len(rc.shards) >= maxShards || at.Port == 0 {
		return nil
	}
	// While another shard has its label, it is named after its owner's ID.
	names := []string{rc.naming().Name(rc.View, s), rc.name + "/" + s.Owner[:8], rc.name + "/" + s.Owner}
	free := slices.IndexFunc(names, func(name string) bool { return c.byName[name] == nil })
	if free < 0 {
		return nil
	}
	m := c.addMaster(names[free], at, rc.shardOptions(), rc.newShard(nil))
	c.resumeMaintenance(m) // the cluster's maintenance, if any, covers a new shard too
	c.markMasterChanged(m)
	c.publishView(m)     // gives its address to clients once that is saved
	c.announceMonitor(m) // +monitor
	return m
}

// reconcileShardNodes records the owner, nodes and slots of s in m, and adds and removes replicas to match. The replicas stay
// unchanged during a failover, which refers to them.
//
// Rule: CL-4.
func (c *Core) reconcileShardNodes(m *master, s *cluster.Shard) {
	m.shard.RecordShard(s)
	rc := m.shard.of
	if m.failover.state != stateNone {
		rc.ChangedAt = c.now.Mono // causes another poll, so that they are updated afterwards
		return
	}
	// The node IDs are not saved while the master is down, because a failover would have to wait for that write.
	if nodes := slices.Sorted(slices.Values(m.shard.Nodes)); !m.sdown && !slices.Equal(m.shard.savedNodes, nodes) {
		m.shard.savedNodes = nodes
		c.markMasterChanged(m)
	}
	for _, id := range m.shard.Nodes {
		n := rc.View.Node(id)
		at := n.Addr
		hasAddress := rc.View.At(at) == n // false if it has none, or another node has taken it
		if !hasAddress || at.Same(m.addr) || m.findReplica(at) != nil || len(m.replicas) >= maxReplicas {
			continue
		}
		r := c.newReplica(m, at)
		c.markMasterChanged(m)
		c.event(event.Slave, &r.instance, "")
	}
	for _, r := range slices.Clone(m.replicas) {
		if n := rc.View.At(r.addr.WithAlias("")); n == nil || m.shard.BelongsToOtherShard(n) {
			c.removeReplica(m, r)
			for _, o := range m.replicas {
				c.touch(&o.instance) // another replica may have to carry the hellos now
			}
		}
	}
}

// renameShards renames the shards whose label has changed. It waits until the cluster has been stable for a minute,
// because a shard's lowest slot can change many times during a resharding.
//
// Rule: CL-5.
func (c *Core) renameShards(rc *redisCluster) {
	if !rc.IsSettled(c.now.Mono) || len(rc.openSlots()) > 0 {
		return
	}
	masters := rc.matchShards()
	var wanted []cluster.Rename
	for k, m := range masters {
		name := rc.naming().Name(rc.View, &rc.View.Shards[k])
		if m != nil && m.name != name && m.failover.state == stateNone {
			wanted = append(wanted, cluster.Rename{Shard: k, From: m.name, To: name, IsTaken: c.byName[name] != nil})
		}
	}
	// All former names are released first, so that shards can swap names.
	renames := cluster.FeasibleRenames(wanted)
	for _, rename := range renames {
		c.withdrawShardName(masters[rename.Shard])
	}
	for _, rename := range renames {
		c.assignShardName(masters[rename.Shard], rename.To)
	}
}

// chooseHelloSubscriptions subscribes to hellos on only two nodes. The cluster delivers each PUBLISH to all nodes, so
// more subscriptions would only multiply the traffic.
//
// Rule: CL-8.
func (c *Core) chooseHelloSubscriptions(rc *redisCluster) {
	nodes := make([]cluster.HelloSource, 0, len(rc.Members))
	rc.eachNode(func(i *instance) {
		nodes = append(nodes, cluster.HelloSource{IP: i.addr.IP, IsDown: i.sdown, IsSubscribed: i.link.hasPubSub && i.connected()})
	})
	chosen, index := cluster.ChooseHelloSources(nodes), 0
	rc.eachNode(func(i *instance) {
		c.setPubSub(i.link, slices.Contains(chosen, index))
		index++
	})
}

// carriesShardHellos reports whether this Sentinel publishes the shard's hellos on i: on the master, and while that is down, also
// on the first replica that is up. One node is enough, because the cluster delivers each PUBLISH to all nodes.
//
// Rule: CL-8.
func (c *Core) carriesShardHellos(i *instance) bool {
	m := i.of
	if i.kind == kindMaster || !m.sdown {
		return i.kind == kindMaster
	}
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return !r.sdown })
	return k >= 0 && m.replicas[k] == i.replica
}

// onlyFollows reports whether a failover of m may only follow the cluster's own switch, without promoting a node.
// That applies to a cluster node that is monitored as a plain master, and to a shard that has already switched.
//
// Rule: E-82, CL-20, CL-25.
func (c *Core) onlyFollows(m *master) bool {
	return m.belongsToCluster() && (m.shard == nil || c.successor(m) != nil)
}

// ownsShard reports whether the cluster has moved m's slots to r. A role of master alone does not prove that, because
// a node that was reset and a restarted former owner report it too. It confirms a promotion, or a switch that the cluster has made.
//
// Rule: CL-20.
func (m *master) ownsShard(r *replica) bool {
	isInfoFresh := r.infoAt > m.switched.at // an earlier INFO could describe r as the owner that it was then
	return isInfoFresh && m.shard.HasMovedTo(r.addr, m.addr, m.switched.at) && !m.mayHaveReplaced(r)
}

// mayHaveReplaced reports whether m may have replaced r, although the view lists m as a replica. A former owner that
// starts together with this Sentinel reports its old table, and the file has no cluster epoch to refute it. The doubt
// ends when m itself reports that it is a replica, or is down.
//
// Rule: CL-20.
func (m *master) mayHaveReplaced(r *replica) bool {
	// A recorded epoch, or having seen r as a replica, also rules out an old table.
	if m.shard.EpochAtSwitch > 0 || r.hasBeenReplica || m.sdown || m.role == replication.Replica {
		return false
	}
	old := m.shard.of.NodeAt(m.addr)
	return old != nil && !old.Master
}

// recordReplacedNodes records at which addresses a different node replies. The expected node then counts as down, although
// PING succeeds there.
//
// Rule: CL-3.
func (c *Core) recordReplacedNodes(rc *redisCluster) {
	if rc.View == nil {
		return
	}
	rc.eachNode(func(i *instance) {
		member := rc.Members.Find(i.addr)
		if member == nil || member.ID == "" {
			return
		}
		if member.RecordReplaced(i.of.shard.IsOtherNode(member.ID, i.addr, i.kind == kindMaster), c.now.Mono) {
			c.touch(i)
		}
	})
}

// shardDecision returns whether to wait, force an election or take over for the shard m, whose master is down.
// Maintenance forbids automatic promotions until it ends. Row refers to the decision table of CL-31.
//
// Rule: CL-30.
func (c *Core) shardDecision(m *master) cluster.Decision {
	if c.inMaintenance(m) {
		return cluster.Decision{Act: cluster.Wait, Row: 1, Until: m.maintenanceUntil, Because: c.maintenanceLeft(m).String()}
	}
	return c.shardDecisionIgnoringMaintenance(m)
}

// clusterHold returns until when the election for shard m must wait, for example because the cluster can fail over
// automatically or a part of it may still be serving. It returns never, the distant past, if m is not a shard or not ODOWN.
//
// Rule: CL-30, E-12.
func (c *Core) clusterHold(m *master) time.Duration {
	s := m.shard
	if s == nil || !m.odown {
		return never
	}
	return s.hold.Until(c.shardDecision(m), c.now.Mono)
}

// updateShardHold records two facts about a failed shard that later decisions need. A shard that was down while the cluster
// lacked a majority is stranded, and is forced as soon as the majority is back. The end of a hold starts the delays of
// the election ranks.
//
// Rule: CL-30, CL-31, row 4.
func (c *Core) updateShardHold(m *master) {
	s := m.shard
	if s == nil {
		return
	}
	if !m.sdown {
		s.hold.EndOutage()
		return
	}
	if !s.hold.IsStranded && !c.decider(s.of).Majority() {
		s.hold.IsStranded = true
		c.sweepFailedShards(s.of)
	}
	if !m.odown {
		return
	}
	d := c.shardDecisionIgnoringMaintenance(m)
	if mustLog := s.hold.Record(d, c.now.Mono); mustLog { // once per wait that protects data
		c.logLine(event.LevelWarning, "Shard '"+m.name+"': automatic promotion is on hold: "+d.Because)
	}
}

// handleNodeSDownChange handles both the start and the end of a node's SDOWN. It re-evaluates the failed shards, whose decisions
// depend on all nodes. If the node is a master, all nodes are also polled for their view of the change.
func (c *Core) handleNodeSDownChange(i *instance) {
	rc := i.of.shard.of
	if n := rc.NodeAt(i.addr); n != nil && i.sdown {
		rc.Reports.Silent(n.ID) // its last report of itself no longer outranks those of other nodes
	}
	if i.kind == kindMaster {
		rc.pollAll = true
		if i.sdown {
			rc.lastDownAt = c.now.Mono
		} else if slices.ContainsFunc(rc.shards, func(m *master) bool { return m.sdown }) {
			rc.returnedAt = c.now.Mono // the other masters may be about to return too
		}
	}
	c.sweepFailedShards(rc)
	for _, r := range i.of.replicas {
		c.touch(&r.instance) // another replica may have to carry the hellos now
	}
}
