package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// A finding is a problem that is reported to operators, with advice. This file gathers the facts, and package diagnose judges
// and words them. The view is the topology that is merged from the nodes' CLUSTER NODES replies.

// findShard adds the findings about a shard. Only the first shard adds those about the cluster, so that they appear once.
// The announced instance is the master that clients are given: the promoted replica, once its promotion is confirmed.
//
// Rule: CL-82.
func (c *Core) findShard(m *master, found *diagnose.List) {
	rc, at := m.shard.of, m.announcedInstance()
	s := diagnose.Shard{
		ShardRef: c.shardRef(m), Subject: c.subject(&m.instance), Host: c.hostOf(&m.instance), Replicas: len(m.replicas),
		IsRefusing: !at.sdown && rc.Members.At(at.addr).RefusingSince != never, Interruption: c.interruptionAt(at),
	}
	if m.odown && m.failover.state == stateNone {
		s.DownFor, s.NodeTimeout = c.now.Mono-m.odownSince, c.decider(rc).Timeout()
	}
	if s.IsStuck() { // it has been down for longer than an election or a takeover needs
		s.Wait = c.whyShardWaits(m).String()
	}
	s.HasReplicaUp = slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown })
	s.HasReplicaElsewhere = slices.ContainsFunc(m.replicas, func(r *replica) bool { return c.hostOf(&r.instance) != s.Host })
	s.Find(found)
	if m == rc.shards[0] {
		c.findClusterWide(rc, found)
	}
}

// shardRef collects the names that a finding needs to advise a command for the shard. A replica is added with gosentinel apply
// if a supervisor runs one of its servers, and otherwise with redis-cli --cluster add-node, which takes the master's node ID.
func (c *Core) shardRef(m *master) diagnose.ShardRef {
	at := m.announcedInstance()
	ref := diagnose.ShardRef{Cluster: m.shard.of.name, Master: c.subject(at), IsSupervised: m.hasSupervisedServer()}
	if node := m.shard.of.NodeAt(at.addr); node != nil {
		ref.NodeID = node.ID
	}
	return ref
}

// findClusterWide adds the findings about a cluster as a whole: slot migrations, nodes that the others seek at an old address or
// have forgotten, masters that refuse queries, the effect of losing a host, and misplaced masters. The cluster must have a shard.
func (c *Core) findClusterWide(rc *redisCluster, found *diagnose.List) {
	options := &rc.template.options
	facts := diagnose.Cluster{
		Name: rc.name, Subject: c.subject(&rc.shards[0].instance), Contact: c.subject(rc.respondingNode()), View: rc.View,
		AlwaysTakesOver: options.ClusterTakeover == "always", RestoresRoles: options.ClusterRoles == "restore",
	}
	if rc.View != nil {
		facts.Migrations = c.migrations(rc)
	}
	// Brief disagreements are normal while the cluster bus spreads a change.
	hasLasted := func(since time.Duration) bool { return since != never && c.now.Mono-since >= cluster.FaultGrace }
	rc.eachNode(func(at *instance) {
		if hasLasted(rc.Members.At(at.addr).MisaddressedSince) {
			facts.Misaddressed = append(facts.Misaddressed, c.clusterNode(rc, at))
		}
		if rc.IsForgotten(at.addr) && !at.sdown {
			facts.Unlisted = append(facts.Unlisted, c.clusterNode(rc, at))
		}
	})
	// During an outage, warnings about the next failure would only distract.
	if !rc.hasMasterDown() {
		for _, at := range rc.refusingMasters() {
			if since := rc.Members.At(at.addr).RefusingSince; hasLasted(since) && c.interruptionAt(at) == nil {
				facts.Refusing = append(facts.Refusing, diagnose.RefusingMaster{Subject: c.subject(at), For: c.now.Mono - since})
			}
		}
		facts.Hosts, facts.Moves = c.clusterHosts(rc, c.outlook(rc)), c.placementMoves(rc)
	}
	if len(facts.Moves) > 0 {
		for _, m := range rc.shards {
			facts.Shards = append(facts.Shards, c.placedShard(m))
		}
	}
	facts.Find(found)
}

