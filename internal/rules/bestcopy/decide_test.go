package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: D-1, D-6.
func TestCurrentReplicaIsPromoted(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"healthy master", "keep", func(*testGroup) {}},
		{"master is not SDOWN yet", "keep", func(g *testGroup) { g.stops(Master) }},
		{"crash", "promote current r1", func(g *testGroup) { g.masterFails() }},
		{"no replica", "wait", func(g *testGroup) {
			g.only(Master)
			g.masterFails()
		}},
		{"highest offset", "promote current r3", func(g *testGroup) {
			g.holds(900, 100, r1, r2)
			g.masterFails()
		}},
		{"priority before offset", "promote current r2", func(g *testGroup) {
			g.holds(900, 90, r2)
			g.info(r2).Priority = 1
			g.masterFails()
		}},
		{"missing replicas are not awaited", "promote current r3", func(g *testGroup) {
			g.stops(r1, r2)
			g.masterFails()
		}},
		{"no INFO on this connection", "promote current r2", func(g *testGroup) {
			g.masterFails()
			g.Servers[r1].Presence = Unreported
		}},
		{"priority does not help an empty replica", "promote current r2", func(g *testGroup) {
			g.info(r1).Priority = 1
			g.masterFails()
			g.startsAsReplica(r1, Master, noFile)
		}},
		{"Sentinel has not reached the master", "promote current r1", func(g *testGroup) {
			g.masterFails()
			g.sentinelRestarts()
		}},
		{"discarded data", "promote current r2", func(g *testGroup) {
			g.info(r1).Priority = 1
			g.masterFails()
			g.info(r1).Keys, g.info(r1).Offset = 0, 1
		}},
	})
}

// Rule: D-6.
func TestReplicaWithoutLinkTimerNeedsEvidence(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"role changed in the same process", "promote current r1", func(g *testGroup) {
			g.only(r1)
			g.masterFails()
			g.promoted(r1)
		}},
		{"restarted from a complete snapshot", "promote current r1", func(g *testGroup) {
			g.only(r1)
			g.masterFails()
			g.startsAsReplica(r1, Master, snapshot(1000, 100))
		}},
		{"the master ran on after its offset was last read", "wait 3m0s for r1", func(g *testGroup) {
			g.only(r1)
			g.masterFails()
			g.Progress.At -= 5 * time.Second
			g.startsAsReplica(r1, Master, snapshot(1000, 100))
		}},
		{"a server that has restarted since showed a higher offset", "wait 3m0s for r1", func(g *testGroup) {
			g.only(r1)
			g.masterFails()
			g.Progress.Offset++
			g.startsAsReplica(r1, Master, snapshot(1000, 100))
		}},
		{"linked to a server that started as a master", "wait 3m0s for r2", func(g *testGroup) {
			g.only(r2)
			g.masterFails()
			g.startsAsMaster(r2, snapshot(800, 80))
			g.startsAsReplica(r1, r2, snapshot(800, 80))
			g.syncs(r1, g.info(r2))
			g.info(r1).ReplID2, g.info(r1).SecondOffset = "a", 801
		}},
		{"still a master after a failover that a peer announced", "wait 3m0s for r1", func(g *testGroup) {
			g.only(r1)
			g.masterFails()
			g.promoted(r1)
			g.History.Switch()
		}},
		{"restarted from a complete append-only file", "promote current r1", func(g *testGroup) {
			g.only(r1)
			g.usesAOF()
			g.masterFails()
			g.startsAsReplica(r1, Master, aof(5000, 100))
		}},
		{"restarted from a shorter append-only file", "wait 3m0s for r1", func(g *testGroup) {
			g.only(r1)
			g.usesAOF()
			g.masterFails()
			g.startsAsReplica(r1, Master, aof(4999, 100))
		}},
	})
}

