package safefile

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/memdisk"
)

const draftedPath = "/d/s.conf"

// Rule: R-27.
func TestSaveUsesAMatchingDraft(t *testing.T) {
	d := memdisk.New(map[string]string{draftedPath: "old"})
	s, log := newTestWriter(d)
	s.Prepare(draftedPath, []byte("new"))
	s.Prepare(draftedPath, []byte("new"))
	require.Equal(t, 1, d.Count("sync"), "an identical draft is written once")
	require.Equal(t, "old", d.Content(draftedPath))

	require.NoError(t, s.Save(draftedPath, []byte("new")))
	require.Equal(t, 1, d.Count("sync"), "Save does not flush the content again")
	d.PowerLoss(true)
	require.Equal(t, "new", d.Content(draftedPath))
	require.Equal(t, []string{draftedPath}, d.Names())

	s.Discard(draftedPath)
	require.Equal(t, d.Count("create")+d.Count("open"), d.Count("close"), "every file is closed")
	require.Empty(t, log.Take())
}

// Rule.
func TestSaveRejectsAnUnsuitableDraft(t *testing.T) {
	for name, interfere := range map[string]func(s *Writer, path string) error{
		"wrong prediction":         func(s *Writer, path string) error { s.Prepare(path, []byte("other")); return nil },
		"config file made private": func(_ *Writer, path string) error { return os.Chmod(path, 0o600) },
		"draft deleted":            func(_ *Writer, path string) error { return os.Remove(path + draftSuffix) },
		"draft edited":             func(_ *Writer, path string) error { return os.WriteFile(path+draftSuffix, []byte("bad"), 0o644) },
		"draft writable by others": func(_ *Writer, path string) error { return os.Chmod(path+draftSuffix, 0o666) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "s.conf")
			require.NoError(t, os.WriteFile(path, []byte("old"), 0o644))
			s, log := newTestWriter(OSDisk{})
			s.Prepare(path, []byte("new"))
			require.FileExists(t, path+draftSuffix)
			require.NoError(t, interfere(s, path))
			before, err := os.Stat(path)
			require.NoError(t, err)

			require.NoError(t, s.Save(path, []byte("new")))
			data, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, "new", string(data))
			after, err := os.Stat(path)
			require.NoError(t, err)
			require.Equal(t, before.Mode(), after.Mode())
			require.NoFileExists(t, path+draftSuffix)
			require.Empty(t, log.Take())
		})
	}
}

// Rule: R-27.
func TestFailedPrepareLeavesNoTrace(t *testing.T) {
	for _, op := range []string{"create", "write", "sync", "chmod", "close"} {
		t.Run(op, func(t *testing.T) {
			d := memdisk.New(map[string]string{draftedPath: "old"})
			s, log := newTestWriter(d)
			d.SetFault(memdisk.Failing(op, syscall.EIO))
			s.Prepare(draftedPath, []byte("new"))
			require.Equal(t, []string{draftedPath}, d.Names())
			require.Empty(t, log.Take())

			d.SetFault(nil)
			require.NoError(t, s.Save(draftedPath, []byte("new")))
			d.PowerLoss(true)
			require.Equal(t, "new", d.Content(draftedPath))
		})
	}
}

// Rule.
func TestDraftOfABindMountedFile(t *testing.T) {
	d := memdisk.New(map[string]string{draftedPath: "old"})
	d.SetFault(func(op, name string) error {
		if op == "rename" && name == draftedPath {
			return syscall.EBUSY
		}
		return nil
	})
	s, _ := newTestWriter(d)
	s.Prepare(draftedPath, []byte("new"))
	require.NoError(t, s.Save(draftedPath, []byte("new")))
	require.Equal(t, "new", d.Synced(draftedPath))
	require.Equal(t, []string{draftedPath}, d.Names())
}
