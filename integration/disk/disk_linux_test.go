package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/netns"
)

func TestMain(m *testing.M) { os.Exit(netns.Main(m)) }

// megabytes is a little more than mkfs.xfs requires.
const megabytes = 320

func TestPowerCutKeepsOnlyFlushedWrites(t *testing.T) {
	netns.Needs(t)
	for _, kind := range []FileSystem{Ext4, XFS} {
		d := NewStallable(t, filepath.Join(t.TempDir(), "disk"), kind, megabytes)
		path := filepath.Join(d.Dir, "file")
		require.NoError(t, os.WriteFile(path, []byte("flushed"), 0o600))
		d.Sync()
		for _, stall := range []bool{false, true} {
			file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
			require.NoError(t, err)
			_, err = file.WriteString(" and cached")
			require.NoError(t, err)
			if stall {
				d.Stall()
				go file.Sync()
			}
			d.CutPower()
			file.Close()
			d.Remount()
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, "flushed", string(text), "%s, stalled: %t", kind, stall)
		}
	}
}

func TestOtherFileSystemIsNotShutDown(t *testing.T) {
	netns.Needs(t)
	own := New(t, filepath.Join(t.TempDir(), "own"), Ext4, megabytes)
	other := New(t, filepath.Join(t.TempDir(), "other"), Ext4, megabytes)
	mistaken := Disk{Dir: other.Dir, image: own.image}
	require.ErrorContains(t, mistaken.control(shutDown, noLogFlush), "is not mounted from")
	require.NoError(t, os.WriteFile(filepath.Join(other.Dir, "file"), nil, 0o600))
}
