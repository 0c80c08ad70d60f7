package restarts

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// The master's wait outlasts the test, so it is replaced while it still replies.
//
// Rule: B-413.
func TestMasterThatAwaitsAHungReplicaAtShutdownIsReplaced(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Major < 7 {
			return // it exits without a wait
		}
		g := newGroup(t, server, "shutdown-timeout 600")
		master := g.settle()
		for _, s := range g.sentinels {
			_, err := s.Do("SENTINEL", "SET", name, "down-after-milliseconds", "3000")
			require.NoError(t, err)
		}
		hung := g.replicasOf(master)[0]
		hung.Signal(syscall.SIGSTOP)
		g.write()
		master.Signal(syscall.SIGTERM)
		g.awaitLog("is shutting down")
		g.awaitLog("+switch-master")
		hung.Signal(syscall.SIGCONT)
		g.requireNoLoss()
	})
}
