package cluster

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	// patience is for what has to happen in the end, on the busiest machine too.
	patience = time.Minute
	// pause is between two writes at each node.
	pause = 5 * time.Millisecond
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

// start starts a cluster that ends with the test, whose Sentinels' events are
// printed if it fails.
func start(t *testing.T, o testbed.RedisClusterOptions) (*testbed.Bed, *testbed.RedisCluster) {
	t.Helper()
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "a loopback network")
	begin := time.Now()
	c, err := bed.RedisCluster(o)
	t.Cleanup(func() {
		c.Events.Close()
		if t.Failed() {
			t.Log("\n" + c.Events.Text(begin))
		}
	})
	require.NoError(t, err)
	return bed, c
}

// write starts a load that ends with the test at the latest.
func write(t *testing.T, c *testbed.RedisCluster) *testbed.Load {
	t.Helper()
	l, err := c.Load(pause)
	require.NoError(t, err)
	t.Cleanup(l.End)
	return l
}
