package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/hello"
)

// With half of the masters unresponsive, the work that is proportional to the cluster's size is done a bounded number
// of times a second, and the rest grows no faster than the cluster.
//
// Rule: CL-44.
func TestOutageCostIsLinear(t *testing.T) {
	tier.Slow(t)
	const seconds = 10
	visits := map[int]uint64{}
	for _, shards := range []int{200, maxShards} {
		s := newSwarm(t, shards)
		s.run(3 * time.Second)
		rc := s.c.clusters[0]
		before, visited := rc.sweepState, s.c.visits
		s.silent = true
		s.run(seconds * time.Second)
		require.Equal(t, shards/2, rc.mastersDown)
		require.Contains(t, s.c.shardDecision(rc.shards[0]).Because, "still sees a majority")
		require.Less(t, rc.sweep.Computed-before.sweep.Computed, 20*seconds, "outlooks at %d shards", shards)
		require.Less(t, rc.fullReads-before.fullReads, 10*seconds, "whole CLUSTER NODES replies at %d shards", shards)
		visits[shards] = s.c.visits - visited
	}
	require.Less(t, visits[maxShards], 3*visits[200])
}

// A replica that is moved to another shard and promoted there between two polls must not make the shards swap names.
//
// Rule: CL-4, CL-9.
func TestMovedReplicaIsPromotedInItsNewShard(t *testing.T) {
	r := clusterOf(t)
	first, third := r.c.byName["drx/0"], r.c.byName["drx/10922"]
	require.Nil(t, r.c.masterOfHello(&hello.Message{Master: "drx/0", MasterIP: "10.0.0.6", MasterPort: 6379}), "a peer has seen it first")

	text := strings.Replace(nodesText(2), "master - 0 0 1 connected 0-5460", "master,fail - 0 0 1 connected", 1)
	text = strings.Replace(text, "slave "+nodeID(3)+" 0 0 3 connected", "master - 0 0 7 connected 0-5460", 1)
	// Its former shard has failed over too, so the owner identifies neither shard.
	r.hears(text + nodeID(7) + " 10.0.0.7:6379@16379 master - 0 0 8 connected 10922-16383\n")
	require.Len(t, r.c.clusters[0].shards, 3)
	require.Equal(t, []string{nodeID(6), nodeID(7)}, []string{first.shard.Owner, third.shard.Owner})
	require.Equal(t, first, r.c.masterOfHello(&hello.Message{Master: "drx/0", MasterIP: "10.0.0.6", MasterPort: 6379}))
}

// A replica that has missed the end of a migration would claim the slot back.
//
// Rule: CL-41.
func TestReplicaWithOutdatedSlotsIsUnsafe(t *testing.T) {
	r := clusterOf(t)
	rc, m := r.c.clusters[0], r.c.byName["drx/0"]
	migrated := func(self int) string {
		text := strings.Replace(nodesText(self), " 0-5460", " 0-5459", 1)
		return strings.Replace(text, "0 0 2 connected 5461-", "0 0 9 connected 5460-", 1)
	}
	r.hears(migrated(2))
	m.sdown, m.sdownSince = true, r.c.now.Mono-time.Second
	r.c.handleClusterNodes(rc, &m.replicas[0].instance, resp.Str(nodesText(4)))
	require.Contains(t, r.c.promotionRisks(rc, []*master{m})[m].String(), "lists other slots")
	r.c.handleClusterNodes(rc, &m.replicas[0].instance, resp.Str(migrated(4)))
	require.Empty(t, r.c.promotionRisks(rc, []*master{m}))
}

// A former owner that starts together with this Sentinel reports its old table, in which the master is its replica.
//
// Rule: CL-20.
func TestFormerOwnerIsNotFollowedAfterStart(t *testing.T) {
	r := clusterOf(t)
	rc, m := r.c.clusters[0], r.c.byName["drx/0"]
	former := m.replicas[0]
	r.c.now.Mono += 2 * ownReportLasts
	former.infoAt = r.c.now.Mono
	r.c.handleClusterNodes(rc, &former.instance, resp.Str(nodesText(4, 4)))
	require.False(t, m.ownsShard(former))
	m.role = replication.Replica
	require.True(t, m.ownsShard(former), "the master has confirmed it")
}

