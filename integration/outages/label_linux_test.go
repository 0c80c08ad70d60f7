package outages

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/testkit/workload"
)

const stopsWithLabel = "stopping with the whole group"

// startWriting starts a group whose application writes throughout, and whose keys keep expiring.
func startWriting(t *testing.T, server testbed.Programs) (*site.Site, *workload.Application) {
	s := site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, ServerLines: debugLines(server)})
	app := workload.Start(s.Hosts[0].Connect, 5*time.Millisecond)
	t.Cleanup(app.Stop)
	require.NoError(t, app.AwaitProgress(workload.Round, site.Patience))
	return s, app
}

func debugLines(server testbed.Programs) []string {
	if server.Release.Before(7, 0) {
		return nil
	}
	return []string{"enable-debug-command yes"}
}

// restartAll restarts the servers and the Sentinels, and runs whileDown in between.
func restartAll(t *testing.T, s *site.Site, app *workload.Application, whileDown func()) {
	for _, h := range s.Hosts {
		h.AwaitInfo("aof_rewrite_in_progress", "0")
	}
	master, _ := s.Roles()
	master.Admin("EVAL", "for i = 1, 1000 do redis.call('SET', 'brief' .. i, i, 'PX', 4 * i) end", "0")
	s.StopServers()
	for _, h := range s.Hosts {
		require.True(t, h.Sentinel.Stop(site.Patience))
	}
	whileDown()
	s.StartMissing()
	s.AwaitHealthy()
	require.NoError(t, app.AwaitProgress(workload.Round, site.Patience))
}

func requireEqualCopies(t *testing.T, s *site.Site, app *workload.Application) {
	require.NoError(t, app.Verify(site.Patience))
	app.Stop()
	s.Await(func() error {
		digests := map[string]bool{}
		for _, h := range s.Hosts {
			digests[h.Admin("DEBUG", "DIGEST").Str] = true
		}
		if len(digests) != 1 {
			return errors.New("the servers have different data")
		}
		return nil
	})
}

// Rule: M-145, M-146.
func TestCleanRestartOfAllHostsNeedsNoSync(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s, app := startWriting(t, server)
		version := s.Hosts[0].Info()
		usesLabels := version["valkey_version"] != "" || version["redis_version"][:4] == "7.0."
		syncs := s.FullSyncs()
		for restarts := 1; restarts <= 2; restarts++ {
			restartAll(t, s, app, func() {})
			require.Equal(t, syncs, s.FullSyncs())
			for _, h := range s.Hosts {
				require.Equal(t, usesLabels, logged(h, stopsWithLabel) == restarts)
				require.Equal(t, usesLabels, h.Info()["aof_rewrites"] == "0")
			}
		}
		out, _ := s.Hosts[0].Command("status").CombinedOutput()
		require.NotContains(t, string(out), "lost-writes")

		_, replicas := s.Roles()
		require.True(t, replicas[0].Server.Stop(site.Patience))
		require.LessOrEqual(t, logged(replicas[0], stopsWithLabel), 2, "a rolling restart needs a snapshot")
		s.StartMissing()
		s.AwaitHealthy()
		require.Equal(t, syncs, s.FullSyncs())
		requireEqualCopies(t, s, app)
	})
}

// Rule: M-146.
func TestLabelledGroupKeepsItsDataDespiteWorseFiles(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	s, app := startWriting(t, fixture.Server(t, "valkey"))
	for k, damage := range []func(master, replica *site.Host){
		func(_, replica *site.Host) {
			increments, err := filepath.Glob(filepath.Join(replica.Data, "appendonlydir", "*.incr.aof"))
			require.NoError(t, err)
			require.NoError(t, os.Truncate(increments[0], 0))
		},
		func(master, _ *site.Host) {
			require.NoError(t, os.Remove(filepath.Join(master.Data, "dump.rdb.gosentinel")))
		},
		func(master, _ *site.Host) {
			require.NoError(t, os.RemoveAll(filepath.Join(master.Data, "appendonlydir")))
		},
	} {
		master, replicas := s.Roles()
		restartAll(t, s, app, func() {
			require.Equal(t, k+1, logged(master, stopsWithLabel), fmt.Sprint("restart ", k))
			damage(master, replicas[0])
		})
	}
	requireEqualCopies(t, s, app)
}

// Rule: M-145, M-146.
func TestLabelsBesideTheReleaseBeforeThem(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const version080 = "50f8d707"
	old, server := fixture.Released(t, version080), fixture.Server(t, "valkey")
	s, app := startWriting(t, server)
	use := func(binary string, processes ...*testbed.Process) {
		for _, p := range processes {
			p.Argv[0] = binary
		}
	}
	requireLabels := func(n int) {
		for _, h := range s.Hosts {
			require.Equal(t, n, logged(h, stopsWithLabel))
		}
	}
	first := s.Hosts[0]

	restartAll(t, s, app, func() { use(old, first.Sentinel) })
	requireLabels(1)
	for _, h := range s.Hosts {
		require.Equal(t, 1, logged(h, "not restoring the replication position"), "a rolled back Sentinel cannot rank labels")
	}

	syncs := s.FullSyncs()
	restartAll(t, s, app, func() {
		use(server.Ours, first.Sentinel)
		use(old, first.Server)
	})
	restartAll(t, s, app, func() { use(server.Ours, first.Server) })
	requireLabels(1)
	require.Equal(t, syncs, s.FullSyncs(), "an old Sentinel or supervisor makes all servers save snapshots")

	restartAll(t, s, app, func() {
		for _, h := range s.Hosts {
			use(old, h.Sentinel, h.Server)
		}
	})
	requireLabels(2)
	requireEqualCopies(t, s, app)
}
