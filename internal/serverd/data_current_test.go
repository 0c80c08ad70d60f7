package serverd

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-102.
func TestRestartedMasterPausesWritesUntilItsFirstRewriteEnds(t *testing.T) {
	restart := func(mayServe bool) *host {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(withAOF + "save 3600 1\n") // the snapshot then outlasts the start
		h.stopCleanly()
		h.mayServeAtStart = mayServe
		require.NoError(t, h.chooseData())
		h.poll("role:master aof_enabled:0")
		return h
	}
	require.Empty(t, restart(false).server.commands("CLIENT PAUSE"))

	h := restart(true)
	h.poll("role:master aof_enabled:1 aof_last_bgrewrite_status:ok aof_rewrite_in_progress:1")
	require.Len(t, h.server.commands("CLIENT PAUSE"), 2)
	require.Empty(t, h.server.commands("CLIENT UNPAUSE"))
	h.poll("role:master aof_enabled:1 aof_last_bgrewrite_status:ok")
	require.Len(t, h.server.commands("CLIENT UNPAUSE"), 1)

	h = restart(true)
	h.poll("role:master aof_enabled:1 aof_last_bgrewrite_status:err")
	require.Len(t, h.server.commands("SHUTDOWN NOSAVE"), 1)
	h.start(withAOF)
	require.False(t, h.loadsSnapshot())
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

	h.start(withAOF)
	require.False(t, isOutdatedAt("aof_rewrite_in_progress:1"), "the temporary file was an earlier process's")
}