// ownReportLasts is how long a node's report of itself outweighs those of other nodes (CL-12).
const ownReportLasts = 15 * time.Second

// The selection waits for a replica that has more data and has only to report which master it follows.
//
// Rule: CL-36.
func TestSelectionWaitsForNodeWithMoreData(t *testing.T) {
	r := clusterOf(t)
	rc, m := r.c.clusters[0], r.c.byName["drx/0"]
	r.hears(nodesText(1) + nodeID(7) + " 10.0.0.7:6379@16379 slave " + nodeID(1) + " 0 0 1 connected\n")
	r.c.now.Mono += 2 * time.Second
	now := r.c.now.Mono
	for k, x := range m.replicas {
		x.infoAt, x.link.pings.LastOK, x.link.cmd.state, x.role = now, now, connUp, replication.Replica
		x.info.Offset = int64(10 + k)
	}
	rc.Members.Writable(m.replicas[0].addr).NodesReportedAt = now
	m.sdown, m.sdownSince = true, now-time.Second
	m.failover = failover{state: stateSelectSlave, stateSince: now - time.Second, electedAt: now - time.Second}
	require.Equal(t, m.replicas[0], r.c.decision(m).replica())
	require.NotPanics(t, func() { r.c.selectServer(m) })
	require.Equal(t, stateSelectSlave, m.failover.state)
}

// A master that raises its epoch before it has heard of a takeover only draws level with it.
//
// Rule: CL-37.
func TestEpochIsRaisedOnlyAfterTakeoverIsKnown(t *testing.T) {
	r := clusterOf(t)
	rc := r.c.clusters[0]
	r.hears(nodesText(4, 4))
	rc.bumps.Add(r.c.byName["drx/0"].replicas[0].addr)
	next := r.c.byName["drx/5461"]
	next.link.cmd.state = connUp
	rc.Members.Writable(next.addr).State.CurrentEpoch = 3
	require.NotPanics(t, func() { r.c.bumpNextEpoch(rc) })
	waiting, _ := rc.bumps.Next()
	require.Equal(t, next.addr, waiting, "it is still waiting for its turn")
}

// The target of one migration starts to import a second slot, and fails together with its source.
//
// Rule: CL-42.
func TestKnownMigrationDoesNotHideAnother(t *testing.T) {
	c, rc, target := respondingCluster(t)
	source := c.byName["drx/10922"]
	down := []*master{target, source}
	c.noteOpenSlots(rc, &target.instance, []cluster.Migration{{Slot: 5461, Importing: true, Peer: nodeID(2)}})
	require.NotContains(t, fmt.Sprint(c.promotionRisks(rc, down)[source]), "imported keys")

	c.now.Mono += time.Second
	c.handleImportCount(rc, &target.replicas[0].instance, resp.Str("cmdstat_restore-asking:calls=2,"))
	require.Contains(t, c.promotionRisks(rc, down)[source].String(), "imported keys")
}

// Two replicas exchange shards and are promoted while this Sentinel is down.
//
// Rule: CL-4.
func TestShardsKeepTheirNamesAfterRestart(t *testing.T) {
	r := clusterOf(t)
	for _, m := range r.c.clusters[0].shards {
		m.shard.Owner, m.shard.Slots = "", nil // the file has neither
	}
	r.hears(strings.NewReplacer(
		"master - 0 0 1 connected 0-5460", "master,fail - 0 0 1 connected",
		"master - 0 0 3 connected 10922-16383", "master,fail - 0 0 3 connected",
		"slave "+nodeID(3)+" 0 0 3 connected", "master - 0 0 7 connected 0-5460",
		"slave "+nodeID(1)+" 0 0 1 connected", "master - 0 0 8 connected 10922-16383",
	).Replace(nodesText(2)))
	require.Equal(t, nodeID(6), r.c.byName["drx/0"].shard.Owner)
	require.Equal(t, nodeID(4), r.c.byName["drx/10922"].shard.Owner)
}
