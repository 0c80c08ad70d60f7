package serverd

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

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

	h.start(withAOF)
	require.False(t, isOutdatedAt("aof_rewrite_in_progress:1"), "the temporary file was an earlier process's")
}