// clusterNode describes a node that others suspect or have forgotten. The advice, such as CLUSTER MEET, needs its bus port.
func (c *Core) clusterNode(rc *redisCluster, i *instance) diagnose.ClusterNode {
	return diagnose.ClusterNode{Subject: c.subject(i), IP: i.addr.IP, BusPort: rc.BusPortAt(i.addr)}
}

// placedShard pairs a shard with the host or zone of its master, for advice on spreading masters and on the loss of a host.
func (c *Core) placedShard(m *master) diagnose.PlacedShard {
	return diagnose.PlacedShard{Name: m.name, Host: c.hostOf(m.announcedInstance())}
}

// findUnknownCluster adds the finding for a cluster that no node has described yet. Such a cluster may have no shard, so
// findShard cannot report it.
//
// Rule: CL-82.
func (c *Core) findUnknownCluster(rc *redisCluster, found *diagnose.List) {
	if rc.View != nil {
		return
	}
	facts := diagnose.UnknownCluster{Name: rc.name, Subject: c.subject(&rc.template.instance), SeedError: rc.seedError}
	for _, seed := range rc.seeds {
		facts.Seeds = append(facts.Seeds, replication.Join(seed.Host, seed.Port))
	}
	facts.Find(found)
}

// interruption describes a migration whose other end a failover has replaced. It returns nil for any other
// migration. at is the master that has reported it. Redis replicas do not inherit open slots, so an operator must finish it.
//
// Rule: CL-82.
func (c *Core) interruption(rc *redisCluster, at *instance, open cluster.Migration) *diagnose.Interruption {
	if rc.View.Owns(open.Peer) { // the other end is still a master with slots
		return nil
	}
	if open.Importing {
		return &diagnose.Interruption{Slot: open.Slot, IsSourceReplaced: true}
	}
	var target *instance
	if peer := rc.View.Node(open.Peer); peer != nil {
		target = rc.instanceAt(peer.Addr)
	}
	if target == nil {
		return nil // a new master belongs to no shard until it has a slot
	}
	// While the former target is down, only the Sentinels know which node has replaced it.
	return &diagnose.Interruption{Slot: open.Slot, Target: c.subject(target.of.announcedInstance()), SourceID: at.of.shard.Owner}
}

// interruptionAt returns the first slot migration of a master whose other end a failover has replaced, or nil. It takes
// the migrations from eachOpenSlot, which omits those that the cluster's view shows as finished.
func (c *Core) interruptionAt(master *instance) (first *diagnose.Interruption) {
	rc := master.of.shard.of
	if len(rc.Members.At(master.addr).Open) == 0 {
		return nil
	}
	rc.eachOpenSlot(func(at *instance, open cluster.Migration, _ []string) {
		if at == master && first == nil {
			first = c.interruption(rc, at, open)
		}
	})
	return first
}

// migrations gathers the slot migrations of a cluster that has a view. Atomic migrations (Redis 8.4, Valkey 9) show no open
// slot in CLUSTER NODES, so they are detected from each master's CLUSTER INFO or INFO.
func (c *Core) migrations(rc *redisCluster) diagnose.Migrations {
	all := diagnose.Migrations{OpenSlots: rc.openSlots(), UnchangedFor: c.now.Mono - rc.OpenChangedAt}
	for _, m := range rc.shards {
		at := m.announcedInstance()
		all.IsInterrupted = all.IsInterrupted || c.interruptionAt(at) != nil
		if !at.sdown && (rc.Members.At(at.addr).MigratesAtomically || cluster.HasAtomicMigration(at.infoText)) {
			all.Atomic = append(all.Atomic, c.replicaName(at.addr))
		}
	}
	return all
}
