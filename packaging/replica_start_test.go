package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The package ships a drop-in for each server, and systemd accepts it in place of the
// unit's own command. integration/restarts runs real servers with its option.
//
// Rule: SY-11.
func TestStartAsReplicaDropIns(t *testing.T) {
	needs(t, "systemd-analyze")
	examples := filepath.Join(filepath.Dir(program(t)), "../share/doc/gosentinel/examples/systemd")
	for _, product := range []string{"redis", "valkey"} {
		dropIn, err := os.ReadFile(filepath.Join(examples, product+"-start-as-replica.conf"))
		require.NoError(t, err)
		server, unit := product+"-server", product+"-server.service"
		command := "ExecStart=/usr/bin/" + server + " /etc/" + product + "/" + product + ".conf --supervised systemd --daemonize no"
		if installed, err := os.ReadFile("/lib/systemd/system/" + unit); err == nil {
			command = regexp.MustCompile(`(?m)^ExecStart=.*`).FindString(string(installed))
		}
		require.Contains(t, string(dropIn), "\n"+command+" --replicaof 127.0.0.1 1\n")

		root := t.TempDir()
		for path, text := range map[string]string{
			"usr/bin/" + server:                                       "",
			"usr/lib/systemd/system/" + unit:                          "[Unit]\nDefaultDependencies=no\n[Service]\nType=notify\n" + command + "\n",
			"etc/systemd/system/" + unit + ".d/start-as-replica.conf": string(dropIn),
		} {
			path = filepath.Join(root, path)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
			require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		}
		require.NoError(t, os.Chmod(filepath.Join(root, "usr/bin", server), 0o755))
		require.Empty(t, output(t, "systemd-analyze", "verify", "--man=no", "--root="+root, unit))
	}
}
