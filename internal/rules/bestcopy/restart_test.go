package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The losses that a comparison can find.
const noLoss, possibleLoss, suspectedLoss, certainLoss = "none", "possible", "suspected", "certain"

type lossCase struct {
	name, loss string
	events     func(*testGroup)
}

// runLosses runs each case under every value of lost-master.
func runLosses(t *testing.T, tests []lossCase) {
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			for policy, want := range map[LossPolicy]struct{ reported, replaced bool }{
				ReportOnly:         {tc.loss == certainLoss, false},
				FailOverIfCertain:  {tc.loss == certainLoss, tc.loss == certainLoss},
				FailOverIfPossible: {tc.loss != noLoss, tc.loss != noLoss},
			} {
				g := newGroup()
				g.OnLoss = policy
				tc.events(g)
				d := g.decide(t)
				require.Equal(t, want.reported, d.Loss.Exists(), "policy %d: loss %q", policy, d.Loss)
				require.Equal(t, tc.loss == suspectedLoss && !want.reported, d.Doubt.Exists(), "policy %d: doubt %q", policy, d.Doubt)
				require.Equal(t, !want.reported, d.Accept, "policy %d", policy)
				require.Equal(t, want.replaced, d.Unfit, "policy %d", policy)
				require.Equal(t, want.replaced, d.Action == Promote, "policy %d", policy)
			}
		})
	}
}

// Rule: D-9, D-10.
func TestRestartedMasterIsComparedWithCurrentReplicas(t *testing.T) {
	restart := func(f file) func(*testGroup) {
		return func(g *testGroup) { g.startsAsMaster(Master, f) }
	}
	withAOF := func(f file) func(*testGroup) {
		return func(g *testGroup) {
			g.usesAOF()
			g.startsAsMaster(Master, f)
		}
	}
	runLosses(t, []lossCase{
		{"complete snapshot", noLoss, restart(snapshot(1000, 100))},
		{"old snapshot", certainLoss, restart(snapshot(999, 100))},
		{"empty", certainLoss, restart(noFile)},
		{"empty, and refilled before it was first seen", certainLoss, func(g *testGroup) {
			g.startsAsMaster(Master, noFile)
			g.acceptsWrites(0, 100)
			g.First.Keys = 100
		}},
		{"no ID, and a key has expired", suspectedLoss, restart(file{keys: 99})},
		{"no ID and all keys", possibleLoss, restart(file{keys: 100})},
		{"complete append-only file", possibleLoss, withAOF(aof(5000, 100))},
		{"rewritten append-only file", possibleLoss, withAOF(aof(2000, 100))},
		{"rewritten, and a key has expired", suspectedLoss, withAOF(aof(2000, 99))},
		{"a queue was drained", suspectedLoss, withAOF(aof(6000, 0))},
		{"append-only file without data", certainLoss, withAOF(aof(aofHeader, 0))},
		{"new append-only file", certainLoss, func(g *testGroup) {
			g.startsAsMaster(Master, noFile)
			g.info(Master).AppendOnly, g.info(Master).LoadedNoKeys = true, false
		}},
		{"new append-only file, already written to", certainLoss, func(g *testGroup) {
			withAOF(aof(300, 5))(g)
			g.info(Master).AOFBaseSize = 0
		}},
		{"every key of its snapshot has expired", suspectedLoss, func(g *testGroup) {
			g.startsAsMaster(Master, noFile)
			g.info(Master).LoadedNoKeys = false
		}},
		{"the replicas are ahead, and empty", certainLoss, func(g *testGroup) {
			g.holds(1100, 0, Master, r1, r2, r3)
			g.startsAsMaster(Master, snapshot(1000, 100))
		}},
		{"empty, and refilled since", certainLoss, func(g *testGroup) {
			g.startsAsMaster(Master, noFile)
			g.acceptsWrites(5000, 500)
		}},
	})
}

