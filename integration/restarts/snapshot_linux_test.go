package restarts

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: M-15, M-16.
func TestFullDiskLeavesUsableFiles(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		dir := t.TempDir()
		err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m")
		fixture.Needs(t, err == nil, "the privilege to mount a small file system")
		t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
		filler := filepath.Join(dir, "filler")
		fill := func() { require.ErrorIs(t, os.WriteFile(filler, make([]byte, 2<<20), 0o600), syscall.ENOSPC) }
		bed := fixture.BedOf(t, server)
		s := &stored{supervise(t, bed, bed.Port(), "--dir", dir, "--save", "", "--appendonly", "yes"), dir}
		s.set("current")

		fill()
		s.stop()
		fixture.Logged(t, s.Process, "stopping without a final snapshot")
		s.startAndExpect("current")

		require.NoError(t, os.Remove(filler))
		s.stop()
		fill()
		s.startAndExpect("current")
		s.awaitInfo("aof_enabled", "1")
		s.crash(s.pid())
		s.startAndExpect("current")
	})
}
