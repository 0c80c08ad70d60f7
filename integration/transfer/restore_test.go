package transfer

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/ops/transfer"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

// Rule: M-40, M-42.
func TestBackUpRestoreAndUndo(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		data, first := workload.New(), g.Hosts[0]
		saved := write(t, first.Connect, data, workload.Cycle)
		master, _ := g.Roles()
		var backup transfer.Backup
		require.NoError(t, json.Unmarshal([]byte(g.run("backup", site.Name, g.Bed.Dir, "--json")), &backup))
		require.NotEqual(t, master.ServerAddr, backup.Server)
		require.True(t, backup.Verified)
		snapshot, err := first.Command("backup", site.Name, "-").Output()
		require.NoError(t, err)
		later := write(t, first.Connect, data, workload.Cycle/2)

		g.run("restore", site.Name, backup.File, "--dry-run")
		g.fails("pass --yes", "restore", site.Name, backup.File)
		require.NoError(t, data.Verify(first.Connect, site.Patience))
		restore := first.Command("restore", site.Name, "-", "--yes", "--json")
		restore.Stdin, restore.Stderr = bytes.NewReader(snapshot), t.Output()
		out, err := restore.Output()
		require.NoError(t, err)
		g.requireState(data, saved)

		for _, h := range g.Hosts {
			h.Crash()
		}
		g.StartMissing()
		g.AwaitHealthy()
		g.requireState(data, saved)

		var result transfer.Restore
		require.NoError(t, json.Unmarshal(out, &result))
		g.run(append(strings.Fields(result.Undo)[1:], "--yes")...)
		master, _ = g.Roles()
		master.Crash()
		g.StartMissing()
		g.AwaitHealthy()
		g.requireState(data, later)
	})
}

// Rule: M-41.
func TestRestoreChangesNothingUnlessTheFileLoads(t *testing.T) {
	t.Parallel()
	g := group{site.Start(t, fixture.Bed(t), site.Options{NoTLS: true, ServerLines: []string{"maxmemory 20mb"}}), t}
	data := workload.New()
	write(t, g.Hosts[0].Connect, data, workload.Round)
	other := g.server("other", "databases 32")
	do(t, other, "DEBUG", "POPULATE", "100")
	good, err := os.ReadFile(snapshotOf(t, other))
	require.NoError(t, err)
	const checksumBytes = 8
	for reason, content := range map[string][]byte{
		"is empty":           nil,
		"is not an RDB file": []byte("key,value\n"),
		"is truncated":       good[:bytes.Index(good, []byte("value:"))],
		"is corrupt":         bytes.Replace(good, []byte("value:"), []byte("VALUE:"), 1),
		"format version":     slices.Concat([]byte("REDIS0079"), good[9:len(good)-checksumBytes], make([]byte, checksumBytes)),
	} {
		require.NoError(t, os.WriteFile(g.path("bad.rdb"), content, 0o600))
		g.fails(reason+".*The data is unchanged", "restore", site.Name, g.path("bad.rdb"), "--yes")
	}
	do(t, other, "SETRANGE", "large", "30000000", "x")
	g.fails("too little memory", "restore", site.Name, snapshotOf(t, other), "--yes")
	do(t, other, "MOVE", "large", "20")
	g.fails("16 databases", "restore", site.Name, snapshotOf(t, other), "--yes")

	module := g.path("module.so")
	out, err := exec.Command("gcc", "-shared", "-fPIC", "-o", module, "testdata/module.c").CombinedOutput()
	require.NoError(t, err, "%s", out)
	withModule := snapshotOf(t, g.server("extended", "loadmodule "+module))
	g.fails("module 'example-1'", "restore", site.Name, withModule, "--yes")
	require.NoError(t, data.Verify(g.Hosts[0].Connect, site.Patience))

	g.StopServers()
	for _, h := range g.Hosts {
		h.Append("server.conf", "loadmodule "+module)
	}
	g.StartMissing()
	g.AwaitHealthy()
	g.run("restore", site.Name, withModule, "--dry-run")
	_, replicas := g.Roles()
	replicas[0].Crash()
	g.fails("every server must be running", "restore", site.Name, withModule, "--yes")
}

// The restore follows the guide's manual steps.
//
// Rule: M-40.
func TestBackUpAndRestoreUnderRedisSentinel(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Original}, DownAfter: fixture.LongDownAfter})
	master, replica, data := c.Redis[0], c.Redis[1], workload.New()
	do(t, replica, "CLIENT", "PAUSE", "600000", "WRITE")
	saved := write(t, master.Dial, data, workload.Round)
	file := filepath.Join(bed.Dir, "backup.rdb")
	out, err := exec.Command(bed.Programs.Ours, "backup", c.Name, file, "--sentinel", c.Sentinels[0].Addr()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "from "+master.Addr(), "the replica lacks the writes")
	do(t, replica, "CLIENT", "UNPAUSE")
	write(t, master.Dial, data, workload.Round)

	for _, p := range []*testbed.Process{c.Sentinels[0].Process, replica.Process, master.Process} {
		require.True(t, p.Stop(site.Patience))
	}
	require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(replica.Conf), "dump.rdb")))
	require.NoError(t, os.Rename(file, filepath.Join(filepath.Dir(master.Conf), "dump.rdb")))
	require.NoError(t, master.Up())
	do(t, master, "CONFIG", "SET", "appendonly", "yes")
	require.NoError(t, replica.Up())
	fixture.Until(t, site.Patience, func() error { return replica.Follows(master.Addr()) })
	require.NoError(t, c.Sentinels[0].Up())
	fixture.Until(t, site.Patience, func() error { return c.Sentinels[0].Sees(c.Name, 1, 0) })
	client, err := replica.Dial()
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, data.Holds(client, saved))
}

// Rule: M-40, M-42.
func TestBackupsOfReleasesRestore(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		for _, backup := range fixture.Recorded(t, "backups/*.rdb") {
			dates, err := transfer.Dated(filepath.Dir(backup), "main")
			require.NoError(t, err)
			require.Len(t, dates, 1, "--keep must recognize the name")
			path, err := filepath.Abs(backup)
			require.NoError(t, err)
			g.run("restore", site.Name, path, "--yes")
			c, err := g.Hosts[0].Connect()
			require.NoError(t, err)
			fixture.RequireRecordedData(t, c)
			c.Close()
		}
	})
}
