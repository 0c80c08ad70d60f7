package bestcopy

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// requireNoFailover checks that g converges on its first master with all writes, without any intervention.
func requireNoFailover(t *testing.T, g *group) {
	t.Helper()
	require.Equal(t, g.Redis[0].Name, requireFinal(t, g, allWrites).Name)
	for _, s := range g.Sentinels {
		log, err := os.ReadFile(s.Log)
		require.NoError(t, err)
		require.NotContains(t, string(log), "+switch-master", s.Name)
		require.NotContains(t, string(log), "Detaching", s.Name)
	}
}

// patientGroup returns a loaded group whose master is not flagged as down during a restart.
func patientGroup(t *testing.T, server testbed.Programs, p persistence) *group {
	g := newGroup(fixture.BedOf(t, server), groupOptions{
		persistence:     []persistence{p, p, p},
		failoverTimeout: shortTimeout,
		serverLines:     []string{"repl-diskless-sync yes"},
		sentinelLines:   []string{"sentinel down-after-milliseconds mm 60000"},
	})
	require.NoError(t, g.start())
	require.NoError(t, g.load(g.Redis[0], nil))
	return g
}

// A master drops expired keys while it loads, but a replica keeps them until its master deletes them.
//
// Rule: D-9.
func TestKeysThatExpireDuringACleanRestartAreNoLoss(t *testing.T) {
	t.Parallel()
	const lifetime = 2 * time.Second
	g := patientGroup(t, fixture.Server(t, "redis-6.2"), snapshots)
	master := g.Redis[0]
	_, err := master.Do("EVAL", "for i = 1, 500 do redis.call('SET', 'expiring:' .. i, i, 'PX', ARGV[1]) end",
		"0", strconv.FormatInt(lifetime.Milliseconds(), 10))
	require.NoError(t, err)
	require.NoError(t, stop(syscall.SIGTERM, master.Process))
	require.NoError(t, holds(lifetime, g.sentinelsRunning))
	require.NoError(t, master.Up())
	requireNoFailover(t, g)
}

// One Sentinel cannot replace a master, so it must not keep that master from serving either.
//
// Rule: D-10.
func TestSentinelWithoutAMajorityAcceptsARestart(t *testing.T) {
	t.Parallel()
	g := loadedGroup(t, groupOptions{persistence: []persistence{memoryOnly, memoryOnly, memoryOnly}})
	require.NoError(t, stop(syscall.SIGKILL, g.sentinelProcesses()[1:]...))
	g.Sentinels = g.Sentinels[:1]
	requireMasterKept(t, g, 0)
}

// Rule: D-15.
func TestForgottenReplicasAreReattachedFirst(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"RESET", "REMOVE"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			g := detachedGroup(t)
			master, replica := g.Redis[0], g.Redis[1]
			for _, s := range g.Sentinels {
				_, err := s.Do("SENTINEL", command, g.Name)
				require.NoError(t, err)
			}
			require.NoError(t, master.Up())
			require.NoError(t, poll(patience, func() error { return replica.Follows(master.Addr()) }))
		})
	}
}

// Workers drain a queue after the master's restart, before the Sentinel on its host has started.
//
// Rule: D-9.
func TestDrainedQueueIsNoLoss(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := patientGroup(t, fixture.Programs, appendOnly)
	master, late := g.Redis[0], g.Sentinels[0]
	_, err := master.Do("EVAL", "for i = 1, 5000 do redis.call('SET', 'queued:' .. i, i) end", "0")
	require.NoError(t, err)
	written := time.Now()
	require.NoError(t, poll(patience, func() error { return g.polledSince(written) }))
	require.NoError(t, stop(syscall.SIGTERM, late.Process, master.Process))

	require.NoError(t, master.Up())
	require.NoError(t, poll(patience, func() error {
		_, err := master.Do("EVAL", "for i = 1, 5000 do redis.call('DEL', 'queued:' .. i) end", "0")
		return err
	}))
	require.NoError(t, late.Up())
	requireNoFailover(t, g)
}

// The snapshot of a server without persistence can be of any age, but its position shows that it is the newest copy.
//
// Rule: D-10.
func TestRestartedReplicaThatIsAheadReplacesAnEmptyMaster(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := patientGroup(t, fixture.Programs, memoryOnly)
	master, lagging, ahead := g.Redis[0], g.Redis[1], g.Redis[2]
	do := func(server *testbed.Redis, command ...string) string {
		v, err := server.Do(command...)
		require.NoError(t, err)
		return v.Str
	}
	do(lagging, "CONFIG", "SET", "masterauth", "wrong")
	do(lagging, "CLIENT", "KILL", "TYPE", "master")
	do(master, "SET", "late", "kept")
	fixture.Until(t, patience, func() error {
		if do(ahead, "GET", "late") == "" {
			return errors.New("the write has not been replicated")
		}
		return nil
	})
	require.NoError(t, save(ahead))
	require.NoError(t, stop(syscall.SIGKILL, ahead.Process, master.Process))
	require.NoError(t, ahead.Up())
	restarted := time.Now()
	require.NoError(t, poll(patience, func() error { return g.polledSince(restarted) }))

	require.NoError(t, master.Up())
	require.NoError(t, poll(patience, func() error { return g.keepsMaster(ahead) }))
	require.Equal(t, "kept", do(ahead, "GET", "late"))
}

// Sentinels that have restarted do not recognize the master from before the last failover.
//
// Rule: D-9, G-64.
func TestFormerMasterHasTheOnlySnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(fixture.BedOf(t, fixture.Server(t, "valkey-9.1")), groupOptions{
		persistence: []persistence{snapshots, snapshots}, failoverTimeout: shortTimeout,
	})
	require.NoError(t, g.start())
	former, successor := g.Redis[0], g.Redis[1]
	require.NoError(t, g.load(former, nil))
	require.NoError(t, stop(syscall.SIGTERM, former.Process))
	require.NoError(t, poll(patience, func() error { return g.allName(successor) }))
	fields, err := info(successor, "replication")
	require.NoError(t, err)
	for _, s := range g.Sentinels {
		require.Eventually(t, func() bool {
			saved, _ := os.ReadFile(s.Conf)
			return strings.Contains(string(saved), fields["master_replid"])
		}, patience, 100*time.Millisecond, "%s has not saved the new history", s.Name)
	}

	require.NoError(t, stop(syscall.SIGKILL, append(g.sentinelProcesses(), successor.Process)...))
	require.NoError(t, wipe(successor.Process, successor.Conf))
	require.NoError(t, former.Up())
	require.NoError(t, successor.Up())
	require.NoError(t, g.startSentinels())
	require.Equal(t, former.Name, requireFinal(t, g, allWrites).Name)
}
