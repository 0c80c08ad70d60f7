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

// isClusterNode reports whether i is a Redis Cluster node, by its INFO or because it is monitored as part of a shard.
// Such a node is never sent SLAVEOF, because its cluster assigns the roles.
func (i *instance) isClusterNode() bool { return i.info.Cluster || i.of.shard != nil }

// belongsToCluster reports whether m is known to be a cluster node. Until m has replied to INFO, all the replicas that have
// replied must be nodes. One is not enough, because a replica's address may have been reassigned to a node.
//
// Rule: E-82.
func (m *master) belongsToCluster() bool {
	if m.shard != nil {
		return true
	}
	// The master's own INFO takes precedence over that of its replicas.
	if m.infoAt != never {
		return m.isClusterNode()
	}
	nodes := false
	for _, r := range m.replicas {
		if r.infoAt != never && !r.isClusterNode() {
			return false
		}
		nodes = nodes || r.isClusterNode()
	}
	return nodes
}

// isMonitorOnly reports whether m is a cluster node that the Sentinels never fail over automatically. m.shard is set if its
// whole cluster is monitored. The Sentinels may then promote a node with CLUSTER FAILOVER, unless the level is watch.
//
// Rule: CL-25, CL-31.
func (m *master) isMonitorOnly() bool {
	if m.shard == nil {
		return m.belongsToCluster()
	}
	return m.options.ClusterFailover == "watch"
}

// clusterNodeInfoPeriod is the longest interval between two INFO requests to a cluster node. It is short, because the cluster
// promotes nodes without notifying the Sentinels.
//
// Rule: E-82.
func (c *Core) clusterNodeInfoPeriod(i *instance) time.Duration {
	switch {
	case i.replica != nil && i.of.odown && i.of.shard != nil:
		// Beyond 50 failed masters, slow down so that the total rate of polls stays the same.
		return max(selectPoll, time.Duration(i.of.shard.of.mastersDown)*selectPoll/50)
	case i.replica != nil && i.of.odown:
		return selectPoll
	case i.of.shard != nil && i.of.shard.of.hasMasterDown():
		return fastInfoPeriod
	}
	return 2 * time.Second
}

// warnOnceIfClusterNode logs once that an instance outside a monitored cluster is a cluster node, so that the operator knows why the
// Sentinels leave it unchanged.
//
// Rule: E-82.
func (c *Core) warnOnceIfClusterNode(i *instance) {
	if i.isClusterNode() && !i.wasClusterNode && i.of.shard == nil {
		what := "Sentinel tracks its role but does not fail it over"
		if !i.of.belongsToCluster() {
			what = "Sentinel does not reconfigure it, because its master is not a cluster node"
		}
		c.logLine(event.LevelWarning, i.describe(c)+" is a Redis Cluster node: "+what)
	}
	i.wasClusterNode = i.isClusterNode()
}

// handleClusterFailoverReply handles the reply to CLUSTER FAILOVER. It only records an error, because the reply proves nothing: a node
// that replies OK may lose the cluster's election, and one that refuses may just have won it.
//
// Rule: CL-35.
func (c *Core) handleClusterFailoverReply(i *instance, v resp.Value) {
	if v.Kind != resp.Error {
		return
	}
	c.logRoleChangeError(i, "refused CLUSTER FAILOVER", v.Str)
	if f := &i.of.failover; i.replica != nil && i.replica.promoted && f.state == stateWaitPromotion {
		f.refusalText, f.refusedAt = c.printableError(i.link, v.Str), f.sentAt
	}
}
