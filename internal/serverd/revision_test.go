package serverd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-55.
func TestRevision(t *testing.T) {
	dir := t.TempDir()
	s := &supervisor{Options: Options{Argv: []string{"redis-server", filepath.Join(dir, "server.conf")}}}
	require.Empty(t, s.revision())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "manifest.json"), nil, 0o600))
	require.Equal(t, "0", s.revision())
	for text, want := range map[string]string{
		"version 1\nnumber 7\n": "7", "version 2\nnumber 7\n": "", "version 1\nnumber -1\n": "", "7\n": "", "": "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "revision"), []byte(text), 0o600))
		require.Equal(t, want, s.revision(), "%q", text)
	}
}