// Rule: D-6.
func TestBetterCopyAgainstACurrentReplica(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"certainly better than every current replica", "promote best r2", func(g *testGroup) {
			g.only(r2)
			g.holds(800, 80, r1)
			g.masterFails()
			g.startsAsReplica(r2, Master, snapshot(900, 90))
		}},
		{"certainly better, but a current replica has priority", "promote current r1", func(g *testGroup) {
			g.only(r2)
			g.holds(800, 80, r1)
			g.info(r1).Priority = 1
			g.masterFails()
			g.startsAsReplica(r2, Master, snapshot(900, 90))
		}},
		{"only estimated to be better", "promote current r1", func(g *testGroup) {
			g.only(r2)
			g.masterFails()
			g.startsAsReplica(r2, Master, aof(5000, 500))
		}},
	})
}

// allReturn fails the master, and restarts the replicas from the given files.
func (g *testGroup) allReturn(files ...file) {
	g.only(len(files))
	g.masterFails()
	for k, f := range files {
		g.startsAsReplica(k+1, Master, f)
	}
}

// Rule: D-7, D-11.
func TestBestCopyIsSelected(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"offset before keys", "wait 3m0s for r2", func(g *testGroup) { g.allReturn(snapshot(800, 500), snapshot(900, 10)) }},
		{"keys without offsets", "wait 3m0s for r2", func(g *testGroup) { g.allReturn(aof(9000, 80), aof(4000, 90)) }},
		{"an estimate cannot select a copy that is certainly worse", "wait 3m0s for r2", func(g *testGroup) {
			g.allReturn(snapshot(900, 10), aof(4000, 50), snapshot(800, 90))
		}},
		{"offset before priority", "wait 3m0s for r2", func(g *testGroup) {
			g.info(r1).Priority = 1
			g.allReturn(snapshot(800, 80), snapshot(900, 90))
		}},
		{"tie: ranking", "wait 3m0s for r2", func(g *testGroup) {
			g.info(r2).Priority = 1
			g.allReturn(snapshot(900, 90), snapshot(900, 90))
		}},
		{"tie: a master already", "promote best r2", func(g *testGroup) {
			g.allReturn(snapshot(900, 90), noFile)
			g.startsAsMaster(r2, snapshot(900, 90))
			g.startsAsReplica(Master, r2, snapshot(900, 90))
		}},
		{"tie: the configured master", "promote best m", func(g *testGroup) {
			g.allReturn(snapshot(900, 90))
			g.startsAsReplica(Master, r1, snapshot(900, 90))
		}},
		{"the master needs the same evidence", "promote best r1", func(g *testGroup) {
			g.allReturn(snapshot(900, 90))
			g.startsAsReplica(Master, r1, snapshot(800, 95))
		}},
		{"the master's append-only file has more deletions", "promote best m", func(g *testGroup) {
			g.allReturn(aof(5000, 1000))
			g.startsAsReplica(Master, r1, aof(9000, 0))
		}},
		{"the master's append-only file has lost its tail", "promote best r1", func(g *testGroup) {
			g.allReturn(aof(4500, 90))
			g.startsAsReplica(Master, r1, aof(4000, 80))
		}},
		{"demoted master in a cycle", "promote best m", func(g *testGroup) {
			g.follows(Master, r1)
			g.markDown()
		}},
		{"demoted master receives a snapshot", "promote current r1", func(g *testGroup) {
			g.follows(Master, Outside)
			g.info(Master).Syncing = true
			g.holds(900, 90, r1, r2, r3)
			g.markDown()
		}},
		{"priority 0 is never promoted", "wait", func(g *testGroup) {
			g.info(r1).Priority = 0
			g.allReturn(snapshot(900, 90))
		}},
		{"a foreign copy is never promoted", "wait", func(g *testGroup) {
			g.only(r1)
			g.joinsOtherGroup(r1)
			g.masterFails()
		}},
		{"synchronous mode selects no best copy", "wait", func(g *testGroup) {
			g.Mode = Synchronous
			g.allReturn(snapshot(900, 90))
			g.Servers[r1].Candidate.Barred = bar("it is not a member")
		}},
	})
}

