package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/cluster"
)

// The decision for one shard depends on all nodes of its cluster. Re-evaluating every failed shard after every reply
// would cost the cube of the cluster's size, so large clusters batch that work into periodic sweeps.

// sweeper is the state of that batching.
//
// Rule: CL-44.
type sweeper struct {
	next    time.Duration // the earliest time of the next sweep
	pending bool          // something has changed since the last one
	pollAll bool          // the next sweep polls all nodes, because a master went down or came back
	down    int           // masters that were down at the last sweep

	replIDs replIDs // as of the last sweep; empty while all masters are up

	decider *cluster.Decider // shared by all shards; nil = to be computed
	reused  bool             // decider is from an earlier step

	// How many deciders were computed and CLUSTER NODES replies parsed whole, for tests of how cost grows.
	computed, fullReads int
}

// sweepPeriod is the least time between two sweeps: none below 10 shards, 100 ms from 200 on.
func (rc *redisCluster) sweepPeriod() time.Duration {
	return min(time.Duration(len(rc.shards)/10)*5*time.Millisecond, 100*time.Millisecond)
}

// sweepDue is when the pending sweep runs; farAway if there is none.
func (rc *redisCluster) sweepDue() time.Duration {
	if !rc.sweep.pending {
		return farAway
	}
	return rc.sweep.next
}

// hasMasterDown reports whether a master is down, so that all nodes are polled more often.
func (rc *redisCluster) hasMasterDown() bool { return rc.sweep.down > 0 }

// sweepFailedShards re-evaluates the shards whose master is down. It sweeps immediately if the last sweep is a sweep period
// old, and otherwise schedules the next one.
func (c *Core) sweepFailedShards(rc *redisCluster) {
	s := &rc.sweep
	if c.now.Mono < s.next {
		if !s.pending {
			s.pending = true
			c.touch(rc)
		}
		return
	}
	before := s.down
	s.next, s.pending, s.decider, s.down = c.now.Mono+rc.sweepPeriod(), false, nil, 0
	for _, m := range rc.shards {
		if m.sdown {
			s.down++
			c.touch(&m.node)
		}
	}
	s.replIDs = replIDs{}
	if s.down > 0 {
		s.replIDs = rc.collectReplIDs()
	}
	if s.pollAll || s.down != before {
		rc.eachNode(func(i *instance) {
			if s.pollAll && !i.sdown {
				c.requestInfoNow(i) // decisions wait for its report from after the change
			}
			c.touch(i) // its poll period depends on how many masters are down
		})
	}
	s.pollAll = false
}

// skimNodes handles a replica's CLUSTER NODES reply by its own line and its master's, if the view is fresh and both lines
// agree with it. It reports whether that was enough. When masters fail, all their replicas reply at the same time.
func (c *Core) skimNodes(rc *redisCluster, i *instance, me cluster.Node, text string) bool {
	n := rc.nodeAt(i.addr)
	isViewFresh := c.now.Mono-rc.viewAt < rc.sweepPeriod()
	isKnownReplica := n != nil && n.ID == me.ID && me.Of != ""
	if !isViewFresh || !isKnownReplica || !rc.view.Agrees(&me) {
		return false
	}
	of, err := cluster.ParseLineOf(text, me.Of)
	if err != nil || !rc.view.Agrees(&of) {
		return false
	}
	if rc.recordOwnReport(i, []cluster.Node{me, of}, c.now.Mono) {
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

// endStep marks the shared decider as possibly outdated, because the next input may change the facts. A small cluster
// discards it, since computing another is cheap.
func (rc *redisCluster) endStep() {
	rc.sweep.reused = true
	if rc.sweepPeriod() == 0 {
		rc.sweep.decider = nil
	}
}

// decider returns the decider that the shards share. It can be a sweep period old, which is enough to schedule an
// election; sendClusterFailover discards it before a node is promoted. Read-only queries run concurrently and store nothing.
func (c *Core) decider(rc *redisCluster) *cluster.Decider {
	s := &rc.sweep
	maxAge := rc.sweepPeriod()
	if !c.acting {
		maxAge *= 20 // longer than the second between routine sweeps, in clusters where that matters
	}
	isFromThisStep := c.acting && !s.reused
	if s.decider != nil && (isFromThisStep || c.now.Mono-s.decider.Now < maxAge) {
		return s.decider
	}
	d := cluster.NewDecider(c.outlook(rc))
	if c.acting {
		s.decider, s.reused = d, false
		s.computed++
	}
	return d
}

// shardDecisionIgnoringMaintenance is the decision for m, whose master is down, regardless of maintenance.
func (c *Core) shardDecisionIgnoringMaintenance(m *master) cluster.Decision {
	rc := m.shard.of
	index := func(d *cluster.Decider) (int, bool) {
		return slices.BinarySearchFunc(d.Shards, m.name, func(s cluster.Lookout, name string) int { return strings.Compare(s.Name, name) })
	}
	by := c.decider(rc)
	k, found := index(by)
	if !found { // it was added or renamed since
		by = cluster.NewDecider(c.outlook(rc))
		k, found = index(by)
	}
	invariant.That(found, "CL-30", "shard %s is missing from its cluster", m.name)
	d := by.Decide(k)
	if by != rc.sweep.decider || !rc.sweep.reused {
		return d // the decider has the current facts
	}
	// An outdated decision must not start an election.
	if d.Act != cluster.Wait && rc.sweep.pending {
		return d.Outdated()
	}
	// Waking earlier would find the same decider, and so the same decision.
	if d.Until > 0 {
		d.Until = max(d.Until, by.Now+rc.sweepPeriod())
	}
	return d
}
