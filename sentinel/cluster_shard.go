package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// reconcileShards adds, updates and removes masters so that they match the shards of the view. It never changes a master's
// address: a switch in the cluster is followed through an election, so that all Sentinels report the same master.
//
// Rule: CL-4, CL-20.
func (c *Core) reconcileShards(rc *redisCluster) {
	found := map[*master]bool{}
	for k, m := range rc.matchShards() {
		s := &rc.view.Shards[k]
		if m == nil {
			m = c.addShard(rc, s)
		}
		if m != nil {
			found[m] = true
			m.shard.missingSince = never
			c.reconcileShardNodes(m, s)
		}
	}
	for _, m := range slices.Clone(rc.shards) {
		switch s := m.shard; {
		case found[m]:
		case s.missingSince == never:
			s.missingSince = c.now.Mono
		case c.now.Mono-s.missingSince >= shardRemovalDelay && m.failover.state == stateNone:
			c.removeShard(m)
		}
	}
}

// matchShards returns the master that represents each shard of the view, or nil.
//
// Rule: CL-4.
func (rc *redisCluster) matchShards() []*master {
	monitored := make([]cluster.Monitored, len(rc.shards))
	for k, m := range rc.shards {
		monitored[k] = cluster.Monitored{
			Name: m.name, Addr: m.addr, HasOwnerAtAddr: rc.ownsAt(m.addr), Owner: m.shard.owner, Nodes: m.shard.nodes, Slots: m.shard.slots,
		}
		for _, r := range m.replicas {
			monitored[k].Replicas = append(monitored[k].Replicas, r.addr)
		}
	}
	matched := make([]*master, len(rc.view.Shards))
	for k, index := range rc.view.Match(monitored, rc.naming()) {
		if index != cluster.NoMatch {
			matched[k] = rc.shards[index]
		}
	}
	return matched
}

func (rc *redisCluster) naming() cluster.Naming {
	return cluster.Naming{Cluster: rc.name, Labels: rc.template.options.ClusterShards}
}

// ownsAt reports whether the node that now has an address owns slots in the merged view of the cluster. It is false
// before there is a view, and for a node that the view lacks.
//
// It tells a real owner from a server that this Sentinel merely monitors as a master. That server may have been reset,
// and so have a new ID, while other nodes still list the former owner at its address; nodeAt therefore goes by the ID
// that the server itself reports. It may also still claim slots that a node with a higher epoch has taken, which the
// view does not count. Such a server must neither identify a shard nor get a higher epoch, which could win it the slots.
func (rc *redisCluster) ownsAt(a replication.Addr) bool {
	n := rc.nodeAt(a)
	return n != nil && rc.view.Owns(n.ID)
}

// addShard starts to monitor a shard. It returns nil at the limit of shards, or if it has no address or free name.
func (c *Core) addShard(rc *redisCluster, s *cluster.Shard) *master {
	at := rc.view.Node(s.Owner).Addr
	if len(rc.shards) >= maxShards || at.Port == 0 {
		return nil
	}
	// While another shard has its label, it is named after its owner's ID.
	names := []string{rc.naming().Name(rc.view, s), rc.name + "/" + s.Owner[:8], rc.name + "/" + s.Owner}
	free := slices.IndexFunc(names, func(name string) bool { return c.byName[name] == nil })
	if free < 0 {
		return nil
	}
	m := c.addMaster(names[free], at, rc.shardOptions(), &shard{of: rc, missingSince: never, importedAt: never})
	c.resumeMaintenance(m)
	c.markMasterChanged(m)
	c.publishView(m)
	c.announceMonitor(m)
	return m
}