// Rule: D-8.
func TestBoundedWait(t *testing.T) {
	old := snapshot(900, 90)
	runDecisions(t, []decisionCase{
		{"just before the deadline", "wait 1ms for r1", func(g *testGroup) {
			g.allReturn(old)
			g.after(testWait - time.Millisecond)
		}},
		{"at the deadline", "promote best r1", func(g *testGroup) {
			g.allReturn(old)
			g.after(testWait)
		}},
		{"no wait is configured", "promote best r1", func(g *testGroup) {
			g.Wait = 0
			g.allReturn(old)
		}},
		{"forever", "wait", func(g *testGroup) {
			g.Wait = Forever
			g.allReturn(old)
			g.after(1000 * time.Hour)
		}},
		{"from the first server that returns", "wait 2m0s for r2", func(g *testGroup) {
			g.stops(r1, r2, r3)
			g.masterFails()
			g.after(time.Hour)
			g.startsAsReplica(r1, Master, snapshot(800, 80))
			g.after(time.Minute)
			g.startsAsReplica(r2, Master, old)
		}},
		{"from a later SDOWN", "wait 3m0s for r1", func(g *testGroup) {
			g.allReturn(old)
			g.after(time.Minute)
			g.markDown()
		}},
	})
}

// Rule: D-8.
func TestServersThatAreAwaited(t *testing.T) {
	old := snapshot(900, 90)
	runDecisions(t, []decisionCase{
		{"a stopped master without persistence", "promote best r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(old)
		}},
		{"an unreachable master without persistence", "wait 3m0s for r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(old)
			g.Servers[Master].Presence = Unreachable
		}},
		{"a loading replica", "wait 3m0s for r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(old, noFile)
			g.info(r2).Loading = true
		}},
		{"a better copy that is not promotable", "wait 3m0s for r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.info(r2).Priority = 0
			g.allReturn(old, snapshot(950, 95))
		}},
		{"a replica that failed long before the master", "promote best r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.only(r2)
			g.stops(r2)
			g.after(testWait + time.Second)
			g.masterFails()
			g.startsAsReplica(r1, Master, old)
		}},
		{"the master has kept its append-only file", "promote best m", func(g *testGroup) {
			g.usesAOF()
			g.stops(r1, r2, r3)
			g.startsAsReplica(Master, r1, aof(5000, 100))
		}},
		{"the master has only a snapshot", "wait 3m0s for m", func(g *testGroup) {
			g.stops(r1, r2, r3)
			g.startsAsReplica(Master, r1, old)
		}},
		{"a restarted master accepts writes", "wait 10s for r1", func(g *testGroup) {
			g.Wait = Forever
			g.stops(r2, r3)
			g.startsAsReplica(r1, Master, old)
			g.startsAsMaster(Master, noFile)
		}},
	})
}

// Rule: D-8.
func TestEmptyServers(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"the master may have the data", "wait 5m0s for r1", func(g *testGroup) { g.allReturn(noFile, noFile) }},
		{"it does not return", "promote best r1", func(g *testGroup) {
			g.allReturn(noFile, noFile)
			g.after(testEmptyWait)
		}},
		{"it is still loading", "wait", func(g *testGroup) {
			g.allReturn(noFile)
			g.after(time.Hour)
			g.start(Master, noFile).Loading = true
		}},
		{"it replies with an error", "wait", func(g *testGroup) {
			g.allReturn(noFile)
			g.after(time.Hour)
			g.ErrorReplyAt = g.Now
		}},
		{"it has stopped replying with an error", "wait 4m0s for r1", func(g *testGroup) {
			g.allReturn(noFile)
			g.after(time.Hour)
			g.ErrorReplyAt = g.Now - time.Minute
		}},
		{"the history is unknown", "wait 5m0s for r1", func(g *testGroup) {
			g.allReturn(noFile)
			g.History = &History{}
			g.sentinelRestarts()
		}},
		{"only a retired replica is missing", "promote best m", func(g *testGroup) {
			g.only(r1)
			g.stops(r1)
			g.after(time.Hour)
			g.startsAsReplica(Master, None, noFile)
		}},
		{"the group had no keys", "promote best r1", func(g *testGroup) {
			g.History.Keys = 0
			g.allReturn(noFile)
			g.after(testWait)
		}},
		{"every server is empty", "promote best m", func(g *testGroup) {
			g.allReturn(noFile)
			g.startsAsReplica(Master, r1, noFile)
		}},
		{"no persistence, before the deadline", "wait 3m0s for r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(noFile)
		}},
		{"no persistence, at the deadline", "promote best r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(noFile)
			g.after(testWait)
		}},
		{"one missing server has persistence", "wait 5m0s for r1", func(g *testGroup) {
			g.History.SetVolatile("m", true)
			g.allReturn(noFile, noFile)
			g.stops(r2)
		}},
		{"a server with priority 0 has the data", "wait 5m0s for r1", func(g *testGroup) {
			g.History.Volatile = []string{"m", "r1", "r2"}
			g.only(r2)
			g.info(r2).Priority = 0
			g.masterFails()
			g.startsAsReplica(r1, Master, noFile)
		}},
	})
}

