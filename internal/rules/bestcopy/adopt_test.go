package bestcopy

import (
	"testing"
	"time"

	"gosentinel/replication"
)

func leaveGroup(g *testGroup) {
	g.joinsOtherGroup(Master)
	g.Upstream = otherMaster()
	g.markDown()
}

func seedLeavesGroup(g *testGroup) {
	leaveGroup(g)
	g.History, g.Seed = &History{}, &Seed{Info: g.info(Master)}
}

func loneSeed(g *testGroup) {
	seedLeavesGroup(g)
	g.only(Master)
	g.info(Master).Replicas = nil
}

// Rule: D-12.
func TestAdoptionNeedsEvidence(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"an unlisted source", "wait", loneSeed},
		{"an unlisted source, and a current replica", "wait", seedLeavesGroup},
		{"an unlisted source whose link has just dropped", "wait", func(g *testGroup) {
			seedLeavesGroup(g)
			g.info(Master).LinkUp, g.info(Master).LinkDown = false, 3*time.Second
		}},
		{"the target of a migration is restarting", "wait", func(g *testGroup) {
			seedLeavesGroup(g)
			g.stops(Master)
		}},
		{"an unlisted source that has gone, and a current replica", "promote current r1", func(g *testGroup) {
			seedLeavesGroup(g)
			g.info(Master).LinkUp, g.info(Master).LinkDown = false, time.Minute
		}},
		{"a restarted copy that has not reached its unlisted source", "wait", func(g *testGroup) {
			loneSeed(g)
			in := g.info(Master)
			in.LinkUp, in.LinkDown, in.Uptime = false, -time.Second, time.Hour
		}},
		{"an unlisted source that shares the seed's past", "wait", func(g *testGroup) {
			loneSeed(g)
			g.info(Master).ReplID2, g.Upstream.ReplID2 = "a", "a"
		}},
		{"a remembered source", "adopt upstream outside", func(g *testGroup) {
			loneSeed(g)
			g.Listing = Remembered
		}},
		{"a remembered source that another group claims", "wait", func(g *testGroup) {
			loneSeed(g)
			g.Listing, g.Seed.Claimants = Remembered, ForeignClaimants
		}},
		{"a remembered source of a seed that may be migrating", "wait", func(g *testGroup) {
			seedLeavesGroup(g)
			g.Listing = Remembered
		}},
		{"a remembered source, and a replica that missed the failover", "adopt upstream outside", func(g *testGroup) {
			seedLeavesGroup(g)
			g.Listing, g.info(Master).ReplID2 = Remembered, "a"
		}},
		{"an operator permits the source", "adopt upstream outside", func(g *testGroup) {
			seedLeavesGroup(g)
			g.Listing, g.Seed.Claimants = Permitted, ForeignClaimants
		}},
		{"a permitted source does not reply", "wait", func(g *testGroup) {
			seedLeavesGroup(g)
			g.Listing, g.Upstream = Permitted, &replication.Info{}
		}},
		{"a listing that is older than the history", "promote current r1", func(g *testGroup) {
			leaveGroup(g)
			g.Listing = Remembered
		}},
		{"no history", "wait", func(g *testGroup) {
			leaveGroup(g)
			g.History = &History{}
		}},
	})
}
