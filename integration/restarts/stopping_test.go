package restarts

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-12.
func TestStoppingServerIsNotPromoted(t *testing.T) {
	t.Parallel()
	masterDir, preferredDir := t.TempDir(), t.TempDir()
	bed := fixture.Bed(t)
	port := bed.Port()
	master := supervise(t, bed, port, "--dir", masterDir)
	startAsyncSentinels(t, bed, port, master)
	master.awaitProbe("ready")
	preferred := supervise(t, bed, port, "--dir", preferredDir, "--replica-priority", "1")
	other := supervise(t, bed, port)
	require.Same(t, master, masterOf(t, []*supervised{master, preferred, other}))

	// A server that cannot save refuses to exit, so it remains stopping for the rest of the test.
	beginStop := func(s *supervised, dir string) {
		require.NoError(t, os.RemoveAll(dir))
		s.Signal(syscall.SIGTERM)
		fixture.Logged(t, s.Process, "can't exit")
		s.awaitProbe("the server is stopping")
	}
	beginStop(preferred, preferredDir)
	beginStop(master, masterDir)
	require.Equal(t, "slave", preferred.info()["role"], "the stopping replica was promoted")
	require.Equal(t, "master", other.info()["role"])
	require.Equal(t, "0", master.info()["slave_priority"], "the former master could be promoted again")
}

// The replica's rewrite lasts at least 35 s, and the supervisors have their default stop timeout of 20 s.
//
// Rule: M-12, M-73.
func TestStoppingMasterIsMovedDespiteALongRewrite(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	for _, syncReplicas := range []string{"0", "1"} {
		t.Run("sync-replicas "+syncReplicas, func(t *testing.T) {
			t.Parallel()
			master, replica := startPair(t, syncReplicas)
			master.do("EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", "0")
			replica.stop()
			replica.Argv = append(replica.Argv, "--rdb-key-save-delay", "35000")
			require.NoError(t, replica.Start())
			replica.awaitInfo("master_link_status", "up")
			replica.awaitInfo("aof_rewrite_in_progress", "1")

			master.Signal(syscall.SIGTERM)
			replica.awaitInfo("role", "master")
			isRewriting := replica.info()["aof_rewrite_in_progress"] == "1"
			require.Equal(t, syncReplicas == "0", isRewriting, "only a synchronous master waits for the end of the rewrite")
			require.True(t, master.Wait(patience))
			require.NotContains(t, master.Tail(1<<20), "without waiting any longer")
			require.Contains(t, master.Tail(1<<20), "saving a final snapshot")
			require.Equal(t, "1000", replica.do("GET", "1000"))
		})
	}
}

// startPair starts two supervised servers without --stop-timeout, and Sentinels that fail over only on request.
func startPair(t *testing.T, syncReplicas string) (master, replica *stored) {
	bed := fixture.BedOf(t, fixture.Programs)
	port := bed.Port()
	pair := []*stored{superviseStored(t, bed, port, "yes"), superviseStored(t, bed, port, "yes")}
	for _, s := range pair {
		s.awaitInfo("loading", "0")
		s.stop()
		k := slices.Index(s.Argv, "--stop-timeout")
		s.Argv = slices.Delete(s.Argv, k, k+2)
		require.NoError(t, s.Start())
	}
	ports := []int{port, bed.Port(), bed.Port()}
	for _, port := range ports {
		startAsyncSentinel(t, bed, port, pair[0].supervised)
	}
	if masterOf(t, []*supervised{pair[0].supervised, pair[1].supervised}) != pair[0].supervised {
		slices.Reverse(pair)
	}
	for _, port := range ports {
		// A Sentinel refuses synchronous mode until it has seen the replica.
		fixture.Until(t, patience, func() error {
			_, err := testbed.Do(fmt.Sprint("127.0.0.1:", port), "", "SENTINEL", "SET", name, "gosentinel-sync-replicas", syncReplicas)
			return err
		})
	}
	return pair[0], pair[1]
}