// reconcileShardNodes records the owner, nodes and slots of s in m, and adds and removes replicas to match. The replicas stay
// unchanged during a failover, which refers to them.
//
// Rule: CL-4.
func (c *Core) reconcileShardNodes(m *master, s *cluster.Shard) {
	m.shard.owner, m.shard.nodes = s.Owner, append([]string{s.Owner}, s.Replicas...)
	m.shard.slots = slices.Clone(s.Slots)
	rc := m.shard.of
	if m.failover.state != stateNone {
		rc.changedAt = c.now.Mono // causes another poll, so that they are updated afterwards
		return
	}
	// The node IDs are not saved while the master is down, because a failover would have to wait for that write.
	if nodes := slices.Sorted(slices.Values(m.shard.nodes)); !m.sdown && !slices.Equal(m.shard.savedNodes, nodes) {
		m.shard.savedNodes = nodes
		c.markMasterChanged(m)
	}
	for _, id := range m.shard.nodes {
		n := rc.view.Node(id)
		at := n.Addr
		hasAddress := rc.view.At(at) == n // false if it has none, or another node has taken it
		if !hasAddress || at.Same(m.addr) || m.findReplica(at) != nil || len(m.replicas) >= maxReplicas {
			continue
		}
		r := c.newReplica(m, at)
		c.markMasterChanged(m)
		c.event(event.Slave, &r.instance, "")
	}
	for _, r := range slices.Clone(m.replicas) {
		if n := rc.view.At(r.addr.WithAlias("")); n == nil || m.shard.belongsToOtherShard(n) {
			c.removeReplica(m, r)
			for _, o := range m.replicas {
				c.touch(&o.instance) // another replica may have to carry the hellos now
			}
		}
	}
}

// belongsToOtherShard reports whether n belongs to a different shard. A node that belongs to none does not count.
func (s *shard) belongsToOtherShard(n *cluster.Node) bool {
	other := s.of.view.ShardOf(n.ID)
	return other != nil && other.Owner != s.owner
}

