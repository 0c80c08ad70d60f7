package partition

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// Hosts of a Redis Cluster lose their power: unlike processes that are killed they refuse nothing,
// and close no connection. An application that knows one address goes on after the first. After
// the second, which has two of three masters by then, it does so only with Sentinels.
//
// Rule: CL-31, CL-33, CL-92, P-70.
func TestClusterLosesHosts(t *testing.T) {
	needs(t)
	t.Run("alone", func(t *testing.T) { loseHosts(t) })
	t.Run("Sentinels", func(t *testing.T) { loseHosts(t, testbed.Ours, testbed.Ours, testbed.Ours) })
}

func loseHosts(t *testing.T, sentinels ...testbed.Kind) {
	t.Parallel()
	const nodeTimeout = 2 * time.Second
	net, err := netns.New(3)
	t.Cleanup(net.Close)
	require.NoError(t, err)
	bed := fixture.Bed(t)
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, Apart: true, Places: net.Places(), NodeTimeout: nodeTimeout, Kinds: sentinels})
	t.Cleanup(c.Events.Close)
	require.NoError(t, err)
	require.NoError(t, c.Create(bed))
	names, err := c.Names()
	require.NoError(t, err)
	app := fixture.NewApplication(t, bed, c)

	whole := func() {
		require.NoError(t, app.Works(time.Minute))
		require.NoError(t, c.Settle(time.Minute))
		fixture.Until(t, time.Minute, func() error { return c.Sees(names) })
	}
	whole()
	for _, loss := range []struct{ host, masters int }{{0, 1}, {2, 2}} {
		h := c.Hosts[loss.host]
		masters, err := c.Masters(h)
		require.NoError(t, err)
		require.Equal(t, loss.masters, masters)
		require.NoError(t, net.Hosts[loss.host].Link("down"))
		died := time.Now()
		h.Kill()
		if masters == 2 && sentinels == nil {
			require.Error(t, app.Works(6*nodeTimeout), "an election of its own takes a third of that")
			return
		}
		require.NoError(t, app.Works(time.Minute))
		t.Logf("a host with %d of 3 masters: all is written and read again after %d ms", masters, time.Since(died).Milliseconds())
		require.NoError(t, net.Hosts[loss.host].Link("up"))
		require.NoError(t, h.Up(c.Events))
		whole()
	}
}