// Rule: D-9, D-10.
func TestRestartedMasterIsComparedWithWeakerEvidence(t *testing.T) {
	runLosses(t, []lossCase{
		{"empty, like the replicas", noLoss, func(g *testGroup) {
			g.holds(1100, 0, Master, r1, r2, r3)
			g.startsAsMaster(Master, noFile)
		}},
		{"empty, and an old copy missed the flush", noLoss, func(g *testGroup) {
			g.only(r1)
			g.History.Keys = 0
			g.startsAsReplica(r1, Master, snapshot(500, 50))
			g.startsAsMaster(Master, noFile)
		}},
		{"empty, and the replica is foreign", noLoss, func(g *testGroup) {
			g.only(r1)
			g.joinsOtherGroup(r1)
			g.startsAsMaster(Master, noFile)
		}},
		{"half of its keys, and the replicas were behind", noLoss, func(g *testGroup) {
			g.holds(900, 90, r1, r2, r3)
			g.startsAsMaster(Master, file{keys: 50})
		}},
		{"less than half, and the replicas were behind", suspectedLoss, func(g *testGroup) {
			g.holds(900, 90, r1, r2, r3)
			g.startsAsMaster(Master, file{keys: 49})
		}},
		{"old snapshot, and the Sentinel has restarted too", certainLoss, func(g *testGroup) {
			g.stops(Master)
			g.sentinelRestarts()
			g.startsAsMaster(Master, snapshot(900, 90))
		}},
	})
}

// Rule: D-9.
func TestRestartedMasterIsComparedWithRestartedReplicas(t *testing.T) {
	restart := func(master file, waited, persists bool) func(*testGroup) {
		return func(g *testGroup) {
			g.History.SetVolatile("r1", !persists)
			g.allReturn(snapshot(1000, 100))
			g.Servers[r1].Waited = waited
			g.startsAsMaster(Master, master)
		}
	}
	runLosses(t, []lossCase{
		{"older snapshot, as in a restore", suspectedLoss, restart(snapshot(900, 90), false, true)},
		{"older snapshot, and the replica was waiting", certainLoss, restart(snapshot(900, 90), true, true)},
		{"empty, and the replica persists", certainLoss, restart(noFile, false, true)},
		{"empty, and the replica has a leftover file", suspectedLoss, restart(noFile, true, false)},
		{"the same snapshot", noLoss, restart(snapshot(1000, 90), true, true)},
	})
}

// Rule: D-9.
func TestMissingEvidenceProvesNoLoss(t *testing.T) {
	current := func(*testGroup) {}
	stale := func(g *testGroup) {
		g.dropLinksTo(Master)
		g.holds(2000, 10, Master)
		g.after(2 * testMaxLinkDown)
	}
	longOutage := func(g *testGroup) {
		g.stops(Master)
		g.after(2 * testMaxLinkDown)
	}
	restarted := func(g *testGroup) { g.allReturn(snapshot(1000, 100)) }
	waited := func(g *testGroup) {
		restarted(g)
		g.Servers[r1].Waited = true
	}
	emptyMaster := func(persistent, reportsLoad bool, replicas func(*testGroup)) func(*testGroup) {
		return func(g *testGroup) {
			replicas(g)
			g.startsAsMaster(Master, noFile)
			g.info(Master).ReportsLoad = reportsLoad
			for k := range g.Servers {
				g.Servers[k].Persistent = persistent
			}
		}
	}
	runLosses(t, []lossCase{
		{"persistence, stale replicas", certainLoss, emptyMaster(true, true, stale)},
		{"no known persistence, current replicas", certainLoss, emptyMaster(false, true, current)},
		{"no known persistence, long outage", certainLoss, emptyMaster(false, true, longOutage)},
		{"no known persistence, stale replicas", suspectedLoss, emptyMaster(false, true, stale)},
		{"no known persistence, restarted replica", suspectedLoss, emptyMaster(false, true, restarted)},
		{"no known persistence, waiting replica", certainLoss, emptyMaster(false, true, waited)},
		{"Redis 6.2, current replicas", certainLoss, emptyMaster(true, false, current)},
		{"Redis 6.2, stale replicas", suspectedLoss, emptyMaster(true, false, stale)},
		{"Redis 6.2, restarted replica", suspectedLoss, emptyMaster(true, false, restarted)},
	})
}

