package safefile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sameInode reports the inode that a file had when its copy was sealed.
type sameInode struct {
	Disk
	inode uint64
}

func (d sameInode) Inode(string) (uint64, error) { return d.inode, nil }

// The fixtures are what each release left when the disk filled up during an
// in-place write.
//
// Rule: R-5.
func TestRecoveryCopiesOfReleasesAreRestored(t *testing.T) {
	eachRelease(t, func(t *testing.T, dir string) {
		path := filepath.Join(dir, "torn.conf")
		torn, want := readFile(t, path), readFile(t, path+copySuffix)
		data, _, inode, isSealed := unsealed([]byte(want))
		require.Equal(t, !strings.HasSuffix(t.Name(), "e0ea0c9"), isSealed)
		if isSealed {
			want = string(data)
		}
		require.Greater(t, len(want), len(torn))
		s, log := newTestWriter(sameInode{OSDisk{}, inode})
		require.NoError(t, s.recover(path))
		require.Equal(t, want, readFile(t, path))
		require.NoFileExists(t, path+copySuffix)
		require.Contains(t, strings.Join(log.Take(), "\n"), "restored")
	})
}

// eachRelease runs test on a private copy of each release's torn file and recovery copy.
func eachRelease(t *testing.T, test func(t *testing.T, dir string)) {
	paths, err := filepath.Glob("../../../testdata/releases/*/torn.conf")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(paths), 2)
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) {
			dir := t.TempDir()
			for _, suffix := range []string{"", copySuffix} {
				require.NoError(t, os.WriteFile(filepath.Join(dir, "torn.conf"+suffix), []byte(readFile(t, path+suffix)), 0o600))
			}
			test(t, dir)
		})
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}
