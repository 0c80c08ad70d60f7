package restarts

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// Rule: M-12.
func TestStoppingServerIsNotPromoted(t *testing.T) {
	t.Parallel()
	masterDir, preferredDir := t.TempDir(), t.TempDir()
	bed := fixture.Bed(t)
	port := bed.Port()
	master := supervise(t, bed, port, "--dir", masterDir)
	startAsyncSentinels(t, bed, port, master)
	master.awaitProbe("ready")
	preferred := supervise(t, bed, port, "--dir", preferredDir, "--replica-priority", "1")
	other := supervise(t, bed, port)
	require.Same(t, master, masterOf(t, []*supervised{master, preferred, other}))

	// A server that cannot save refuses to exit, so it remains stopping for the rest of the test.
	beginStop := func(s *supervised, dir string) {
		require.NoError(t, os.RemoveAll(dir))
		s.Signal(syscall.SIGTERM)
		fixture.Logged(t, s.Process, "can't exit")
		s.awaitProbe("the server is stopping")
	}
	beginStop(preferred, preferredDir)
	beginStop(master, masterDir)
	require.Equal(t, "slave", preferred.info()["role"], "the stopping replica was promoted")
	require.Equal(t, "master", other.info()["role"])
	require.Equal(t, "0", master.info()["slave_priority"], "the former master could be promoted again")
}