// Rule: D-9, D-10.
func TestRestartCanBeUndoneForLimitedTime(t *testing.T) {
	written := func(g *testGroup) { g.acceptsWrites(10, 1) }
	tests := []struct {
		name         string
		events       func(*testGroup)
		still, ended time.Duration
	}{
		{"no write", func(*testGroup) {}, testEmptyWait - 1, testEmptyWait},
		{"writes", written, 10 * time.Second, 10*time.Second + 1},
		{"a replica is detached", func(g *testGroup) {
			written(g)
			g.info(r1).MasterHost = "127.0.0.1"
		}, 20*time.Second - 1, 20 * time.Second},
		{"the Sentinels do not agree", func(g *testGroup) { g.LossFound = g.Now }, 5*time.Second - 1, 5 * time.Second},
		{"they agree, but elect no leader", func(g *testGroup) { g.LossFound, g.LossAgreed = g.Now, true }, 20*time.Second - 1, 20 * time.Second},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup()
			g.startsAsMaster(Master, snapshot(900, 90))
			tc.events(g)
			g.after(tc.still)
			require.True(t, g.decide(t).Unfit)
			g.after(tc.ended - tc.still)
			d := g.decide(t)
			require.Equal(t, Keep, d.Action)
			require.True(t, d.Accept)
		})
	}
}

// Rule: D-9.
func TestRestartIsAcceptedWhenAllServersAreCompared(t *testing.T) {
	g := newGroup()
	g.startsAsMaster(Master, snapshot(1000, 100))
	g.Servers[r3].Candidate.InfoAge = time.Second
	d := g.decide(t)
	require.True(t, d.Comparing, "its INFO is older than the restart")
	require.False(t, d.Accept)

	g.stops(r3)
	d = g.decide(t)
	require.False(t, d.Comparing)
	require.False(t, d.Accept, "it may return with more")

	g.Servers[r3].Disowned = true
	require.True(t, g.decide(t).Accept)
}

// Rule: D-10, D-11.
func TestUnfitMasterIsReplaced(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"a replica that has copied the loss is no candidate", "promote current r2", func(g *testGroup) {
			g.info(r1).Priority = 1
			g.startsAsMaster(Master, snapshot(900, 90))
			g.syncs(r1, g.info(Master))
		}},
		{"nor when the master fails again", "promote current r2", func(g *testGroup) {
			g.info(r1).Priority = 1
			g.startsAsMaster(Master, noFile)
			g.syncs(r1, g.info(Master))
			g.masterFails()
		}},
		{"the better copy is not promotable", "keep", func(g *testGroup) {
			g.only(r1)
			g.info(r1).Priority = 0
			g.startsAsMaster(Master, noFile)
		}},
		{"synchronous mode", "keep", func(g *testGroup) {
			g.Mode = Synchronous
			g.startsAsMaster(Master, noFile)
		}},
		{"cluster", "promote current r2", func(g *testGroup) {
			g.Mode = Cluster
			g.info(r1).Priority = 1
			g.startsAsMaster(Master, snapshot(900, 90))
			g.syncs(r1, g.info(Master))
		}},
		{"restarted as a replica", "promote current r1", func(g *testGroup) { g.startsAsReplica(Master, r1, noFile) }},
		{"restarted as a replica, without a history", "keep", func(g *testGroup) {
			g.History = &History{}
			g.startsAsReplica(Master, r1, noFile)
		}},
		{"demoted while running", "keep", func(g *testGroup) { g.follows(Master, r1) }},
	})
}

// Rule: D-14.
func TestServersToDetach(t *testing.T) {
	tests := []struct {
		name            string
		protect, urgent []int
		events          func(*testGroup)
	}{
		{"healthy master", nil, nil, func(g *testGroup) { g.dropLinksTo(Master) }},
		{"master is down", []int{r1, r2, r3}, nil, func(g *testGroup) { g.masterFails() }},
		{"master is unfit", []int{r1, r2, r3}, nil, func(g *testGroup) { g.startsAsMaster(Master, noFile) }},
		{"empty and unpromotable replicas", []int{r2}, nil, func(g *testGroup) {
			g.info(r3).Priority = 0
			g.allReturn(noFile, snapshot(900, 90), snapshot(900, 90))
		}},
		{"a link is up", []int{r1, r3}, nil, func(g *testGroup) {
			g.masterFails()
			g.info(r2).LinkUp = true
		}},
		{"started as a master during a wait", []int{r1}, nil, func(g *testGroup) {
			g.allReturn(noFile, noFile)
			g.startsAsMaster(r1, noFile)
		}},
		{"follows a restarted server with a worse copy", nil, []int{r2}, func(g *testGroup) {
			g.startsAsMaster(r1, snapshot(800, 80))
			g.startsAsReplica(r2, r1, snapshot(900, 90))
			g.startsAsReplica(r3, r1, snapshot(800, 80))
		}},
		{"its source in a chain has restarted empty", nil, []int{r2}, func(g *testGroup) {
			g.Servers[r2].Follows = r1
			g.startsAsMaster(r1, noFile)
			g.Servers[r2].SourceRestarted = true
		}},
		{"an operator pointed it to that server", nil, nil, func(g *testGroup) {
			g.startsAsMaster(r1, snapshot(800, 80))
			g.follows(r2, r1)
		}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup()
			tc.events(g)
			d := g.decide(t)
			require.Equal(t, tc.protect, d.Protect)
			require.Equal(t, tc.urgent, d.Urgent)

			for _, g.Mode = range []Mode{Synchronous, Cluster} {
				d = g.decide(t)
				require.Empty(t, d.Protect)
				require.Empty(t, d.Urgent)
			}
		})
	}
}

