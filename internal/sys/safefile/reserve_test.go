package safefile

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// fullDisk cannot create a file.
type fullDisk struct{ OSDisk }

func (d fullDisk) Open(name string, flag int, perm fs.FileMode) (File, error) {
	if flag&os.O_EXCL != 0 {
		return nil, syscall.ENOSPC
	}
	return d.OSDisk.Open(name, flag&^os.O_CREATE, perm)
}

func contentOf(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

// Rule: R-8.
func TestReserveServesRepeatedSavesOnAFullDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux exchanges two names")
	}
	path := filepath.Join(t.TempDir(), "s.conf")
	require.NoError(t, os.WriteFile(path, []byte("password"), 0o640))
	s, _ := newTestWriter(fullDisk{})
	require.ErrorIs(t, s.Save(path, []byte("new")), syscall.ENOSPC)
	require.ErrorIs(t, s.Probe(path), syscall.ENOSPC)

	s.disk = OSDisk{}
	s.Reserve(path, len("password"))
	s.disk = fullDisk{}
	require.NoError(t, s.Probe(path))
	for _, content := range []string{"a longer content", "short", "third"} {
		require.NoError(t, s.Save(path, []byte(content)))
		s.Reserve(path, len(content))
		require.Equal(t, content, contentOf(t, path))
		require.Equal(t, string(make([]byte, len(content)+reserveMargin)), contentOf(t, path+reserveSuffix))
		mode, err := s.disk.Mode(path)
		require.NoError(t, err)
		require.Equal(t, fs.FileMode(0o640), mode)
	}
}

// Rule.
func TestReserveOutlastsWritesInPlace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.conf")
	require.NoError(t, os.WriteFile(path, []byte("old"), 0o600))
	s, _ := newTestWriter(OSDisk{})
	s.KeepOwner()
	s.Reserve(path, 3)
	s.disk = fullDisk{}
	for _, content := range []string{"first", "second", "third"} {
		require.NoError(t, s.Save(path, []byte(content)))
		require.Equal(t, content, contentOf(t, path))
		require.NoFileExists(t, path+copySuffix)
	}
}

// Rule: R-8, C-108.
func TestLinkedFileDoesNotBecomeTheReserve(t *testing.T) {
	for _, link := range []func(target, name string) error{os.Symlink, os.Link} {
		dir := t.TempDir()
		path, target := filepath.Join(dir, "s.conf"), filepath.Join(dir, "target")
		require.NoError(t, os.WriteFile(target, []byte("old"), 0o600))
		require.NoError(t, link(target, path))
		s, _ := newTestWriter(OSDisk{})
		s.Reserve(path, 3)
		s.disk = fullDisk{}
		require.NoError(t, s.Save(path, []byte("new")))
		s.Reserve(path, 3)
		require.Equal(t, "new", contentOf(t, path))
		require.Equal(t, "old", contentOf(t, target))
	}
}
