package bestcopy

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A restarted master that fails during its replicas' full sync has the only copy of its newest
// writes. Waiting for it would keep the group down for longer than Redis Sentinel does.
//
// Rule: D-6.
func TestMasterFailsAgainBeforeItsReplicasResync(t *testing.T) {
	t.Parallel()
	for name, kind := range map[string]testbed.Kind{"gosentinel": testbed.Ours, "Redis Sentinel": testbed.Original} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGroup(fixture.BedOf(t, fixture.Server(t, "redis-8.8")), groupOptions{
				kind:            kind,
				persistence:     []persistence{appendOnly, appendOnly, appendOnly},
				failoverTimeout: shortTimeout,
				serverLines:     []string{"repl-diskless-sync-delay 3600"},
				sentinelLines:   []string{waitForever, "sentinel down-after-milliseconds mm 8000"},
			})
			require.NoError(t, g.start())
			master := g.Redis[0]
			require.NoError(t, g.load(master, nil))
			for _, replica := range g.Redis[1:] {
				_, err := replica.Do("CONFIG", "SET", "repl-diskless-sync-delay", "0")
				require.NoError(t, err)
			}

			require.NoError(t, stop(syscall.SIGTERM, master.Process))
			require.NoError(t, master.Up())
			require.NoError(t, poll(patience, func() error {
				_, err := master.Do("SET", "unreplicated", "1")
				return err
			}))
			require.NoError(t, holds(stablePeriod, func() error { return g.keepsMaster(master) }))
			require.NoError(t, stop(syscall.SIGTERM, master.Process))

			require.NoError(t, poll(patience, func() error {
				_, err := g.serving()
				return err
			}))
			require.NoError(t, master.Up())
			exists, err := requireFinal(t, g, allWrites).Do("EXISTS", "unreplicated")
			require.NoError(t, err)
			require.Zero(t, exists.Int)
		})
	}
}