// Rule: D-8, D-13.
func TestLinksThatAreTooOld(t *testing.T) {
	for request, want := range map[Request]string{
		{}:                          "wait",
		{Manual: true}:              "wait",
		{Manual: true, Force: true}: "promote best r1",
	} {
		g := newGroup()
		g.dropLinksTo(Master)
		g.after(testMaxLinkDown + time.Second)
		g.masterFails()
		g.after(time.Hour)
		g.request = request
		require.Equal(t, want, g.summary(g.decide(t)), "%+v", request)
	}
}

// Rule: D-8.
func TestWaitAndRiskAreExplained(t *testing.T) {
	g := newGroup()
	g.allReturn(snapshot(900, 90), noFile)
	g.stops(r2)
	require.Equal(t, "master m or r2 may have a better copy than r1", g.decide(t).Reason.String())

	g.after(testWait)
	risk := g.decide(t).Risk.String()
	require.Contains(t, risk, "master m or r2 may have a better copy")
	require.Contains(t, risk, "lacks at least 100 bytes")
	require.Contains(t, risk, "90 keys where the master had 100")
}

// Rule: D-12.
func TestAdoption(t *testing.T) {
	handOver := func(g *testGroup) {
		g.promoted(r2)
		g.follows(Master, r2)
	}
	runDecisions(t, []decisionCase{
		{"handover", "adopt handover r2", handOver},
		{"handover is not adopted by configuration", "keep", func(g *testGroup) {
			g.AdoptHandover = false
			handOver(g)
		}},
		{"another target was requested", "wait", func(g *testGroup) {
			handOver(g)
			g.request = Request{Manual: true, Target: r1}
		}},
		{"promoted by its cluster", "adopt handover r2", func(g *testGroup) {
			g.Mode = Cluster
			g.promoted(r2)
			g.Servers[r2].Owner = true
		}},
	})
}

// Rule: D-12.
func TestAdoptionAfterAnOutage(t *testing.T) {
	promotedByLeader := func(g *testGroup, k int) {
		g.promoted(k)
		g.Servers[k].Promoted, g.Servers[k].Followed = true, true
	}
	runDecisions(t, []decisionCase{
		{"promoted by another leader, although it was behind", "adopt resumed r2", func(g *testGroup) {
			g.holds(900, 90, r2)
			g.masterFails()
			promotedByLeader(g, r2)
		}},
		{"start was not seen, but a peer has detached a replica", "promote current r2", func(g *testGroup) {
			g.only(r2)
			g.masterFails()
			g.startsAsMaster(r1, snapshot(800, 80))
			g.Servers[r1].Restarted = false
			g.startsAsReplica(Master, r1, noFile)
			g.syncs(Master, g.info(r1))
			g.follows(r2, None)
			g.info(r2).MasterHost = "127.0.0.1"
		}},
		{"only started as a master", "promote current r2", func(g *testGroup) {
			g.masterFails()
			g.startsAsMaster(r1, noFile)
			g.Servers[r1].Promoted, g.Servers[r1].Followed = true, true
		}},
		{"start options point the master to an older copy", "promote best m", func(g *testGroup) {
			g.only(r1)
			g.startsAsMaster(r1, snapshot(800, 80))
			g.startsAsReplica(Master, r1, snapshot(900, 90))
		}},
		{"an operator points the running master to a restarted server", "adopt handover r1", func(g *testGroup) {
			g.startsAsMaster(r1, snapshot(800, 80))
			g.follows(Master, r1)
		}},
		{"another group's master", "promote current r1", leaveGroup},
		{"a server that was promoted from the group", "adopt upstream outside", func(g *testGroup) {
			leaveGroup(g)
			g.Upstream.ReplID2 = "a"
		}},
	})

	g := newGroup()
	leaveGroup(g)
	require.Contains(t, g.decide(t).NotAdopted.String(), "is not a member of this group")
}

