package restarts

import (
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// One of the two members stays missing, and a new server takes its place.
//
// Rule: SY-31.
func TestCleanStopNeedsNoMissingMember(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	for label, masterReturns := range map[string]bool{"the master returns": true, "the replica returns": false} {
		t.Run(label, func(t *testing.T) {
			t.Parallel()
			fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
				bed := fixture.BedOf(t, server)
				g := startStoredGroup(t, bed, 2, 1)
				master := g.master(g.servers...)
				master.do("SET", "k", "kept")
				for _, s := range g.servers {
					s.do("EVAL", "assert(redis.call('GET', KEYS[1]))", "1", "k")
					s.awaitInfo("aof_rewrite_in_progress", "0")
				}
				for _, s := range g.servers {
					s.Signal(syscall.SIGTERM)
				}
				for _, s := range g.servers {
					require.True(t, s.Wait(patience))
				}
				back := g.servers[slices.IndexFunc(g.servers, func(s *stored) bool { return (s == master) == masterReturns })]
				g.whileSentinelsAreDown(func() { require.NoError(t, back.Start()) })
				back.awaitInfo("role", "master")
				added := superviseStored(t, bed, g.sentinelPort, "yes")
				require.Same(t, back, g.master(back, added))
				require.Equal(t, "kept", added.do("GET", "k"))
			})
		})
	}
}
