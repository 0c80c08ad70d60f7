package sentinel

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// respondingCluster returns a cluster in which every node has just replied, and its first shard.
func respondingCluster(t *testing.T) (*Core, *redisCluster, *master) {
	c := clusterOf(t).c
	c.now.Mono += time.Minute
	rc := c.clusters[0]
	rc.eachNode(func(i *instance) {
		markResponding(c, i)
		node := rc.Members.Writable(i.addr)
		node.State.OK = true
		node.StateAt = c.now.Mono
	})
	return c, rc, c.byName["drx/0"]
}

func markResponding(c *Core, i *instance) {
	i.infoAt = c.now.Mono
	i.link.cmd.state = connUp
	i.link.pings.LastOK = c.now.Mono
	i.link.pings.LastReply = c.now.Mono
	i.link.pings.IsPending = false
	i.link.lacksPong = false
}

// A node that may be isolated may also still serve writes, which must delay a takeover.
//
// Rule: CL-31, CL-33.
func TestNodeMayBeIsolatedBeforeSDOWN(t *testing.T) {
	t.Run("no reply since a switch", func(t *testing.T) {
		c, rc, m := respondingCluster(t)
		require.False(t, c.outlook(rc).Shards[0].Silent)
		m.switched.at = c.now.Mono
		require.True(t, c.outlook(rc).Shards[0].Silent)
	})
	t.Run("overdue reply", func(t *testing.T) {
		c, rc, m := respondingCluster(t)
		m.link.pings.IsPending = true
		m.link.pings.PendingSince = c.now.Mono - time.Second
		require.True(t, c.outlook(rc).Shards[0].Silent)
	})
}

// Rule: CL-31.
func TestTakeoverAwaitsTheStateOfEveryReachableNode(t *testing.T) {
	for _, wasOK := range []bool{true, false} {
		c, rc, m := respondingCluster(t)
		m.sdown = true
		m.sdownSince = c.now.Mono - time.Millisecond
		require.True(t, c.outlook(rc).Shards[0].Answered)

		late := rc.Members.Writable(c.byName["drx/5461"].addr)
		late.State.OK = wasOK
		late.StateAt = m.sdownSince - time.Second
		require.False(t, c.outlook(rc).Shards[0].Answered, "last state was ok: %v", wasOK)
	}
}

// Rule: CL-20.
func TestOwnerMustReportItsSlotsItself(t *testing.T) {
	c, rc, m := respondingCluster(t)
	m.role = replication.Replica
	owner := m.replicas[0]
	c.handleClusterNodes(rc, &c.byName["drx/5461"].instance, resp.Str(nodesText(2, 4)))
	require.False(t, m.ownsShard(owner))
	c.handleClusterNodes(rc, &owner.instance, resp.Str(nodesText(4, 4)))
	require.True(t, m.ownsShard(owner))
}

// Rule: CL-32.
func TestShardWithANewOwnerIsNotLost(t *testing.T) {
	c, rc, m := respondingCluster(t)
	m.sdown = true
	m.odown = true
	require.True(t, c.outlook(rc).Shards[0].Lost)

	m.role = replication.Replica
	owner := m.replicas[0]
	owner.role = replication.Master
	owner.info.Role = replication.Master
	c.handleClusterNodes(rc, &owner.instance, resp.Str(nodesText(4, 4)))
	require.False(t, c.outlook(rc).Shards[0].Lost)
}

// A master that was reset could take the slots from their owner if its epoch were raised.
//
// Rule: CL-35.
func TestEpochOfMasterWithoutSlotsIsNotRaised(t *testing.T) {
	c, rc, m := respondingCluster(t)
	reset := c.byName["drx/5461"].replicas[0]
	reset.role = replication.Master
	for range 6 { // the nodes take turns
		c.now.Mono += time.Second
		c.bumpUnprovenOwner(m, m.replicas[0], 1)
	}
	require.Equal(t, never, rc.Members.At(reset.addr).BumpedAt)
}