// The Sentinel points detached replicas back only while the decision is to keep the master.
//
// Rule: D-15.
func TestProtectionEndsWhenMasterReturnsWhole(t *testing.T) {
	g := newGroup()
	g.allReturn(snapshot(900, 90))
	require.Equal(t, []int{r1}, g.decide(t).Protect)

	g.follows(r1, None)
	g.info(r1).MasterHost = "127.0.0.1"
	require.True(t, g.info(r1).Detached())
	g.startsAsMaster(Master, snapshot(1000, 100))
	d := g.decide(t)
	require.Equal(t, Keep, d.Action)
	require.True(t, d.Accept)
	require.Empty(t, d.Protect)
}

// The master takes a new replication ID when its first replica connects, so the replica can report
// an ID that the master has not reported yet.
//
// Rule: D-9.
func TestCopyOfRestartedMasterIsNotABetterCopy(t *testing.T) {
	g := newGroup()
	g.only(r2)
	g.startsAsMaster(Master, noFile)
	g.startsAsReplica(r2, Master, snapshot(900, 90))
	renamed := started("renamed")
	renamed.MasterOffset, renamed.Keys = 10, 1
	g.syncs(r1, renamed)
	d := g.decide(t)
	require.Equal(t, r2, d.Server)
	require.False(t, d.Accept)
}

// Rule: D-10.
func TestDrainedReplicaReplacesEmptyMasterOnlyIfItIsNewer(t *testing.T) {
	for drainedAt, want := range map[int64]int{950: r2, 900: r1, 850: r1} {
		g := newGroup()
		g.only(r2)
		g.stops(Master)
		g.startsAsReplica(r1, Master, snapshot(900, 90))
		g.startsAsReplica(r2, Master, snapshot(drainedAt, 0))
		g.startsAsMaster(Master, noFile)
		d := g.decide(t)
		require.Equal(t, want, d.Server, "drained at offset %d", drainedAt)
		require.Equal(t, Promote, d.Action, "drained at offset %d", drainedAt)
	}
}

// r2 is not known to save snapshots, so only its position can show that its file is recent.
//
// Rule: D-6, D-10.
func TestRestartedReplicaReplacesEmptyMasterOnlyIfItIsNewer(t *testing.T) {
	for _, missedFailover := range []bool{false, true} {
		for offset, want := range map[int64]int{1100: r2, 1000: r1, 950: r1} {
			g := newGroup()
			g.only(r2)
			g.stops(Master)
			g.startsAsReplica(r2, Master, snapshot(offset, 100))
			g.Servers[r2].Persistent = false
			if missedFailover {
				for _, k := range []int{r1, r2} {
					in := g.info(k)
					in.ReplID, in.ReplID2, in.SecondOffset = "b", "a", 901
				}
			}
			g.startsAsMaster(Master, noFile)
			d := g.decide(t)
			require.Equal(t, Promote, d.Action, "offset %d, missed failover: %t", offset, missedFailover)
			require.Equal(t, want, d.Server, "offset %d, missed failover: %t", offset, missedFailover)
		}
	}
}

// Rule: D-9.
func TestLateReplicaIsComparedBeforeItIsReattached(t *testing.T) {
	g := newGroup()
	g.only(r1)
	g.stops(r1)
	g.startsAsMaster(Master, noFile)
	g.after(25 * time.Second)
	g.startsAsReplica(r1, Master, snapshot(1000, 100))
	g.Servers[r1].PersistenceQueried = true
	require.True(t, g.decide(t).Comparing)
}
