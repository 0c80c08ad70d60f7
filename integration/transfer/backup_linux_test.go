package transfer

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// Rule: M-47.
func TestRetentionKeepsAUsefulBackup(t *testing.T) {
	eachSingleHost(t, []string{"rdbcompression no"}, func(t *testing.T, g group, h *site.Host) {
		dir := t.TempDir()
		err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=6m")
		fixture.Needs(t, err == nil, "permission to mount a small file system")
		t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
		keep := func(n string) []string { return []string{"backup", site.Name, dir, "--keep", n} }
		files := func() []string {
			paths, _ := filepath.Glob(dir + "/*")
			return paths
		}
		h.Admin("SETRANGE", "large", "1100000", "x")
		for range 4 {
			require.NotContains(t, g.run(keep("7")...), "Warning")
		}
		require.Contains(t, g.run(keep("7")...), "deleted early")
		before := files()
		require.Len(t, before, 4)

		h.Admin("ACL", "SETUSER", "admin", "-psync")
		g.fails("NOPERM", keep("1")...)
		require.Equal(t, before, files())
		h.Admin("ACL", "SETUSER", "admin", "+psync")
		h.Admin("SETRANGE", "large", "5000000", "x")
		g.fails("too little disk space", keep("1")...)
		require.Subset(t, files(), before[2:])

		h.Admin("FLUSHALL")
		for range 2 {
			require.Contains(t, g.run(keep("1")...), "keeping "+before[3])
		}
		require.Len(t, files(), 2)
		require.FileExists(t, before[3])
	})
}

// Rule: M-48.
func TestBackupSavesTheLastCopy(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		master, replicas := g.Roles()
		last, dir := replicas[0], t.TempDir()
		g.fails("has no keys", "backup", site.Name, dir, "--server", last.ServerAddr)
		master.Admin("SET", "last-order", "1")
		g.Await(func() error {
			if last.Admin("DBSIZE").Int == 0 {
				return errors.New("the key has not been replicated")
			}
			return nil
		})
		master.Sentinel.Kill()
		replicas[1].Sentinel.Kill()
		replicas[1].Crash()
		master.Crash()
		for range 2 {
			out, err := last.Command("backup", site.Name, dir, "--keep", "1").CombinedOutput()
			require.EqualError(t, err, "exit status 5", "%s", out)
			require.Contains(t, string(out), "may lack")
			g.fails("The group is down", g.restoreOf(nil)...)
			last.Sentinel.Kill()
		}
		files, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Len(t, files, 2, "an unconfirmed copy must prune nothing")
		for _, file := range files {
			require.Contains(t, string(read(t, filepath.Join(dir, file.Name()))), "last-order")
		}
	})
}
