package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// arrange has the masters of the core be what the shards of the cluster are. Who owns the
// slots is never taken from here: a shard that has switched is followed by an election, as
// all Sentinels have to agree on what clients are told.
//
// Rule: CL-4, CL-20.
func (c *Core) arrange(rc *redisCluster) {
	found := map[*master]bool{}
	for k, m := range rc.matchShards() {
		s := &rc.view.Shards[k]
		if m == nil {
			m = c.addShard(rc, s)
		}
		if m != nil {
			found[m] = true
			m.shard.goneAt = never
			c.arrangeNodes(m, s)
		}
	}
	for _, m := range slices.Clone(rc.shards) {
		switch s := m.shard; {
		case found[m]:
		case s.goneAt == never:
			s.goneAt = c.now.Mono
		case c.now.Mono-s.goneAt >= shardGone && m.failover.state == stateNone:
			c.removeShard(m)
		}
	}
}

// matchShards returns the master that stands for each shard of the view, or nil. Stronger evidence is applied to all
// shards first, because a replica that was moved can make one master look like two shards.
//
// Rule: CL-4.
func (rc *redisCluster) matchShards() []*master {
	byOwner := make(map[string]*master, len(rc.shards))
	for _, m := range slices.Backward(rc.shards) {
		byOwner[m.shard.owner] = m
	}
	matched, taken := make([]*master, len(rc.view.Shards)), make(map[*master]bool, len(rc.shards))
	var open []int                   // the shards whose owner no master has
	var rules [][]func(*master) bool // for each of those
	for k := range matched {
		s := &rc.view.Shards[k]
		if matched[k] = byOwner[s.Owner]; matched[k] != nil {
			taken[matched[k]] = true
			continue
		}
		open, rules = append(open, k), append(rules, rc.matchRules(s))
	}
	for rank := 0; len(open) > 0 && rank < len(rules[0]); rank++ {
		for n, k := range open {
			s := &rc.view.Shards[k]
			for _, m := range rc.shards {
				if matched[k] != nil || taken[m] || !rules[n][rank](m) {
					continue
				}
				// A replica that was moved to another shard and promoted there does not take its former shard along.
				if m.shard.slots == nil || s.Overlaps(m.shard.slots) {
					matched[k], taken[m] = m, true
				}
			}
		}
	}
	return matched
}

// matchRules recognise the master of a shard whose owner has changed, the strongest first.
func (rc *redisCluster) matchRules(s *cluster.Shard) []func(*master) bool {
	owner, name := rc.view.Node(s.Owner), rc.name+"/"+rc.label(s)
	return []func(m *master) bool{
		// After a start no owner is known, and a node that was of no shard for a moment may have taken over since.
		func(m *master) bool { return !rc.view.Owns(m.shard.owner) && owner.Addr.Same(m.addr) },
		// The name outranks the saved list of nodes, because replicas may have moved while this Sentinel was down.
		func(m *master) bool { return m.shard.owner == "" && m.name == name && !rc.ownsAt(m.addr) },
		func(m *master) bool { return slices.Contains(m.shard.nodes, s.Owner) }, // it has switched
		func(m *master) bool {
			return !rc.view.Owns(m.shard.owner) && m.findReplica(owner.Addr) != nil
		},
		func(m *master) bool { return rc.continues(s, m) },
	}
}

// ownsAt reports whether the node at an address owns slots.
func (rc *redisCluster) ownsAt(a replication.Addr) bool {
	n := rc.nodeAt(a)
	return n != nil && rc.view.Owns(n.ID)
}

// continues reports whether s is the shard of m under an owner that was not known as one of its nodes: m's owner has
// no slots any more, and s has some of them, or m's name, or one of its nodes.
//
// Rule: CL-4.
func (rc *redisCluster) continues(s *cluster.Shard, m *master) bool {
	if !rc.view.Owns(m.shard.owner) && s.Overlaps(m.shard.slots) {
		return true // s has slots that m's owner has lost
	}
	if slices.ContainsFunc(m.shard.nodes, rc.view.Owns) {
		return false // m continues under one of its own nodes
	}
	follows := func(id string) bool { return slices.Contains(s.Replicas, id) }
	return m.name == rc.name+"/"+rc.label(s) || slices.ContainsFunc(m.shard.nodes, follows)
}