// renameShards renames the shards whose label has changed. It waits until the cluster has been stable for a while,
// because a shard's lowest slot can change many times during a resharding.
//
// Rule: CL-5.
func (c *Core) renameShards(rc *redisCluster) {
	if rc.view == nil || c.now.Mono-max(rc.changedAt, rc.openChangedAt) < settlePeriod || len(rc.openSlots()) > 0 {
		return
	}
	masters := rc.matchShards()
	var wanted []cluster.Rename
	for k, m := range masters {
		name := rc.naming().Name(rc.view, &rc.view.Shards[k])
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
	nodes := make([]cluster.HelloSource, 0, len(rc.members))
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
// a node that was reset and a restarted former owner report it too.
//
// Rule: CL-20.
func (m *master) ownsShard(r *replica) bool {
	n, member := m.shard.of.nodeAt(r.addr), m.shard.of.members.At(r.addr)
	// Reports from before the last switch could describe r as the owner that it was then.
	isFresh := min(member.NodesReportedAt, r.infoAt, m.shard.of.viewAt) > m.switched.at
	isOwnerInView := n != nil && n.ID == m.shard.owner && n.Owns()
	return isFresh && member.OwnsSlots && isOwnerInView && m.isSupersededBy(n) && !m.mayHaveReplaced(r)
}

// mayHaveReplaced reports whether m may have replaced r, although the view lists m as a replica. A former owner that
// starts together with this Sentinel reports its old table, and the file has no cluster epoch to refute it. The doubt
// ends when m itself reports that it is a replica, or is down.
//
// Rule: CL-20.
func (m *master) mayHaveReplaced(r *replica) bool {
	// A recorded epoch, or having seen r as a replica, also rules out an old table.
	if m.shard.epochAtSwitch > 0 || r.hasBeenReplica || m.sdown || m.role == replication.Replica {
		return false
	}
	old := m.shard.of.nodeAt(m.addr)
	return old != nil && !old.Master
}

// isSupersededBy reports whether n's epoch is above the one recorded at the last switch, and above m's if m is still listed
// as a master. That excludes a restarted former owner that has not learned of the switch, and a node elected with old
// votes, whose claim the other nodes reject.
//
// Rule: CL-20, CL-35.
func (m *master) isSupersededBy(n *cluster.Node) bool {
	old := m.shard.of.nodeAt(m.addr)
	return n.Epoch > m.shard.epochAtSwitch && (old == nil || old.ID == n.ID || !old.Master || n.Epoch > old.Epoch)
}

// recordShardSwitch prepares the switch of shard m to the address next. It records the epoch that a later owner must exceed,
// and until when the old node was the master.
func (c *Core) recordShardSwitch(m *master, next replication.Addr) {
	if m.shard == nil || m.shard.of.view == nil {
		return
	}
	rc := m.shard.of
	rc.members.Writable(m.addr).MasterAt = c.now.Mono
	s := rc.view.ShardOf(m.shard.owner)
	if s == nil {
		return
	}
	epoch := s.Epoch
	// Peers may have followed a node that has lost the slots since. Its lower epoch lets the real owner be followed later.
	if n := rc.nodeAt(next); n != nil && n.Owns() {
		epoch = min(epoch, n.Epoch)
	}
	m.shard.epochAtSwitch = max(m.shard.epochAtSwitch, epoch)
}

// nodeAt returns the view's entry for the node at an address, or nil.
func (rc *redisCluster) nodeAt(a replication.Addr) *cluster.Node {
	if rc.view == nil {
		return nil
	}
	// The ID that the node reports outranks the address, which may have been reused, even by another cluster.
	if id := rc.members.At(a).ID; id != "" {
		return rc.view.Node(id)
	}
	return rc.view.At(a.WithAlias(""))
}

// recordReplacedNodes records at which addresses a different node replies. The expected node then counts as down, although
// PING succeeds there.
//
// Rule: CL-3.
func (c *Core) recordReplacedNodes(rc *redisCluster) {
	if rc.view == nil {
		return
	}
	rc.eachNode(func(i *instance) {
		member := rc.members.Find(i.addr)
		if member != nil && member.ID != "" && member.RecordReplaced(rc.isOtherNode(i, member.ID), c.now.Mono) {
			c.touch(i)
		}
	})
}

// shardDecision returns whether to wait, force an election or take over for the shard m, whose master is down.
//
// Rule: CL-30.
func (c *Core) shardDecision(m *master) cluster.Decision {
	if c.inMaintenance(m) {
		return cluster.Decision{Act: cluster.Wait, Row: 1, Until: m.maintenanceUntil, Because: c.maintenanceLeft(m).String()}
	}
	return c.shardDecisionIgnoringMaintenance(m)
}

// clusterHold returns until when the election for shard m must wait, for example because the cluster can fail over
// automatically or a part of it may still be serving. After a hold it returns when that ended, because the delays of
// the ranks count from then. It returns never if no hold applies, and farAway if only an event can end the hold.
//
// Rule: CL-30, E-12.
func (c *Core) clusterHold(m *master) time.Duration {
	s := m.shard
	if s == nil || !m.odown {
		return never
	}
	switch d := c.shardDecision(m); {
	case d.Act != cluster.Wait && s.held:
		return c.now.Mono // the hold has ended, and updateShardHold has not recorded that yet
	case d.Act != cluster.Wait:
		return s.holdEndedAt
	case d.Until > 0:
		return d.Until
	}
	return farAway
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
		s.stranded, s.holdLogged = false, false
		return
	}
	if !s.stranded && !c.decider(s.of).Majority() {
		s.stranded = true
		c.sweepFailedShards(s.of)
	}
	if !m.odown {
		return
	}
	d := c.shardDecisionIgnoringMaintenance(m)
	c.logHold(m, d)
	held := d.Act == cluster.Wait
	if s.held && !held {
		s.holdEndedAt = c.now.Mono
	}
	s.held = held
}

// hasNoFailoverFlag reports whether r has the flag nofailover, with which an operator forbids its promotion.
//
// Rule: CL-36.
func (s *shard) hasNoFailoverFlag(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	return n != nil && n.NoFailover
}

// isForgottenByCluster reports whether the other nodes have forgotten r, so that it would get no votes.
//
// Rule: CL-36.
func (s *shard) isForgottenByCluster(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	return n != nil && n.Missing
}

// followsWrongMaster reports whether r follows a node other than the owner, or does not know that the owner has the slots. A
// promoted replica takes the slots that it lists for its master, so r would become a master without this shard's slots.
//
// Rule: CL-36.
func (s *shard) followsWrongMaster(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	if n == nil || n.Master {
		return false
	}
	// INFO shows a move before CLUSTER NODES does, and the node would take over the shard that it was moved to.
	followed := s.of.view.At(replication.Addr{IP: r.info.MasterHost, Port: r.info.MasterPort})
	moved := r.role == replication.Replica && followed != nil && followed.ID != s.owner && followed.Owns()
	return moved || n.Of != s.owner || s.of.members.At(r.addr).FollowsSlotlessMaster
}

// handleNodeSDownChange handles both the start and the end of a node's SDOWN. It re-evaluates the failed shards, whose decisions
// depend on all nodes. If the node is a master, all nodes are also polled for their view of the change.
func (c *Core) handleNodeSDownChange(i *instance) {
	rc := i.of.shard.of
	if n := rc.nodeAt(i.addr); n != nil && i.sdown {
		rc.reports.Silent(n.ID) // its last report of itself no longer outranks those of other nodes
	}
	if i.kind == kindMaster {
		rc.sweep.pollAll = true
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
