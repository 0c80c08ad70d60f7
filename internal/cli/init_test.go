package cli

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon"
)

func runInit(dir, args string) (int, string) {
	var out bytes.Buffer
	status := Main(append([]string{"gosentinel", "init", "--dir", dir}, strings.Fields(args)...), daemon.Streams{Out: &out, Err: &out})
	return status, out.String()
}

// privateFiles returns the files below dir, and checks that only their owner has access.
func privateFiles(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := entry.Info()
		require.NoError(t, err)
		require.Zero(t, info.Mode()&0o077, path)
		if entry.IsDir() {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(text)
		return err
	}))
	return files
}

// Rule: M-20.
func TestInitRefusesBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"10.0.0.1 10.0.0.2":          `group name "10.0.0.1"`,
		"m":                          "missing argument HOST",
		"m 10.0.0.1 ::ffff:10.0.0.1": `duplicate host "::ffff:10.0.0.1"`,
		"m a.test A.test.":           `duplicate host "A.test."`,
		"m 10.0.0.256":               `"10.0.0.256"`,
		"m ../a":                     `"../a"`,
		"m 0.0.0.0":                  "wildcard",
		"m 10.0.0.1:6379":            "--server-port",
		"m 10.0.0.1 localhost":       "loopback",
		"m private":                  "another directory",
		"m a --proxy-port 6379":      "6379 is used twice",
		"m a --server-port 80":       "invalid port 80",
		"m a --endpoint $(id)":       `"$(id)"`,
		"m a --witness b":            "at least two other hosts",
		"m a b --witness b":          "duplicate host",
		"m --renew --witness b":      "only to a new group and to --add",
		"m --from a --renew":         "cannot be combined",
		"m --from=-v":                "invalid host",
		"m a --ssh-user root":        "only to --from",
		"m --add a --valkey":         "only to a new group",
	} {
		dir := filepath.Join(t.TempDir(), "m")
		status, out := runInit(dir, args)
		require.Equal(t, statusUsage, status, args)
		require.Contains(t, out, want)
		require.NoDirExists(t, dir)
	}
}

// Rule: M-20, M-21.
func TestInitOverwritesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "m")
	status, out := runInit(dir, "m 10.0.0.1 b.test fd00::3")
	require.Zero(t, status, out)
	require.Contains(t, out, "gosentinel apply "+dir)
	before := privateFiles(t, dir)
	require.NotContains(t, out, before["clients/app.pass"])
	for _, args := range []string{"m a b c", "m --add d b.test", "other --renew"} {
		status, _ = runInit(dir, args)
		require.NotZero(t, status, args)
		require.Equal(t, before, privateFiles(t, dir), args)
	}
	for _, args := range []string{"m --add d", "m --renew"} {
		status, out = runInit(dir, args)
		require.Zero(t, status, out)
	}
	after := privateFiles(t, dir)
	for _, source := range []string{"server.conf", "sentinel.conf", "private/app.pass", "private/ca.key"} {
		require.Equal(t, before[source], after[source])
	}
	require.Equal(t, before["b.test/peer.pass"], after["d/peer.pass"])
	for path, text := range after {
		require.Equal(t, path == "private/ca.key", strings.Contains(text, before["private/ca.key"]), path)
	}
}
