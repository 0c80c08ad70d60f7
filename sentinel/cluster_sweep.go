package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/cluster"
)

// sweepState is the state of the sweeps, in which the failed shards of a cluster are re-evaluated in a batch. Each
// decision depends on all nodes, so re-evaluating after every reply would cost the cube of the cluster's size.
//
// Rule: CL-44.
type sweepState struct {
	sweep       cluster.Sweeper
	pollAll     bool                     // the next sweep polls all nodes, because a master went down or came back
	mastersDown int                      // as of the last sweep
	replIDs     cluster.ReplIDs[*master] // as of the last sweep; empty while all masters are up
	fullReads   int                      // how many CLUSTER NODES replies were parsed whole, for tests of how cost grows
}

// sweepPeriod is the least time between two sweeps: 5 ms for every ten shards, up to 100 ms, and none below ten shards.
func (rc *redisCluster) sweepPeriod() time.Duration { return cluster.SweepPeriod(len(rc.shards)) }

// hasMasterDown reports whether a master was SDOWN at the last sweep. All nodes are then polled more often.
func (rc *redisCluster) hasMasterDown() bool { return rc.mastersDown > 0 }

// sweepFailedShards re-evaluates the shards whose master is down. It sweeps immediately if the last sweep is a sweep period
// old, and otherwise schedules the next one. It also indexes the replication IDs, which expose a replica that has another
// shard's data.
func (c *Core) sweepFailedShards(rc *redisCluster) {
	if !rc.sweep.TryBegin(c.now.Mono, rc.sweepPeriod()) {
		if rc.sweep.Postpone() {
			c.touch(rc)
		}
		return
	}
	before := rc.mastersDown
	rc.mastersDown = 0
	for _, m := range rc.shards {
		if m.sdown {
			rc.mastersDown++
			c.touch(&m.node)
		}
	}
	rc.replIDs = cluster.ReplIDs[*master]{}
	if rc.hasMasterDown() {
		rc.replIDs = cluster.NewReplIDs[*master](len(rc.shards))
		rc.eachNode(func(i *instance) { rc.replIDs.Add(i.of, &i.info) })
	}
	if rc.pollAll || rc.mastersDown != before {
		rc.eachNode(func(i *instance) {
			if rc.pollAll && !i.sdown {
				c.requestInfoNow(i) // decisions wait for its report from after the change
			}
			c.touch(i) // its poll period depends on how many masters are down
		})
	}
	rc.pollAll = false
}

// skimNodes handles a replica's CLUSTER NODES reply by its own line and its master's, if the view is fresh and both lines
// agree with it. It reports whether that was enough. When masters fail, all their replicas reply at the same time. Parsing
// each reply whole would be too costly in a large cluster.
func (c *Core) skimNodes(rc *redisCluster, i *instance, me cluster.Node, text string) bool {
	lines := rc.Skim(i.addr, me, text, c.now.Mono-rc.sweepPeriod())
	if lines == nil {
		return false
	}
	if rc.recordOwnReport(i, lines, c.now.Mono) {
		c.sweepFailedShards(rc)
	}
	c.touch(&i.of.node)
	return true
}

// sweepClusterOf calls sweepFailedShards if m is a shard: something has changed that other shards may wait for.
func (c *Core) sweepClusterOf(m *master) {
	if m.shard != nil {
		c.sweepFailedShards(m.shard.of)
	}
}

// decider returns the snapshot of the cluster from which all its shards decide whether to fail over. While the core acts, it
// can be a sweep period old, which is enough to schedule an election; sendClusterFailover discards it before a node is
// promoted. Read-only queries accept one that is 20 periods old. They run concurrently, so they store nothing.
func (c *Core) decider(rc *redisCluster) *cluster.Decider {
	if d := rc.sweep.Shared(c.now.Mono, rc.sweepPeriod(), c.acting); d != nil {
		return d
	}
	d := cluster.NewDecider(c.outlook(rc))
	if c.acting {
		rc.sweep.Share(d)
	}
	return d
}

// shardDecisionIgnoringMaintenance decides whether to wait, force an election or take over for m, whose master is down.
// Maintenance would always yield a wait, and hide from callers whether the promotion is on hold because it could lose data.
func (c *Core) shardDecisionIgnoringMaintenance(m *master) cluster.Decision {
	rc := m.shard.of
	by := c.decider(rc)
	k, found := by.IndexOf(m.name)
	if !found { // it was added or renamed since
		by = cluster.NewDecider(c.outlook(rc))
		k, found = by.IndexOf(m.name)
	}
	invariant.That(found, "CL-30", "shard %s is missing from its cluster", m.name)
	return rc.sweep.Decide(by, k, rc.sweepPeriod())
}
