package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// At the default node timeout a cluster needs 19 s and more to replace one master of three, and
// never replaces two. With Sentinels of the level crash both take down-after and a moment.
//
// Rule: CL-31, CL-35.
func TestCrashedMastersAreReplacedAtOnce(t *testing.T) {
	t.Parallel()
	const nodeTimeout = 15 * time.Second
	_, c := start(t, testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, NodeTimeout: nodeTimeout, Kinds: three, SentinelLines: []string{"#gosentinel cluster-failover drx crash"}})
	seen(t, c)
	l := write(t, c)
	for _, names := range [][]string{{"m1"}, {"s1", "m2"}} {
		died := time.Now()
		for _, name := range names {
			c.Node(name).Kill()
		}
		require.NoError(t, l.Steady(patience))
		for shard := range c.Shards() {
			fixture.Measured(t, "write outage", l.Served(shard, died).Writable, 0, nodeTimeout)
		}
		for _, name := range names {
			require.NoError(t, c.Node(name).Up())
		}
		require.NoError(t, c.Settle(patience))
		seen(t, c)
	}
	l.End()
	for shard := range c.Shards() {
		lost, err := l.LostOf(shard, time.Time{})
		require.NoError(t, err)
		require.LessOrEqual(t, lost, 2*inFlight, "shard %d", shard+1)
	}
	ordered(t, c)
}
