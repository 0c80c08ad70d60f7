package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The group commands accept a cluster's name, and forget removes a dead node from the cluster.
//
// Rule: O-111, O-112, O-113, O-114.
func TestGroupCommandsOnCluster(t *testing.T) {
	t.Parallel()
	_, c := start(t, testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}})
	names, err := c.Names()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return c.Sees(names) })
	run := func(want int, line string) string {
		t.Helper()
		status, out := ask(t, c.Sentinels[0], strings.Fields(line)...)
		require.Equal(t, want, status, "%s\n%s", line, out)
		return out
	}
	_, out := ask(t, c.Sentinels[0], "status", c.Name)
	for _, n := range c.Nodes {
		require.Regexp(t, n.Addr()+` +(master|replica) `, out)
	}
	run(1, "config set "+names[0]+" failover-timeout 90s")
	require.Equal(t, 3, strings.Count(run(0, "config set "+c.Name+" failover-timeout 90s"), "-> 90000"))
	require.Regexp(t, `failover-timeout +90000 +runtime +all 3`, run(0, "config get "+c.Name))
	require.Equal(t, 3, strings.Count(run(0, "maintenance on "+c.Name), " changed "))
	require.Equal(t, 3, strings.Count(run(0, "maintenance off --all"), " changed "))

	owner, err := c.Owner(0)
	require.NoError(t, err)
	replica := c.Replicas(owner)[0]
	run(1, "forget replica "+c.Name+" "+owner.Addr())
	replica.Kill()
	fixture.Until(t, patience, func() error {
		if status, out := ask(t, c.Sentinels[0], "forget", "replica", c.Name, replica.Addr()); status != 0 {
			return errors.New(out)
		}
		return nil
	})
	nodes, err := owner.Do("CLUSTER", "NODES")
	require.NoError(t, err)
	require.NotContains(t, nodes.Str, replica.ID)
	require.Equal(t, 3, strings.Count(run(0, "forget replica "+c.Name+" "+replica.Addr()), " unchanged "))
}
