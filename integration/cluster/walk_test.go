package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// three is one gosentinel for each host.
var three = []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}

// inFlight is how many acknowledged writes a master that dies may take with it: one for
// each writer, and on a busy machine some that its replica had not read.
const inFlight = 20

// The sequence of faults that a cluster does not survive alone, with Sentinels on its hosts. They
// start before the cluster, discover it once redis-cli has created it, and restore it when the host
// with most masters dies. Two applications recover automatically: a cluster client, and one that uses
// the proxy.
//
// Rule: CL-1, CL-3, CL-31, CL-33, CL-35, CL-37, CL-92, P-70.
func TestClusterIsRescued(t *testing.T) {
	tier.Quick(t)
	t.Parallel()
	bed, c := start(t, testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, Apart: true, Kinds: three})
	require.NoError(t, c.Create(bed))
	seen(t, c)
	app := application(t, c)
	plain := fixture.NewApplication(t, bed, c)
	l := write(t, c)
	heavy := loseAndReturn(t, c, l, plain)
	seen(t, c)
	app("after the first host")

	died := time.Now()
	heavy.Kill()
	require.NoError(t, plain.Works(patience))
	t.Logf("all is written and read again after %d ms", time.Since(died).Milliseconds())
	require.NoError(t, l.Steady(patience))
	app("after the second host")

	require.NoError(t, heavy.Up(c.Events))
	require.NoError(t, c.Settle(patience))
	seen(t, c)
	require.NoError(t, plain.Works(patience))
	l.End()
	for shard := range c.Shards() {
		lost, err := l.LostOf(shard, died.Add(-time.Second))
		require.NoError(t, err)
		require.LessOrEqual(t, lost, inFlight, "shard %d", shard+1)
	}
	ordered(t, c)
}

// seen waits until all Sentinels have found all shards, their nodes and each other.
func seen(t *testing.T, c *testbed.RedisCluster) []string {
	t.Helper()
	names, err := c.Names()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return c.Sees(names) })
	return names
}

// application is a client of the cluster that goes on through everything: it writes a key to
// each shard, and reads those that it has written before.
func application(t *testing.T, c *testbed.RedisCluster) func(value string) {
	t.Helper()
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Addr())
	}
	// By default, the client looks for new masters once a minute.
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ClusterStateReloadInterval: time.Second})
	t.Cleanup(func() { client.Close() })
	begun := false
	step := func(value string) {
		t.Helper()
		for shard := range c.Shards() {
			key := "{" + c.Tag(shard) + "}application"
			fixture.Until(t, patience, func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				if begun {
					if err := client.Get(ctx, key).Err(); err != nil {
						return err
					}
				}
				return client.Set(ctx, key, value, 0).Err()
			})
		}
		begun = true
	}
	step("at first")
	return step
}

// ordered checks that no node has received a command that cluster nodes refuse, or that a Sentinel
// must not send.
//
// Rule: CL-21, I-55.
func ordered(t *testing.T, c *testbed.RedisCluster) {
	t.Helper()
	for _, n := range c.Nodes {
		v, err := n.Do("INFO", "commandstats")
		require.NoError(t, err)
		for _, command := range []string{"slaveof", "replicaof", "config|rewrite", "client|kill"} {
			require.NotContains(t, v.Str, "cmdstat_"+command+":", n.Name)
		}
	}
}
