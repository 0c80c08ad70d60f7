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
