package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Redis 7.0 keeps the votes of a node's last election for two node timeouts and counts them in the
// next, so the node becomes a master that no other node follows. A shard that fails over and back then
// loses what that node acknowledges. If a master dies right after a failback, the cluster stays down
// permanently. Sentinels prevent both.
//
// Rule: CL-35, CL-40.
func TestShardsGoBackAndForth(t *testing.T) {
	t.Parallel()
	_, c := start(t, testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, NodeTimeout: 2 * time.Second, Kinds: three, SentinelLines: []string{"#gosentinel cluster-failover drx crash"}})
	names := seen(t, c)
	l := write(t, c)
	begin := time.Now()
	m, s := c.Node("m1"), c.Node("s1")
	for range 2 {
		since := time.Now()
		fixture.Until(t, patience, func() error { // it is refused till the votes of the election before count no more
			_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", names[0])
			return err
		})
		switched(t, c, since, names[0], m, s)
		require.NoError(t, c.Settle(patience))
		m, s = s, m
		seen(t, c)
	}
	require.NoError(t, l.Steady(patience))
	l.End()
	lost, err := l.LostOf(0, begin)
	require.NoError(t, err)
	require.Zero(t, lost)

	l = write(t, c)
	died := time.Now()
	m.Kill()
	require.NoError(t, l.Steady(patience))
	fixture.Until(t, patience, func() error { return c.Settle(0) })
	require.NoError(t, l.Steady(patience))
	fixture.Measured(t, "write outage", l.Served(0, died).Writable, 0, 15*time.Second)
}
