package sentinel

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// A node of a Redis Cluster that somebody monitors as if it were a master of
// its own is followed, not failed over: the cluster promotes replicas itself,
// and answers SLAVEOF with an error. Nothing is ever sent to a node that would
// change it; once the cluster has switched, an election settles on the node that
// it has promoted.
//
// Rule: E-82, E-83.

// isNode reports whether i says that it is a node of a Redis Cluster.
func (i *instance) isNode() bool { return i.info.Cluster || i.of.shard != nil }

// ofCluster reports whether m is a node, as far as is known: while it has not
// said so itself, whether its replicas are. One node among them proves nothing:
// an address can be given to somebody else's.
//
// Rule: E-82.
func (m *master) ofCluster() bool {
	if m.shard != nil {
		return true
	}
	// What it says of itself goes before what its replicas say.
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

// nodePeriod is how often a node is asked for INFO at least: what the cluster
// does is seen by nothing else.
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

// tellNode logs, once, that an instance is a node, and what that means here.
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

// orderedNode takes the answer to that. It proves nothing: a node that says OK may not be
// elected, and one that refuses may just have been.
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
