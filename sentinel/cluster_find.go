package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// findShard looks at what an operator should know of a shard, and, at the first of them,
// of its cluster. Each text ends with what helps.
//
// Rule: CL-82.
func (c *Core) findShard(m *master, add addFinding) {
	rc, i := m.shard.of, &m.instance
	if lasts := c.now.Mono - m.odownSince; m.odown && m.failover.state == stateNone && lasts > 3*c.decider(rc).Timeout()+15*time.Second {
		add(diagnose.CodeClusterStuck, i, "no master for %d s: %s", lasts/time.Second, c.whyShardWaits(m)).Advise("To force a takeover, run `SENTINEL FAILOVER %s`", syntax.RedisWord(m.name))
	}
	at := m.currentInstance()
	isRefusing := !at.sdown && rc.member(at.addr).refusingSince != never
	interruption, repair := c.interruptionAt(at)
	switch {
	case isRefusing && interruption != "":
		add(diagnose.CodeClusterDown, i, "master %s rejects queries with CLUSTERDOWN, because %s", c.replicaName(at.addr), interruption).Advise("%s", repair)
	case isRefusing:
		add(diagnose.CodeClusterDown, i, "master %s rejects queries with CLUSTERDOWN", c.replicaName(at.addr)).Advise("Restore the missing masters or slots, and check the cluster bus")
	case interruption != "":
		add(diagnose.CodeSlotsLost, i, "%s", interruption).Advise("%s", repair)
	}
	if len(m.replicas) == 0 {
		add(diagnose.CodeNoReplica, i, "the shard has no replica, so its slots are unavailable if the master fails").Advise("Add one with %s", c.addReplicaCommand(m))
	}
	if slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown }) && !slices.ContainsFunc(m.replicas, func(r *replica) bool { return c.hostOf(&r.instance) != c.hostOf(i) }) {
		add(diagnose.CodeNoReplica, i, "the master and all its replicas are on %s", c.hostOf(i)).Advise("Add a replica on another host with %s", c.addReplicaCommand(m))
	}
	if m == rc.shards[0] {
		c.findClusterWide(rc, add)
	}
}

// findClusterWide looks at a cluster as a whole.
func (c *Core) findClusterWide(rc *redisCluster, add addFinding) {
	i := &rc.shards[0].instance
	if v := rc.view; v != nil {
		if lost := cluster.Slots - v.Covered; lost > 0 {
			// An unassigned slot can be an open one, and redis-cli would close all open slots too.
			fix := rc.finishCommand()
			if rc.openSlots() == 0 {
				fix = c.clusterTool("fix", rc.respondingNode())
			}
			add(diagnose.CodeSlotsLost, i, "%s not assigned to any node", plural.Count(lost, "slot")).Advise("Run %s", fix)
		}
		if len(v.Disputed) > 0 {
			add(diagnose.CodeSlotsLost, i, "%s claimed by two nodes in the same epoch, starting at slot %d", plural.Count(len(v.Disputed), "slot"), v.Disputed[0]).
				Advise("Run %s to find them. Back up both, then restore the cluster bus between them: one of them then deletes its keys in these slots", c.clusterTool("check", rc.respondingNode()))
		}
		c.findMigrations(rc, add)
	}
	if rc.proto.options.ClusterTakeover == "always" {
		add(diagnose.CodeTakeoverAlways, i, "cluster-takeover is always: a network partition can cause split-brain, and one side then loses the writes it accepted")
	}
	rc.eachNode(func(at *instance) {
		if since := rc.member(at.addr).wrongSince; since != never && c.now.Mono-since >= strayFor {
			add(diagnose.CodeClusterAddress, at, "other nodes cannot reach this node, or it cannot reach its master").
				Advise("Set cluster-repair yes to repair stale addresses, and check cluster bus port %d", rc.busPort(at))
		}
	})
	rc.eachNode(func(at *instance) {
		if n := rc.nodeAt(at.addr); n != nil && n.Missing && !at.sdown {
			add(diagnose.CodeClusterAddress, at, "no other cluster node knows this node").Advise("To add it again, run %s", c.meetCommand(rc, at))
		}
	})
	if rc.troubled() {
		return // there is more to do than to look ahead
	}
	for _, at := range rc.refusingMasters() {
		if since := rc.member(at.addr).refusingSince; since != never && c.now.Mono-since >= strayFor && !c.hasInterruption(at) {
			add(diagnose.CodeClusterStuck, at, "the node has replied CLUSTERDOWN for %d s although all masters are up", (c.now.Mono-since)/time.Second).
				Advise("Run %s. If it marks nodes as failed, restore the cluster bus to them", c.nodeCommand(at, "CLUSTER", "NODES"))
		}
	}
	c.findLosses(rc, add)
	c.findPlacement(rc, add)
}

// findPlacement reports masters that failovers could spread better. A layout that allows no better
// placement, or one that cluster-shard asks for, has no moves.
func (c *Core) findPlacement(rc *redisCluster, add addFinding) {
	moves := c.moves(rc)
	if len(moves) == 0 {
		return
	}
	i := &rc.shards[0].instance
	what := make([]string, len(moves))
	for k, move := range moves {
		what[k] = failoverCommand(rc.shards[move.Shard], move.To)
	}
	if rc.proto.options.ClusterRoles != "restore" {
		add(diagnose.CodeClusterRoles, i, "masters are unevenly placed").Advise("Set cluster-roles restore, or run %s", strings.Join(what, " and "))
	}
	mastersOn := map[string]int{}
	for _, m := range rc.shards {
		mastersOn[c.hostOf(m.currentInstance())]++
	}
	for _, move := range moves {
		host := c.hostOf(rc.shards[move.Shard].currentInstance())
		remaining := len(rc.shards) - mastersOn[host]
		if mastersOn[host] > 1 && remaining < quorum.Majority(len(rc.shards)) {
			add(diagnose.CodeMastersPiledUp, i, "%s runs %d of %d masters, so the cluster could not hold an election without that host", host, mastersOn[host], len(rc.shards)).
				Advise("To spread them, run %s", strings.Join(what, " and "))
			return
		}
	}
}

// findLosses tells of the hosts whose loss nobody would mend.
//
// Rule: CL-81.
func (c *Core) findLosses(rc *redisCluster, add addFinding) {
	for _, h := range c.clusterHosts(rc, c.outlook(rc)) {
		if h.Fatal() {
			add(diagnose.CodeHostLoss, &rc.shards[0].instance, "the cluster would stay down without %s: %s", h.Host, h.Means)
		}
	}
}

// busPort is where a node listens for the others, as far as is known.
func (rc *redisCluster) busPort(i *instance) int {
	if n := rc.nodeAt(i.addr); n != nil {
		return n.BusPort()
	}
	return i.addr.Port + cluster.BusAbove
}

// findUnknown looks at a cluster of which there may be no shard yet to tell of.
//
// Rule: CL-82.
func (c *Core) findUnknown(rc *redisCluster, add addFinding) {
	why := rc.unknown()
	if why == "" {
		return
	}
	seeds := make([]string, len(rc.seeds))
	for k, seed := range rc.seeds {
		seeds[k] = replication.Join(seed.Host, seed.Port)
	}
	add(diagnose.CodeClusterUnknown, &rc.proto.instance, "the cluster is not being monitored: %s", why).
		Advise("Check that %s is reachable, and set auth-user and auth-pass with SENTINEL SET %s", strings.Join(seeds, " or "), syntax.RedisWord(rc.name))
}