// Rule: CL-36.
func TestReconnectedNodeMustReportItsMasterAgain(t *testing.T) {
	c, rc, m := respondingCluster(t)
	m.sdown = true
	m.sdownSince = c.now.Mono - time.Second
	rc.ViewRequestedAt = c.now.Mono
	r := m.replicas[0]
	rc.Members.Writable(r.addr).NodesReportedAt = c.now.Mono - 2*time.Millisecond
	require.True(t, c.hasFreshInfo(m, r))

	r.link.cmd.dialedAt = c.now.Mono - time.Millisecond
	require.False(t, c.hasFreshInfo(m, r))
	c.pollClusterNode(&r.instance)
	require.Equal(t, c.now.Mono, rc.Members.At(r.addr).NodesRequestedAt)
}

// Rule: CL-52.
func TestBriefChangeRestartsTheWaitForFailback(t *testing.T) {
	for name, change := range map[string]func(*Core, *master){
		"epoch": func(_ *Core, m *master) {
			rc := m.shard.of
			rc.eachNode(func(i *instance) { rc.Members.Writable(i.addr).State.CurrentEpoch++ })
		},
		"switch": func(c *Core, m *master) { m.switched.at = c.now.Mono },
		"role": func(c *Core, m *master) {
			m.replicas[0].info.Role = replication.Master
			c.applyInfo(&m.replicas[0].instance)
		},
		"restart": func(c *Core, m *master) {
			m.runID = peerID(0)
			m.info = replication.Info{Role: replication.Master, RunID: peerID(1)}
			c.applyInfo(&m.instance)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, rc, m := respondingCluster(t)
			c.runUpkeep(rc)
			c.now.Mono += time.Second
			c.runUpkeep(rc)
			require.Equal(t, c.now.Mono-time.Second, rc.stability.Since)
			change(c, m)
			c.runUpkeep(rc)
			require.Equal(t, c.now.Mono, rc.stability.Since)
		})
	}
}

// The removed replica may have been the one that published this Sentinel's hellos.
//
// Rule: CL-8.
func TestRemovingANodeReschedulesTheOtherReplicas(t *testing.T) {
	c := clusterOf(t).c
	m := c.byName["drx/0"]
	gone := m.addr
	gone.Port++
	c.newReplica(m, gone)
	kept := &m.replicas[0].instance
	require.False(t, slices.Contains(c.work, node(kept)))
	c.reconcileShardNodes(m, &m.shard.of.View.Shards[0])
	require.Len(t, m.replicas, 1)
	require.True(t, slices.Contains(c.work, node(kept)))
}

// Rule: CL-20.
func TestFollowingAnOlderOwnerDoesNotHideTheCurrentOne(t *testing.T) {
	c, rc, older := respondingCluster(t)
	m := c.byName["drx/5461"]
	m.shard.RecordSwitch(m.addr, older.addr, c.now.Mono)
	require.Less(t, m.shard.EpochAtSwitch, rc.View.ShardOf(m.shard.Owner).Epoch)
}

// The cluster replaces a crashed master, and the new one is isolated before this Sentinel polls it.
//
// Rule: CL-33.
func TestIsolatedOwnerMayServe(t *testing.T) {
	c, rc, m := respondingCluster(t)
	m.sdown = true
	m.link.cmd.state = connClosed
	m.link.refusals.LastAt = c.now.Mono
	m.link.pings.LastReply -= time.Minute
	m.replicas[0].sdown = true
	require.Equal(t, cluster.Dead, c.outlook(rc).Shards[0].Master)

	c.handleClusterNodes(rc, nil, resp.Str(nodesText(2, 4)))
	shard := c.outlook(rc).Shards[0]
	require.Equal(t, cluster.Silent, shard.Master)
	require.Equal(t, m.replicas[0].link.pings.LastReply, shard.HeardAt)
}
