package restarts

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Only the first Sentinel can lead, and it last polled the master before the replicas connected. It
// therefore knows neither them nor the replication ID that the master took for them.
//
// Rule: D-4, D-16.
func TestLeaderLearnsReplicasFromItsPeers(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		lines := []string{`save ""`, "repl-diskless-sync-delay 0"}
		master, err := bed.Redis("master", testbed.RedisOptions{Lines: lines})
		require.NoError(t, err)
		startSentinel := func(label string, quorum int) *testbed.Sentinel {
			s, err := bed.Sentinel(label, testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{
				fmt.Sprintf("sentinel monitor %s %s %d %d", name, master.Host, master.Port, quorum),
				"sentinel down-after-milliseconds " + name + " " + downAfter,
				"sentinel failover-timeout " + name + " " + downAfter,
			}})
			require.NoError(t, err)
			return s
		}
		leader := startSentinel("leader", 2)
		_, err = leader.Do("SENTINEL", "DEBUG", "info-period", downAfter)
		require.NoError(t, err)
		// The first INFO shows a new process, which the Sentinel accepts once it has compared it.
		fixture.Until(t, patience, func() error {
			_, err := leader.Line("#gosentinel data-history")
			return err
		})

		servers := []*testbed.Redis{master}
		for k := range 2 {
			replica, err := bed.Redis(fmt.Sprint("replica", k), testbed.RedisOptions{Master: master, Lines: lines})
			require.NoError(t, err)
			servers = append(servers, replica)
		}
		_, err = master.Do("SET", "k", "v")
		require.NoError(t, err)
		for _, s := range servers {
			fixture.Until(t, patience, func() error { return hasKey(s) })
		}
		const unreachableQuorum = 4
		for _, peer := range []*testbed.Sentinel{startSentinel("peer1", unreachableQuorum), startSentinel("peer2", unreachableQuorum)} {
			fixture.Until(t, patience, func() error { return peer.Sees(name, 2, 2) })
		}
		fixture.Until(t, patience, func() error { return leader.Sees(name, 0, 2) })

		master.Kill()
		master.Argv = append(master.Argv, "--replicaof", "127.0.0.1", "1")
		require.NoError(t, master.Up())
		fixture.Until(t, patience, func() error {
			current, err := leader.Master(name)
			if err != nil {
				return err
			}
			if current == master.Addr() {
				return master.IsMaster()
			}
			return master.Follows(current)
		})
		require.NoError(t, hasKey(master), "the restarted master was restored without the data")
	})
}

func hasKey(server *testbed.Redis) error {
	value, err := server.Do("GET", "k")
	if err == nil && value.Str != "v" {
		return fmt.Errorf("%s does not have the key", server.Name)
	}
	return err
}
