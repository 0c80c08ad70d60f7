package proxy

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: P-124.
func TestProxiesOpenFewConnectionsAfterAClusterFailover(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const (
		proxies = 12
		// Each proxy needs a connection for writes, and may have fetched COMMAND on another.
		perProxy = 2
		// allowance is for the former master and the test itself.
		allowance = 14
		// settledWrites take 2 s, so that the connections that a proxy opens later are counted too.
		settledWrites = 20
	)
	d := deployCluster(t, [3]int{1})
	var writers testbed.Writers
	for k := range proxies {
		addr := d.withProxy(t).addr
		w := testbed.StartWriter(testbed.WriterOptions{
			Key: shardTags[0] + strconv.Itoa(k), Pace: 100 * time.Millisecond,
			Connect: func() (*testbed.Client, error) { return testbed.DialTimeout(addr, "", patience) },
		})
		t.Cleanup(w.Abort)
		writers = append(writers, w)
	}
	require.NoError(t, writers.AwaitProgress(settledWrites, patience))
	next := dialWire(t, d.shards[0][1].Addr())
	before := infoNumber(next, "total_connections_received")

	d.switchover(t)
	require.NoError(t, writers.AwaitProgress(settledWrites, patience))
	accepted := infoNumber(next, "total_connections_received") - before
	t.Logf("the master accepted %d connections with %d proxies", accepted, proxies)
	require.GreaterOrEqual(t, accepted, proxies)
	require.LessOrEqual(t, accepted, perProxy*proxies+allowance)
	require.Empty(t, writers.Failures())
}
