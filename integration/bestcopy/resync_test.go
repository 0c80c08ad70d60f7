package bestcopy

import (
	"errors"
	"strings"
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
			g := restartMasterAndHoldSync(t, kind)
			master := g.Redis[0]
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

// docs/reference/guarantees.md recommends min-replicas-to-write against that loss. The advice holds only
// if the master does not count a replica that waits for its full sync.
func TestMinReplicasRefusesWritesUntilAReplicaResyncs(t *testing.T) {
	t.Parallel()
	g := restartMasterAndHoldSync(t, testbed.Ours, "min-replicas-to-write 1")
	master := g.Redis[0]
	require.NoError(t, poll(patience, func() error {
		info, err := master.Do("INFO", "replication")
		if err != nil {
			return err
		}
		if !strings.Contains(string(info.Str), "state=wait_bgsave") {
			return errors.New("no replica waits for a full sync")
		}
		return nil
	}))
	write := func() error {
		_, err := master.Do("SET", "replicated", "1")
		return err
	}
	require.ErrorContains(t, write(), "NOREPLICAS")

	_, err := master.Do("CONFIG", "SET", "repl-diskless-sync-delay", "0")
	require.NoError(t, err)
	require.NoError(t, poll(patience, write))
}

// restartMasterAndHoldSync returns a loaded group whose restarted master delays every full sync.
func restartMasterAndHoldSync(t *testing.T, kind testbed.Kind, serverLines ...string) *group {
	g := newGroup(fixture.BedOf(t, fixture.Server(t, "redis-8.8")), groupOptions{
		kind:            kind,
		persistence:     []persistence{appendOnly, appendOnly, appendOnly},
		failoverTimeout: shortTimeout,
		serverLines:     append(serverLines, "repl-diskless-sync-delay 3600"),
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
	return g
}
