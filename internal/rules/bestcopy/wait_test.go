package bestcopy

import (
	"testing"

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
