package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The walk on which this project began, by a cluster alone: it survives the loss of
// one host, but not that of the one that holds most masters by then. One TAKEOVER by
// hand brings all of it back.
//
// Rule: CL-92.
func TestClusterAloneStaysDown(t *testing.T) {
	t.Parallel()
	bed, c := start(t, testbed.RedisClusterOptions{Apart: true})
	require.NoError(t, c.Create(bed))
	l := write(t, c)
	app := fixture.NewApplication(t, bed, c)
	heavy := loseAndReturn(t, c, l, app)
	heavy.Kill()
	for _, h := range c.Hosts {
		for _, n := range h.Nodes {
			if h != heavy {
				fixture.Until(t, patience, func() error { return says(n, "fail") })
			}
		}
	}
	// An election of the cluster's own takes about 2.5 s at this node-timeout.
	require.Error(t, l.SteadyAt(4*time.Second, c.Shard(orphan(t, c).Shard)))
	orphan := orphan(t, c)
	_, err := orphan.Do("CLUSTER", "FAILOVER", "TAKEOVER")
	require.NoError(t, err)
	require.NoError(t, l.Steady(patience))
	require.NoError(t, app.Works(patience))
	require.NoError(t, heavy.Up(c.Events))
	require.NoError(t, c.Settle(patience))
}

func says(n *testbed.Node, state string) error {
	info, err := n.Info()
	if err == nil && info["cluster_state"] != state {
		err = fmt.Errorf("%s says %s", n.Name, info["cluster_state"])
	}
	return err
}

// loseAndReturn kills the first host and, when the cluster has got over it, starts it
// again. It returns the host that holds two of the three masters then.
func loseAndReturn(t *testing.T, c *testbed.RedisCluster, l *testbed.Load, app *fixture.Application) *testbed.Host {
	t.Helper()
	require.NoError(t, app.Works(patience))
	require.NoError(t, c.Settle(patience))
	c.Hosts[0].Kill()
	require.NoError(t, app.Works(patience))
	require.NoError(t, l.Steady(patience))
	require.NoError(t, c.Hosts[0].Up(c.Events))
	require.NoError(t, c.Settle(patience))
	for _, h := range c.Hosts {
		if n, err := c.Masters(h); err == nil && n == 2 {
			return h
		}
	}
	require.Fail(t, "no host holds two masters")
	return nil
}

// orphan is a running replica whose master is gone.
func orphan(t *testing.T, c *testbed.RedisCluster) *testbed.Node {
	t.Helper()
	for shard := range c.Shards() {
		if _, err := c.Owner(shard); err == nil {
			continue
		}
		for _, n := range c.Shard(shard) {
			if n.Running() {
				return n
			}
		}
	}
	require.Fail(t, "every shard has an owner")
	return nil
}