// addShard begins to watch a shard.
func (c *Core) addShard(rc *redisCluster, s *cluster.Shard) *master {
	at := rc.view.Node(s.Owner).Addr
	if len(rc.shards) >= maxShards || at.Port == 0 {
		return nil
	}
	// Till that of another is free it is called by its owner.
	name, isFree := "", false
	for _, label := range []string{rc.label(s), s.Owner[:8], s.Owner} {
		if name = rc.name + "/" + label; c.byName[name] == nil {
			isFree = true
			break
		}
	}
	if !isFree {
		return nil
	}
	m := c.addMaster(name, at, rc.shardOptions(), &shard{of: rc, goneAt: never, importedAt: never})
	c.resumeMaintenance(m)
	c.changeMaster(m)
	c.publishView(m)
	c.announceMonitor(m)
	return m
}

// arrangeNodes has m have the nodes that are of its shard, and no others.
//
// Rule: CL-4.
func (c *Core) arrangeNodes(m *master, s *cluster.Shard) {
	m.shard.owner, m.shard.nodes = s.Owner, append([]string{s.Owner}, s.Replicas...)
	m.shard.slots = slices.Clone(s.Slots)
	rc := m.shard.of
	if m.failover.state != stateNone {
		rc.changedAt = c.now.Mono // to be looked at again when that is over
		return
	}
	// Not while a switch may be near, which would wait for that write.
	if nodes := slices.Sorted(slices.Values(m.shard.nodes)); !m.sdown && !slices.Equal(m.shard.known, nodes) {
		m.shard.known = nodes
		c.changeMaster(m)
	}
	for _, id := range m.shard.nodes {
		n := rc.view.Node(id)
		at := n.Addr
		hasAddress := rc.view.At(at) == n // false if it has none, or another node has taken it
		if !hasAddress || at.Same(m.addr) || m.findReplica(at) != nil || len(m.replicas) >= maxReplicas {
			continue
		}
		r := c.newReplica(m, at)
		c.changeMaster(m)
		c.event(event.Slave, &r.instance, "")
	}
	for _, r := range slices.Clone(m.replicas) {
		if n := rc.view.At(r.addr.WithAlias("")); n == nil || m.shard.isElsewhere(n) {
			c.removeReplica(m, r)
			for _, o := range m.replicas {
				c.touch(&o.instance) // who publishes our hellos may be another
			}
		}
	}
}

// isElsewhere reports whether n belongs to a different shard. A node that belongs to none does not count.
func (s *shard) isElsewhere(n *cluster.Node) bool {
	other := s.of.view.ShardOf(n.ID)
	return other != nil && other.Owner != s.owner
}

// label is the name of a shard in its cluster: what an operator calls one of its nodes,
// else its lowest slot.
//
// Rule: CL-5.
func (rc *redisCluster) label(s *cluster.Shard) string {
	for _, p := range rc.proto.options.ClusterShards {
		for _, id := range append([]string{s.Owner}, s.Replicas...) {
			n := rc.view.Node(id)
			if isCalled(n, p.Key) || p.Key == "*:"+itoa(n.Addr.Port) {
				return p.Value
			}
		}
	}
	return itoa(s.Slots[0].First)
}

// isCalled reports whether an operator means n by a host and a port, its IP or the name that it announces.
func isCalled(n *cluster.Node, where string) bool {
	return equalFold(where, replication.Join(n.Addr.IP, n.Addr.Port)) || n.Name != "" && equalFold(where, replication.Join(n.Name, n.Addr.Port))
}

// nameShards gives shards the names that are theirs by now, when all has been quiet for
// long: who moves slots does not want to see names move.
//
// Rule: CL-5.
func (c *Core) nameShards(rc *redisCluster) {
	if rc.view == nil || c.now.Mono-max(rc.changedAt, rc.openChangedAt) < settlePeriod || len(rc.openSlots()) > 0 {
		return
	}
	masters := rc.matchShards()
	var wanted []cluster.Rename
	for k, m := range masters {
		name := rc.name + "/" + rc.label(&rc.view.Shards[k])
		if m != nil && m.name != name && m.failover.state == stateNone {
			wanted = append(wanted, cluster.Rename{Shard: k, From: m.name, To: name, IsTaken: c.byName[name] != nil})
		}
	}
	// All former names are released first, so that shards can swap names.
	renames := cluster.FeasibleRenames(wanted)
	for _, rename := range renames {
		c.endName(masters[rename.Shard])
	}
	for _, rename := range renames {
		c.giveName(masters[rename.Shard], rename.To)
	}
}

