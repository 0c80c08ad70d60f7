package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Nodes of a Redis Cluster that are monitored as if each were a master of its
// own: when one dies, the cluster promotes its replica, and both kinds of
// Sentinels end on that. Ours sends the nodes nothing that they would refuse.
// It follows a CLUSTER FAILOVER by hand, too.
//
// Rule: E-52, E-82, E-83, CL-25.
func TestClusterNodesAreFollowed(t *testing.T) {
	t.Parallel()
	for _, kind := range bothKinds {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			if kind == testbed.Original {
				fixture.NeedsOriginal(t)
			}
			bed := fixture.Bed(t)
			nodes, err := bed.Sharded(1)
			require.NoError(t, err)
			var lines []string
			for i, r := range nodes[:3] {
				lines = append(lines, fmt.Sprintf("sentinel monitor shard%d %s %d 2", i, r.Host, r.Port),
					fmt.Sprintf("sentinel down-after-milliseconds shard%d 1000", i),
					fmt.Sprintf("sentinel failover-timeout shard%d 20000", i))
			}
			var sentinels []*testbed.Sentinel
			for i := range 3 {
				s, err := bed.Sentinel(fmt.Sprintf("sentinel%d", i+1), testbed.SentinelOptions{Kind: kind, Lines: lines})
				require.NoError(t, err)
				sentinels = append(sentinels, s)
			}
			all := func(what func(s *testbed.Sentinel) error) {
				t.Helper()
				for _, s := range sentinels {
					fixture.Until(t, 60*time.Second, func() error { return what(s) })
				}
			}
			all(func(s *testbed.Sentinel) error { return s.Sees("shard0", 1, 2) })
			nodes[0].Kill()
			all(func(s *testbed.Sentinel) error { return s.Names("shard0", nodes[3].Addr()) })
			require.NoError(t, nodes[3].IsMaster())
			require.NoError(t, nodes[0].Up())
			fixture.Until(t, 60*time.Second, func() error { return nodes[0].Follows(nodes[3].Addr()) })
			all(func(s *testbed.Sentinel) error { return s.Sees("shard0", 1, 2) })
			if kind == testbed.Original {
				return
			}

			fixture.Until(t, 60*time.Second, func() error {
				err := nodes[3].Follows(nodes[0].Addr())
				if err != nil {
					_, _ = nodes[0].Do("CLUSTER", "FAILOVER") // refused while it is not linked, and when it is done
				}
				return err
			})
			all(func(s *testbed.Sentinel) error { return s.Names("shard0", nodes[0].Addr()) })
			for _, r := range nodes {
				v, err := r.Do("INFO", "commandstats")
				require.NoError(t, err)
				require.NotContains(t, v.Str, "cmdstat_slaveof")
				require.NotContains(t, v.Str, "cmdstat_multi")
				require.NotContains(t, v.Str, "cmdstat_config")
			}
			require.Contains(t, sentinels[0].Tail(1<<20), "is a Redis Cluster node: Sentinel tracks its role but does not fail it over")
		})
	}
}
