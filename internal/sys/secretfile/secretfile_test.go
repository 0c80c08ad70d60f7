package secretfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// settle polls often enough for a change to be confirmed, and returns what was reported.
func settle(w *Watcher) (reloads int, errs []error) {
	for range 4 {
		reloaded, err := w.Poll()
		if reloaded {
			reloads++
		}
		if err != nil {
			errs = append(errs, err)
		}
	}
	return reloads, errs
}

// Rule: C-160.
func TestWatcher(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "password")
	// Kubernetes updates a mounted Secret by renaming a link to a new directory.
	publish := func(text string) {
		version, err := os.MkdirTemp(dir, "..version")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(version, "password"), []byte(text), 0o600))
		require.NoError(t, os.Symlink(version, filepath.Join(dir, "..next")))
		require.NoError(t, os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")))
	}
	publish("changed before Watch\n")
	require.NoError(t, os.Symlink("..data/password", path))
	w := Watch(conf.SecretFile{Setting: conf.AuthPassFile, Path: path, Values: []conf.Secret{conf.NewSecret("first")}})

	for _, step := range []struct {
		name          string
		change        func()
		reloads, errs int
		password      string
	}{
		{"early change", func() {}, 1, 0, "changed before Watch"},
		{"swap", func() { publish("new\r\n") }, 1, 0, "new"},
		{"same content", func() { publish("new") }, 0, 0, "new"},
		{"empty", func() { publish("\n") }, 0, 1, "new"},
		{"missing", func() { require.NoError(t, os.Remove(filepath.Join(dir, "..data"))) }, 0, 1, "new"},
		{"restored", func() { publish("new") }, 1, 0, "new"},
	} {
		step.change()
		reloads, errs := settle(w)
		require.Equal(t, step.reloads, reloads, step.name)
		require.Len(t, errs, step.errs, step.name)
		require.Equal(t, []conf.Secret{conf.NewSecret(step.password)}, w.File.Values, step.name)
	}
}
