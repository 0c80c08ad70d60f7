package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// startRestartable starts a cluster whose first shard has one key, and that elects no replica during a restart.
func startRestartable(t *testing.T, o testbed.RedisClusterOptions) durable {
	o.Kinds, o.NodeTimeout, o.DownAfter = three, patience, fixture.LongDownAfter
	o.Lines = append(o.Lines, "repl-diskless-sync yes")
	_, started := start(t, o)
	c := durable{started, t, seen(t, started)}
	c.set("old")
	return c
}

// set writes the first shard's key, and waits for its replicas.
func (c durable) set(value string) {
	c.t.Helper()
	c.do("m1", "SET", firstKey, value)
	require.NoError(c.t, c.Settle(patience))
}

func (c durable) maintenance(state string) {
	c.t.Helper()
	status, out := ask(c.t, c.Sentinels[0], "maintenance", state, c.Name)
	require.Zero(c.t, status, out)
}

// restartFirst kills the first master, deletes some of its files, and starts it with a sync delay.
func (c durable) restartFirst(syncDelay time.Duration, deleted ...string) {
	c.t.Helper()
	master := c.Node("m1")
	master.Kill()
	for _, name := range deleted {
		require.NoError(c.t, os.RemoveAll(filepath.Join(filepath.Dir(master.Conf), name)))
	}
	text, err := os.ReadFile(master.Conf)
	require.NoError(c.t, err)
	text = fmt.Appendf(text, "\nrepl-diskless-sync-delay %.0f\n", syncDelay.Seconds())
	require.NoError(c.t, os.WriteFile(master.Conf, text, 0o600))
	require.NoError(c.t, master.Up())
}

// Rule: CL-45, CL-46.
func TestShardSurvivesTheLossOfItsMastersFiles(t *testing.T) {
	t.Parallel()
	oneShard := [][]int{{0, 1}}
	for name, test := range map[string]struct {
		layout  [][]int
		deleted []string
	}{
		"empty":                {oneShard, []string{"dump.rdb"}},
		"recreated":            {testbed.ThreeHosts, []string{"dump.rdb", "nodes.conf"}},
		"recreated, one shard": {oneShard, []string{"dump.rdb", "nodes.conf"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startRestartable(t, testbed.RedisClusterOptions{Layout: test.layout})
			c.restartFirst(patience, test.deleted...)
			c.eventually("old", "s1", "GET", firstKey)
			replica := c.Node("s1")
			c.reports(replica.Host.IP+" "+strconv.Itoa(replica.Port), "GET-MASTER-ADDR-BY-NAME", c.names[0])
			ordered(t, c.RedisCluster)
		})
	}
}

// A replica that has copied a recreated master must not replace the original when its files return.
//
// Rule: CL-46.
func TestRecreatedMasterGetsItsFilesBack(t *testing.T) {
	t.Parallel()
	c := startRestartable(t, testbed.RedisClusterOptions{Layout: [][]int{{0, 1}}})
	c.do("m1", "SAVE")
	dir, backup := filepath.Dir(c.Node("m1").Conf), t.TempDir()
	require.NoError(t, os.CopyFS(backup, os.DirFS(dir)))
	c.reports("db0:keys=1", "INFO-CACHE", c.names[0])
	c.maintenance("on")
	c.restartFirst(0, "dump.rdb", "nodes.conf")
	c.eventually("0", "s1", "DBSIZE")
	c.reports("nothing shows that it has the master's data", "EXPLAIN", c.names[0])
	c.maintenance("off")

	c.Node("m1").Kill()
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.CopyFS(dir, os.DirFS(backup)))
	c.restartFirst(3 * time.Second)
	c.eventually("1", "s1", "DBSIZE")
	c.eventually("old", "m1", "GET", firstKey)
}

// The restore procedure of docs/guides/cluster.md.
//
// Rule: CL-45.
func TestShardIsRestoredInMaintenanceMode(t *testing.T) {
	t.Parallel()
	c := startRestartable(t, testbed.RedisClusterOptions{Layout: [][]int{{0, 1}}})
	c.do("m1", "SAVE")
	c.set("new")
	c.maintenance("on")
	c.restartFirst(3 * time.Second)
	require.NoError(t, c.Settle(patience))
	c.maintenance("off")
	c.reports("ready to fail over to "+c.Node("s1").Addr(), "EXPLAIN", c.names[0])
	c.eventually("old", "m1", "GET", firstKey)
}
