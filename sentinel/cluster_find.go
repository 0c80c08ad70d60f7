package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/cluster"
	"gosentinel/replication"
)

// findShard looks at what an operator should know of a shard, and, at the first of them,
// of its cluster. Each text ends with what helps.
//
// Rule: CL-82.
func (c *Core) findShard(m *master, add addFinding) {
	rc, i := m.shard.of, &m.instance
	if lasts := c.now.Mono - m.odownSince; m.odown && m.failover.state == stateNone && lasts > 3*c.decider(rc).Timeout()+15*time.Second {
		add(findingClusterStuck, i, "without a master for %d s: %s. SENTINEL FAILOVER %s takes over all the same", lasts/time.Second, c.decide(m).Because, m.name)
	}
	if len(m.replicas) == 0 {
		add(findingNoReplica, i, "has no replica: its slots are gone with its master. redis-cli --cluster add-node ... --cluster-slave adds one")
	}
	if slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown }) && !slices.ContainsFunc(m.replicas, func(r *replica) bool { return c.hostOf(&r.instance) != c.hostOf(i) }) {
		add(findingNoReplica, i, "has its master and all of its replicas on %s", c.hostOf(i))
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
			add(findingSlotsLost, i, "%d slots have no owner. redis-cli --cluster fix assigns them", lost)
		}
		if len(v.Disputed) > 0 {
			add(findingSlotsLost, i, "%d slots are claimed by two nodes in one epoch, from slot %d on. redis-cli --cluster check shows them", len(v.Disputed), v.Disputed[0])
		}
		if open := rc.openSlots(); open > 0 && c.now.Mono-rc.openChangedAt > staleAfter {
			add(findingSlotsLost, i, "%d slots have been on their way for over %d minutes. redis-cli --cluster fix ends that", open, staleAfter/time.Minute)
		}
	}
	if rc.proto.options.ClusterTakeover == "always" {
		add(findingTakeoverAlways, i, "cluster-takeover is always: where a majority is cut off and goes on serving, one side loses what it takes meanwhile")
	}
	rc.eachNode(func(at *instance) {
		if since := rc.member(at.addr).wrongSince; since != never && c.now.Mono-since >= strayFor {
			add(findingClusterAddress, at, "others do not reach it, or it does not reach its master. cluster-repair yes mends that; see port %d of the bus, too", rc.busPort(at))
		}
	})
	rc.eachNode(func(at *instance) {
		if n := rc.nodeAt(at.addr); n != nil && n.Missing && !at.sdown {
			add(findingClusterAddress, at, "no other node of the cluster knows it. CLUSTER MEET %s %d at one of them brings it back", at.addr.IP, at.addr.Port)
		}
	})
	if rc.troubled() {
		return // there is more to do than to look ahead
	}
	for _, at := range rc.refusingMasters() {
		if since := rc.member(at.addr).refusingSince; since != never && c.now.Mono-since >= strayFor {
			add(findingClusterStuck, at, "has answered CLUSTERDOWN for %d s although all masters are up. redis-cli --cluster check %s shows what it disagrees on", (c.now.Mono-since)/time.Second, c.replicaName(at.addr))
		}
	}
	c.findLosses(rc, add)
	if moves := c.moves(rc); len(moves) > 0 && rc.proto.options.ClusterRoles != "restore" {
		what := make([]string, len(moves))
		for k, m := range moves {
			what[k] = rc.shards[m.Shard].name + " to " + m.To
		}
		add(findingClusterRoles, i, "masters are not spread as they could be: %s. cluster-roles restore moves them, or SENTINEL FAILOVER by hand", strings.Join(what, ", "))
	}
}

// findLosses tells of the hosts whose loss nobody would mend.
//
// Rule: CL-81.
func (c *Core) findLosses(rc *redisCluster, add addFinding) {
	for _, h := range c.clusterHosts(rc, c.outlook(rc)) {
		if h.Fatal() {
			add(findingHostLoss, &rc.shards[0].instance, "the cluster would stay down without %s: %s", h.Host, h.Means)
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
	add(findingClusterUnknown, &rc.proto.instance, "nobody looks after it: %s. See that %s can be reached, and SENTINEL SET %s auth-user and auth-pass", why, strings.Join(seeds, " or "), rc.name)
}
