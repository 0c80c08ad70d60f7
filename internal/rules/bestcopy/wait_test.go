package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: D-8, D-14.
func TestMasterThatRefusesInfoAfterAPowerCut(t *testing.T) {
	for _, isVolatile := range []bool{false, true} {
		g := newGroup()
		g.only(r2)
		g.usesAOF()
		g.History.SetVolatile(g.Servers[Master].Name, isVolatile)
		g.stops(Master, r1, r2)
		g.startsAsReplica(r1, Master, aof(5000, 100))
		g.startsAsReplica(r2, Master, aof(5000, 100))
		g.sentinelRestarts()
		g.Servers[Master].Presence = Unreachable
		g.markDown()
		g.after(2 * g.Policy.Wait)
		g.ErrorReplyAt = g.Now
		d := g.decide(t)
		require.Equal(t, !isVolatile, d.MasterReplies)
		require.Equal(t, isVolatile, d.Action == Promote)
		require.Equal(t, []int{r1, r2}, d.Protect, "they would copy a master that may be empty")
	}
}

// Rule: D-8.
func TestMasterThatRepliesWithAnError(t *testing.T) {
	fails := func(masterLead int64, linked ...int) func(*testGroup) {
		return func(g *testGroup) {
			g.masterFails()
			g.ErrorReplyAt = g.Now
			g.info(Master).MasterOffset = g.info(r1).Offset + masterLead
			for _, k := range linked {
				g.info(k).LinkUp = true
			}
		}
	}
	runDecisions(t, []decisionCase{
		{"it has continued without its replicas", "wait", fails(300)},
		{"it has accepted nothing since the links broke", "promote current r1", fails(0)},
		{"a linked replica lags", "promote current r1", fails(300, r1)},
		{"only hellos have advanced its offset", "promote current r1", func(g *testGroup) {
			fails(300)(g)
			g.RejectingFrom = g.info(r1).Offset
		}},
		{"the default wait has passed", "wait", func(g *testGroup) {
			fails(300)(g)
			g.DownSince -= g.Wait
		}},
		{"an explicit wait has begun", "wait 1m0s for r1", func(g *testGroup) {
			fails(300)(g)
			g.Wait, g.WaitIsExplicit = time.Minute, true
		}},
		{"an explicit wait has passed", "promote best r1", func(g *testGroup) {
			fails(300)(g)
			g.Wait, g.WaitIsExplicit = time.Minute, true
			g.DownSince -= g.Wait
		}},
	})
}

// Rule: D-8.
func TestReplicasThatFellBehindWaitAsLongAsRedisSentinel(t *testing.T) {
	crashes := func(then func(*testGroup)) func(*testGroup) {
		return func(g *testGroup) {
			g.only(r2)
			g.usesAOF()
			g.masterFails()
			g.DownAfter, g.LastServed = 5*time.Second, g.Now
			g.Servers[r1].FellBehind, g.Servers[r2].FellBehind = true, true
			then(g)
		}
	}
	restarts := func(f file) func(*testGroup) {
		return crashes(func(g *testGroup) { g.startsAsReplica(Master, None, f) })
	}
	runDecisions(t, []decisionCase{
		{"the master may restart", "wait 5s for r1", crashes(func(*testGroup) {})},
		{"down-after has passed", "promote current r1", crashes(func(g *testGroup) { g.LastServed -= g.DownAfter })},
		{"one replica has kept up", "promote current r1", crashes(func(g *testGroup) { g.Servers[r1].FellBehind = false })},
		{"the master has no persistence", "promote current r1", crashes(func(g *testGroup) { g.History.SetVolatile("m", true) })},
		{"the operator wants no wait", "promote current r1", crashes(func(g *testGroup) { g.Wait = 0 })},
		{"the master is loading", "wait", crashes(func(g *testGroup) {
			g.startsAsReplica(Master, None, aof(200, 3))
			g.info(Master).Loading = true
			g.LastServed -= time.Minute
		})},
		{"the master has loaded its whole file", "promote best m", restarts(aof(1_000_000, 150))},
		{"the master has loaded a shortened file", "promote current r1", restarts(aof(200, 3))},
		{"the master has lost its file", "promote current r1", restarts(noFile)},
	})
}
