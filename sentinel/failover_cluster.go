package sentinel

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// A Redis Cluster node that is monitored as a plain master is tracked, but not failed over, because the cluster
// promotes replicas itself and rejects SLAVEOF. The Sentinels never reconfigure such a node. Once the cluster has
// switched, an election adopts the node that it has promoted.
//
// Rule: E-82, E-83.

// isNode reports whether i is a Redis Cluster node, by its INFO or because it is monitored as part of a shard.
func (i *instance) isNode() bool { return i.info.Cluster || i.of.shard != nil }

// ofCluster reports whether m is known to be a cluster node. Until m has replied to INFO, all the replicas that have
// replied must be nodes. One is not enough, because a replica's address may have been reassigned to a node.
//
// Rule: E-82.
func (m *master) ofCluster() bool {
	if m.shard != nil {
		return true
	}
	// The master's own INFO takes precedence over that of its replicas.
	if m.infoAt != never {
		return m.isNode()
	}
	nodes := false
	for _, r := range m.replicas {
		if r.infoAt != never && !r.isNode() {
			return false
		}
		nodes = nodes || r.isNode()
	}
	return nodes
}

// isOnlyWatched reports whether m is a cluster node that the Sentinels never fail over automatically.
//
// Rule: CL-25, CL-31.
func (m *master) isOnlyWatched() bool {
	if m.shard == nil {
		return m.ofCluster()
	}
	return m.options.ClusterFailover == "watch"
}

// nodePeriod is the longest interval between two INFO requests to a cluster node. It is short, because the cluster
// promotes nodes without notifying the Sentinels.
//
// Rule: E-82.
func (c *Core) nodePeriod(i *instance) time.Duration {
	switch {
	case i.replica != nil && i.of.odown && i.of.shard != nil:
		// Beyond 50 failed masters, slow down so that the total rate of polls stays the same.
		return max(selectPoll, time.Duration(i.of.shard.of.sweep.down)*selectPoll/50)
	case i.replica != nil && i.of.odown:
		return selectPoll
	case i.of.shard != nil && i.of.shard.of.troubled():
		return fastInfo
	}
	return 2 * time.Second
}

// tellNode logs once that an instance outside a monitored cluster is a cluster node, so that the operator knows why the
// Sentinels leave it unchanged.
//
// Rule: E-82.
func (c *Core) tellNode(i *instance) {
	if i.isNode() && !i.node && i.of.shard == nil {
		what := "Sentinel tracks its role but does not fail it over"
		if !i.of.ofCluster() {
			what = "Sentinel does not reconfigure it, because its master is not a cluster node"
		}
		c.logLine(event.LevelWarning, i.describe(c)+" is a Redis Cluster node: "+what)
	}
	i.node = i.isNode()
}

// orderedNode handles the reply to CLUSTER FAILOVER. It only records an error, because the reply proves nothing: a node
// that replies OK may lose the cluster's election, and one that refuses may just have won it.
//
// Rule: CL-35.
func (c *Core) orderedNode(i *instance, v resp.Value) {
	if v.Kind != resp.Error {
		return
	}
	c.note(i, "refused CLUSTER FAILOVER", v.Str)
	if f := &i.of.failover; i.replica != nil && i.replica.promoted && f.state == stateWaitPromotion {
		f.refused, f.refusedAt = c.words(i.link, v.Str), f.sentAt
	}
}