// listen has two nodes on different hosts tell us what other Sentinels publish: the
// cluster carries each hello to all of its nodes.
//
// Rule: CL-8.
func (c *Core) listen(rc *redisCluster) {
	var chosen []*instance
	choose := func(i *instance, allowSameHost bool) {
		if len(chosen) == 2 || i.sdown || slices.Contains(chosen, i) {
			return
		}
		if len(chosen) == 0 || allowSameHost || chosen[0].addr.IP != i.addr.IP {
			chosen = append(chosen, i)
		}
	}
	for _, allowSameHost := range []bool{false, true} {
		// Working subscriptions are preferred, which avoids reconnects.
		rc.eachNode(func(i *instance) {
			if i.link.dual && i.connected() {
				choose(i, allowSameHost)
			}
		})
		rc.eachNode(func(i *instance) { choose(i, allowSameHost) })
	}
	rc.eachNode(func(i *instance) { c.setPubSub(i.link, slices.Contains(chosen, i)) })
}

// speaks reports whether our hellos about its shard are published at i: at the master, or,
// while that is down, at the first of its replicas that is not.
//
// Rule: CL-8.
func (c *Core) speaks(i *instance) bool {
	m := i.of
	if i.kind == kindMaster || !m.sdown {
		return i.kind == kindMaster
	}
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return !r.sdown })
	return k >= 0 && m.replicas[k] == i.replica
}

// onlyFollows reports whether nothing is to be done for m but to follow what its cluster
// has done: it is a node that somebody monitors as a master, or a shard that has switched.
//
// Rule: E-82, CL-20, CL-25.
func (c *Core) onlyFollows(m *master) bool {
	return m.ofCluster() && (m.shard == nil || c.successor(m) != nil)
}

// ownsShard reports whether r has the slots that were m's, as it has said itself since m is the
// master.
//
// Rule: CL-20.
func (m *master) ownsShard(r *replica) bool {
	n, member := m.shard.of.nodeAt(r.addr), m.shard.of.member(r.addr)
	// Reports from before the last switch could describe r as the owner that it was then.
	isFresh := min(member.toldAt, r.infoAt, m.shard.of.viewAt) > m.switched.at
	isOwnerInView := n != nil && n.ID == m.shard.owner && n.Owns()
	return isFresh && member.owns && isOwnerInView && m.isPassedBy(n) && !m.mayHaveReplaced(r)
}

// mayHaveReplaced reports whether r may be a former owner that has started with us, and whose old table, in which
// m is its replica, is all that we have heard. The file has no epoch of the cluster to hold against that: m has to
// say itself that it is a replica, or be down.
//
// Rule: CL-20.
func (m *master) mayHaveReplaced(r *replica) bool {
	if m.shard.passed > 0 || r.followed || m.sdown || m.role == replication.Replica {
		return false
	}
	old := m.shard.of.nodeAt(m.addr)
	return old != nil && !old.Master
}

// isPassedBy reports whether n has a later epoch than m, and than was known when m became the master. Who
// was the owner before may look like one, and takes itself for one if it starts where nobody tells it of the
// switch; and one that was elected by old votes believes itself alone.
//
// Rule: CL-20, CL-35.
func (m *master) isPassedBy(n *cluster.Node) bool {
	old := m.shard.of.nodeAt(m.addr)
	return n.Epoch > m.shard.passed && (old == nil || old.ID == n.ID || !old.Master || n.Epoch > old.Epoch)
}

// notePassed notes what is known of the slots of m, which is about to have another address.
func (c *Core) notePassed(m *master, next replication.Addr) {
	if m.shard == nil || m.shard.of.view == nil {
		return
	}
	rc := m.shard.of
	rc.memberToChange(m.addr).masterAt = c.now.Mono
	s := rc.view.ShardOf(m.shard.owner)
	if s == nil {
		return
	}
	epoch := s.Epoch
	// Others may have followed one that has lost the slots, where they did not hear of that.
	if n := rc.nodeAt(next); n != nil && n.Owns() {
		epoch = min(epoch, n.Epoch)
	}
	m.shard.passed = max(m.shard.passed, epoch)
}

// nodeAt is what is known of the node at an address; nil = nothing.
func (rc *redisCluster) nodeAt(a replication.Addr) *cluster.Node {
	if rc.view == nil {
		return nil
	}
	// The address of one that is gone may be given to another, or to a node of somebody else's cluster.
	if id := rc.member(a).id; id != "" {
		return rc.view.Node(id)
	}
	return rc.view.At(a.WithAlias(""))
}

