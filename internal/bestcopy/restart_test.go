package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The losses that a comparison can find.
const noLoss, possibleLoss, certainLoss = "none", "possible", "certain"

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
				require.Equal(t, want.reported, d.Loss != "", "policy %d: loss %q", policy, d.Loss)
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
		{"no ID and fewer keys", certainLoss, restart(file{keys: 99})},
		{"no ID and all keys", possibleLoss, restart(file{keys: 100})},
		{"complete append-only file", possibleLoss, withAOF(aof(5000, 100))},
		{"rewritten append-only file", possibleLoss, withAOF(aof(2000, 100))},
		{"truncated append-only file", certainLoss, withAOF(aof(4999, 99))},
		{"append-only file with a quarter of the keys", possibleLoss, withAOF(aof(5000, 25))},
		{"append-only file with less than a quarter", certainLoss, withAOF(aof(5000, 24))},
		{"has written more than it lacks", noLoss, func(g *testGroup) {
			g.startsAsMaster(Master, snapshot(900, 100))
			g.acceptsWrites(101, 0)
		}},
		{"has written as much as it lacks", certainLoss, func(g *testGroup) {
			g.startsAsMaster(Master, snapshot(900, 100))
			g.acceptsWrites(100, 0)
		}},
		{"has written more, but started with fewer keys", certainLoss, func(g *testGroup) {
			g.startsAsMaster(Master, snapshot(900, 99))
			g.acceptsWrites(5000, 500)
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
		{"less than half, and the replicas were behind", certainLoss, func(g *testGroup) {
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

// Rule: D-9, D-10.
func TestRestartCanBeUndoneForLimitedTime(t *testing.T) {
	written := func(g *testGroup) { g.acceptsWrites(10, 1) }
	tests := []struct {
		name         string
		events       func(*testGroup)
		still, ended time.Duration // ended is 0 if there is no limit
	}{
		{"no write", func(*testGroup) {}, time.Hour, 0},
		{"writes", written, 10 * time.Second, 10*time.Second + 1},
		{"a replica is detached", func(g *testGroup) {
			written(g)
			g.info(r1).MasterHost = "127.0.0.1"
		}, time.Minute - 1, time.Minute},
		{"the Sentinels do not agree", func(g *testGroup) { g.LossFound = g.Now }, time.Minute - 1, time.Minute},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup()
			g.startsAsMaster(Master, snapshot(900, 90))
			tc.events(g)
			g.after(tc.still)
			require.True(t, g.decide(t).Unfit)
			if tc.ended == 0 {
				return
			}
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
		{"cluster", "keep", func(g *testGroup) {
			g.Mode = Cluster
			g.startsAsMaster(Master, noFile)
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