// Rule: D-13.
func TestManualFailover(t *testing.T) {
	manual := func(g *testGroup) { g.request.Manual = true }
	unsynced := func(g *testGroup) {
		manual(g)
		g.only(r1)
		g.startsAsReplica(r1, Master, noFile)
	}
	runDecisions(t, []decisionCase{
		{"replicas are in sync", "promote current r1", manual},
		{"a link is down", "promote current r2", func(g *testGroup) {
			manual(g)
			g.info(r1).LinkUp = false
		}},
		{"a link is up to another master", "promote current r2", func(g *testGroup) {
			manual(g)
			g.joinsOtherGroup(r1)
		}},
		{"no replica is in sync", "wait", unsynced},
		{"FORCE", "promote best r1", func(g *testGroup) {
			unsynced(g)
			g.request.Force = true
		}},
		{"the master has no keys", "promote best r1", func(g *testGroup) {
			g.holds(1000, 0, Master)
			unsynced(g)
		}},
		{"the master is down, and the replica is empty", "promote best r1", func(g *testGroup) {
			unsynced(g)
			g.masterFails()
		}},
		{"the master is down, and the replica is foreign", "promote best r1", func(g *testGroup) {
			manual(g)
			g.only(r1)
			g.joinsOtherGroup(r1)
			g.masterFails()
		}},
		{"a member's copy before a larger foreign one", "promote best r2", func(g *testGroup) {
			manual(g)
			g.allReturn(noFile, snapshot(900, 90))
			g.joinsOtherGroup(r1)
		}},
	})

	g := newGroup()
	unsynced(g)
	require.True(t, g.decide(t).Guarded)
	g.info(r1).Priority = 0
	require.False(t, g.decide(t).Guarded, "FORCE would not help")
}

// Rule: D-8.
func TestWaitForMaster(t *testing.T) {
	// The replica stops some time before the master fails, and then restarts from its file.
	replicaWasAway := func(g *testGroup, away time.Duration) {
		g.only(r1)
		g.usesAOF()
		g.WaitForMaster = true
		g.stops(r1)
		g.Servers[r1].Record.Observe(replication.Observation{Info: &replication.Info{Loading: true}, At: g.Now, Interrupted: g.Now})
		g.after(away)
		g.holds(2000, 200, Master)
		g.masterFails()
		g.startsAsReplica(r1, Master, aof(5000, 100))
		g.after(testWait)
	}
	runDecisions(t, []decisionCase{
		{"the replica was away for long", "wait", func(g *testGroup) { replicaWasAway(g, 2*testMaxLinkDown) }},
		{"it was away briefly", "promote best r1", func(g *testGroup) { replicaWasAway(g, testMaxLinkDown/2) }},
		{"the Sentinel cannot know for how long", "wait", func(g *testGroup) {
			replicaWasAway(g, testMaxLinkDown/2)
			g.sentinelRestarts()
		}},
		{"the Sentinel has seen the replica's link, but never the master", "wait", func(g *testGroup) {
			g.Servers[Master].Presence = Unreachable
			g.sentinelRestarts()
			replicaWasAway(g, 2*testMaxLinkDown)
		}},
		{"the setting is off", "promote best r1", func(g *testGroup) {
			replicaWasAway(g, 2*testMaxLinkDown)
			g.WaitForMaster = false
		}},
		{"an operator accepts the loss", "promote best r1", func(g *testGroup) {
			replicaWasAway(g, 2*testMaxLinkDown)
			g.request.Manual = true
		}},
		{"the master returns", "promote best m", func(g *testGroup) {
			replicaWasAway(g, 2*testMaxLinkDown)
			g.startsAsReplica(Master, Outside, aof(9000, 200))
		}},
		{"the replica kept running", "promote current r1", func(g *testGroup) {
			g.only(r1)
			g.WaitForMaster = true
			g.masterFails()
		}},
	})
}