// replacedAt is since when who answers at an address is of another cluster, or of none; farAway = it is not so.
func (rc *redisCluster) replacedAt(a replication.Addr) time.Duration {
	if member := rc.members[nodeAddr{a.IP, a.Port}]; member != nil {
		return member.strangeSince
	}
	return farAway
}

// noteStrangers notes where nodes answer that are not of this cluster: those that were there are down.
//
// Rule: CL-3.
func (c *Core) noteStrangers(rc *redisCluster) {
	if rc.view == nil {
		return
	}
	rc.eachNode(func(i *instance) {
		member := rc.members[nodeAddr{i.addr.IP, i.addr.Port}]
		if member == nil || member.id == "" {
			return
		}
		isOther, wasOther := rc.isOtherNode(i, member.id), member.strangeSince < farAway
		if isOther == wasOther {
			return
		}
		member.strangeSince = farAway
		if isOther {
			member.strangeSince = c.now.Mono
		}
		c.touch(i)
	})
}

// decide is what we would do for m, which is the master of a shard, and is down.
//
// Rule: CL-30.
func (c *Core) decide(m *master) cluster.Decision {
	if c.inMaintenance(m) {
		return cluster.Decision{Act: cluster.Wait, Row: 1, Until: m.maintained, Because: c.maintenanceLeft(m).String()}
	}
	return c.decideShard(m)
}

// clusterHold is till when nothing is done for m, since its cluster can help itself, or
// since a part of it may be serving; what it was once that is over, as ranks count from there;
// never = by nothing.
//
// Rule: CL-30, E-12.
func (c *Core) clusterHold(m *master) time.Duration {
	s := m.shard
	if s == nil || !m.odown {
		return never
	}
	switch d := c.decide(m); {
	case d.Act != cluster.Wait && s.held:
		return c.now.Mono // it is over, and m has not been judged since
	case d.Act != cluster.Wait:
		return s.freeAt
	case d.Until > 0:
		return d.Until
	}
	return farAway
}

// judgeShard notes whether m is one of those that were lost together, and since when there
// is nothing to wait for.
//
// Rule: CL-30, CL-31, row 4.
func (c *Core) judgeShard(m *master) {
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
		c.touchLost(s.of)
	}
	if !m.odown {
		return
	}
	d := c.decideShard(m)
	c.logHold(m, d)
	held := d.Act == cluster.Wait
	if s.held && !held {
		s.freeAt = c.now.Mono
	}
	s.held = held
}

// refuses reports whether r has been configured never to take over.
//
// Rule: CL-36.
func (s *shard) refuses(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	return n != nil && n.NoFailover
}

// isUnknown reports whether others have forgotten r: nobody would vote for it.
//
// Rule: CL-36.
func (s *shard) isUnknown(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	return n != nil && n.Missing
}

// isAstray reports whether r follows one that has lost the slots, or has not heard that it has them. It
// would take over what its master has, which is nothing, and be a master without slots.
//
// Rule: CL-36.
func (s *shard) isAstray(r *replica) bool {
	n := s.of.nodeAt(r.addr)
	if n == nil || n.Master {
		return false
	}
	// INFO shows a move before CLUSTER NODES does, and the node would take over the shard that it was moved to.
	followed := s.of.view.At(replication.Addr{IP: r.info.MasterHost, Port: r.info.MasterPort})
	moved := r.role == replication.Replica && followed != nil && followed.ID != s.owner && followed.Owns()
	return moved || n.Of != s.owner || s.of.member(r.addr).behind
}

// nodeWentDown has all be asked and looked at again, whose fate depends on a node that is
// down now, or up again.
func (c *Core) nodeWentDown(i *instance) {
	rc := i.of.shard.of
	if n := rc.nodeAt(i.addr); n != nil && i.sdown {
		rc.told.Silent(n.ID) // its last report of itself no longer outranks those of other nodes
	}
	if i.kind == kindMaster {
		rc.sweep.pollAll = true
		if i.sdown {
			rc.lastDownAt = c.now.Mono
		} else if slices.ContainsFunc(rc.shards, func(m *master) bool { return m.sdown }) {
			rc.returnedAt = c.now.Mono // the other masters may be about to return too
		}
	}
	c.touchLost(rc)
	for _, r := range i.of.replicas {
		c.touch(&r.instance) // who publishes our hellos may be another
	}
}
