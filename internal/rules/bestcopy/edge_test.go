package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// r2 is certainly better than the only current replica. The key count of r3 must not hide that.
//
// Rule: D-6.
func TestEstimateDoesNotHideCertainlyBetterCopy(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"a third server has more keys", "promote best r2", func(g *testGroup) {
			g.holds(800, 80, r1)
			g.masterFails()
			g.startsAsReplica(r2, Master, snapshot(900, 90))
			g.startsAsReplica(r3, Master, aof(5000, 91))
		}},
	})
}

// A loading master responds and is not down, so a failover from a preStop hook must not erase it.
//
// Rule: D-13.
func TestManualFailoverSparesLoadingMaster(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"the only replica is empty", "wait", func(g *testGroup) {
			g.request.Manual = true
			g.only(r1)
			g.startsAsReplica(r1, Master, noFile)
			g.start(Master, noFile).Loading = true
		}},
	})
}

// The group had keys, the restart was never accepted, and r2 may still have them.
//
// Rule: D-8.
func TestCopyOfEmptyRestartIsNotPromotedWhileServerIsMissing(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"the master fails again", "wait 5m0s for r1", func(g *testGroup) {
			g.only(r2)
			g.stops(r2)
			g.startsAsMaster(Master, noFile)
			g.syncs(r1, g.info(Master))
			g.masterFails()
		}},
	})
}

// A master takes a new replication ID for its first replica, which a Sentinel can miss.
//
// Rule: D-4, D-9.
func TestFirstReplicaUnderUnseenID(t *testing.T) {
	// The last INFO showed an empty master. r1 then synchronized and received a key.
	newlyFormed := func(g *testGroup, hadBacklog bool) {
		g.only(r1)
		g.History.Keys = 0
		g.holds(0, 0, Master)
		g.info(Master).NoBacklog = !hadBacklog
		g.stops(Master)
		*g.Servers[r1].Record = replication.NewRecord(g.Now)
		g.info(r1).ReplID = "unseen"
		g.holds(50, 1, r1)
	}
	runDecisions(t, []decisionCase{
		{"the master restarts as a replica", "promote best r1", func(g *testGroup) {
			newlyFormed(g, false)
			g.startsAsReplica(Master, None, noFile)
		}},
		{"the master restarts as a master", "promote best r1", func(g *testGroup) {
			newlyFormed(g, false)
			g.startsAsMaster(Master, noFile)
		}},
		{"the master is missing", "wait 3m0s for r1", func(g *testGroup) {
			newlyFormed(g, false)
			g.markDown()
		}},
		{"a master with a backlog keeps its ID", "promote best m", func(g *testGroup) {
			newlyFormed(g, true)
			g.startsAsReplica(Master, None, noFile)
		}},
		{"the replica follows another group's master", "promote best m", func(g *testGroup) {
			newlyFormed(g, false)
			g.joinsOtherGroup(r1)
			g.startsAsReplica(Master, None, noFile)
		}},
	})
}

// A Sentinel starts 15 s after the master has restarted empty, and the master replies first.
//
// Rule: D-9.
func TestNewSentinelWaitsForTheFirstReplyOfAReplica(t *testing.T) {
	g := newGroup()
	g.only(r1)
	g.startsAsMaster(Master, noFile)
	g.acceptsWrites(500, 5)
	g.after(15 * time.Second)
	g.RestartSeen = g.Now
	detached := g.info(r1)
	detached.MasterHost, detached.MasterPort = "127.0.0.1", 0
	g.Servers[r1].Follows = None

	g.Servers[r1].Info, g.Servers[r1].Presence = &replication.Info{}, Unreported
	d := g.decide(t)
	require.False(t, d.Accept)
	require.True(t, d.Comparing)

	g.Servers[r1].Presence = Stopped
	require.True(t, g.decide(t).Accept, "a replica that is not running is not awaited")

	g.Servers[r1].Info, g.Servers[r1].Presence = detached, Present
	require.True(t, g.decide(t).Unfit)
}

// A master that was promoted from a snapshot has no backlog, so its writes do not advance its offset.
// The snapshot of its first replica has those writes at the same offset, under a later replication ID.
//
// Rule: D-7.
func TestLaterReplicationIDWinsAtEqualOffsets(t *testing.T) {
	restartAll := func(g *testGroup, withLaterID ...int) {
		g.only(r2)
		g.History.Branches = []Branch{{ID: "a"}, {"b", "a", 1000}}
		for k := range g.Servers {
			g.info(k).ReplID = "b"
		}
		g.holds(1200, 100, Master, r1, r2)
		g.masterFails()
		for k := range g.Servers {
			g.startsAsReplica(k, None, snapshot(1000, 100))
		}
		for _, k := range withLaterID {
			g.info(k).ReplID = "b"
		}
	}
	runDecisions(t, []decisionCase{
		{"only a replica has the later ID", "promote best r2", func(g *testGroup) { restartAll(g, r2) }},
		{"the master has it too", "promote best m", func(g *testGroup) { restartAll(g, Master, r2) }},
		{"a replica that shares its stream needs no ID from the history", "promote best r1", func(g *testGroup) {
			restartAll(g)
			g.info(r1).ReplID, g.info(r1).Priority = "c", 10
			g.info(r2).ReplID, g.info(r2).ReplID2, g.info(r2).SecondOffset = "c", "b", 1001
		}},
		{"no server has it", "promote best m", func(g *testGroup) { restartAll(g) }},
	})
}
