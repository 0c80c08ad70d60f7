package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// Rule: C-164.
func TestFirstProcessReapsOrphans(t *testing.T) {
	t.Parallel()
	container := []string{"--user", "--map-root-user", "--pid", "--kill-child"}
	if exec.Command("unshare", append(container, "true")...).Run() != nil {
		t.Skip("this user cannot create a PID namespace")
	}
	bed := fixture.Bed(t)
	address := func() string { return "127.0.0.1:" + strconv.Itoa(bed.Port()) }
	config := filepath.Join(bed.Dir, "sentinel.conf")
	require.NoError(t, os.WriteFile(config, []byte("bind 127.0.0.1\nport "+strconv.Itoa(bed.Port())+"\n"), 0o600))
	for name, args := range map[string][]string{
		"sentinel": {config},
		"proxy":    {"proxy", "--listen", address(), "--master", "mm", "--sentinel", address()},
	} {
		t.Run(name, func(t *testing.T) {
			// The watcher outlives its parent, and creates the file once another orphan has been reaped.
			const script = `(sleep 0.2 & orphan=$!; (while kill -0 $orphan; do sleep 0.05; done; touch "$0") &); exec "$@"`
			reaped := filepath.Join(bed.Dir, name+".reaped")
			cmd := exec.Command("unshare", append(append(container, "sh", "-c", script, reaped, bed.Programs.Ours), args...)...)
			var log strings.Builder
			cmd.Dir, cmd.Stdout = bed.Dir, &log
			require.NoError(t, cmd.Start())
			defer func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
				t.Log(log.String())
			}()
			require.Eventually(t, func() bool {
				_, err := os.Stat(reaped)
				return err == nil
			}, 20*time.Second, 20*time.Millisecond)
		})
	}
}
