package serverd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-102.
func TestMasterContinuesItsFileAfterAStartFromTheSnapshot(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	h.stopCleanly()
	h.configure(withAOF)
	h.mayServeAtStart = true
	require.NoError(t, h.chooseData())
	require.True(t, h.loadsSnapshot())

	// The server writes to its temporary file, and then the host loses power.
	require.NoError(t, os.WriteFile(h.data.files.temporaryPart(), []byte(setCommand), 0o600))
	h.start(withAOF)
	require.False(t, h.loadsSnapshot())
	require.NoFileExists(t, h.data.files.temporaryPart(), "the server would empty it at its next full sync")
	parts, err := h.data.files.appendedFiles()
	require.NoError(t, err)
	require.Len(t, parts, 2)
	require.Equal(t, "appendonly.aof.2.incr.aof", filepath.Base(parts[1]))
	written, err := os.ReadFile(parts[1])
	require.NoError(t, err)
	require.Equal(t, setCommand, string(written))
}

// Rule: M-73.
func TestFilesAreOutdatedOnlyDuringTheRewriteAfterAFullSync(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	isOutdatedAt := func(info string) bool {
		h.poll(info)
		return h.outdatedFiles() != ""
	}
	require.False(t, isOutdatedAt("aof_rewrite_in_progress:1"), "a routine rewrite")
	require.True(t, isOutdatedAt("master_sync_in_progress:1"))
	require.True(t, isOutdatedAt("aof_rewrite_scheduled:1"))
	require.False(t, isOutdatedAt(""))

	require.NoError(t, os.WriteFile(h.data.files.temporaryPart(), nil, 0o600))
	require.True(t, isOutdatedAt("aof_rewrite_in_progress:1"), "a sync between two polls")
	require.False(t, isOutdatedAt(""))
}
