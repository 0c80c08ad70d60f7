package serverd

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: M-16.
func TestFinalSnapshotNeedsMatchingAppendOnlyFiles(t *testing.T) {
	for _, tc := range []struct {
		name, config, info, deleted string
		saves                       bool
	}{
		{"matching files", withAOF, "", "", true},
		{"uncounted first base file", withAOF, "aof_base_size:0 aof_current_size:27", "", true},
		{"Redis 6.2 has no manifest", withAOF, "redis_version:6.2.0 aof_current_size:0", manifestFile, true},
		{"smaller files were restored", withAOF, "aof_current_size:46", "", false},
		{"larger files were restored", withAOF, "aof_current_size:44", "", false},
		{"the files were moved away", withAOF, "aof_current_size:0", manifestFile, false},
		{"turned off at run time", withAOF, "aof_enabled:0", "", false},
		{"turned on only at run time", withSnapshots, "", "", false},
		{"loading", withAOF, "loading:1 aof_rewrite_scheduled:1", "", false},
		{"failing rewrites", withAOF, "aof_last_bgrewrite_status:err aof_rewrite_scheduled:1", "", true},
		{"CONFIG is renamed", withAOF + "rename-command CONFIG ''", "", "", false},
	} {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(tc.config)
		if tc.deleted != "" {
			require.NoError(t, os.Remove(h.path(tc.deleted)))
		}
		h.server.set("INFO", infoReply(tc.info))
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		err := h.tryFinalSnapshot(ctx)
		require.NoError(t, ctx.Err(), tc.name)
		cancel()
		require.Equal(t, tc.saves, len(h.server.commands("SHUTDOWN SAVE")) == 1, "%s: %v", tc.name, err)
	}
}

// Rule: M-16.
func TestStopWaitsForARewrite(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	isWaiting := func() bool { return strings.Contains(*h.notReady.Load(), "when it has rewritten") }
	h.server.on("INFO", func() resp.Value {
		if isWaiting() {
			return infoReply("")
		}
		return infoReply("aof_rewrite_in_progress:1")
	})
	require.NoError(t, h.tryFinalSnapshot(t.Context()))
	require.True(t, isWaiting())
	require.Len(t, h.server.commands("SHUTDOWN SAVE"), 1)
}

// Rule: M-16.
func TestStopPreservesABackupThatWasCopiedInMeanwhile(t *testing.T) {
	for _, config := range []string{withAOF, withSnapshots} {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(config)
		h.poll("")
		h.poll("")
		h.write("dump.rdb", "backup")
		require.NoError(t, h.tryFinalSnapshot(t.Context()))
		require.NoError(t, h.tryFinalSnapshot(t.Context()))
		require.Equal(t, "aof dump.rdb dump.rdb.kept", h.layout())
		kept, err := filepath.Glob(h.path("dump.rdb.kept-*"))
		require.NoError(t, err)
		require.Equal(t, "backup", h.read(filepath.Base(kept[0])))
	}
}

// Rule: M-16.
func TestSnapshotIsFinalOnlyAfterASuccessfulSave(t *testing.T) {
	for _, tc := range []struct {
		name                  string
		isRefused, isReplaced bool
		status                int
	}{
		{"the server stops later through SIGTERM", true, true, 0},
		{"the server is killed", false, true, 137},
		{"the server leaves an older snapshot", false, false, 0},
	} {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(withAOF)
		h.saveSnapshot("")
		h.poll("")
		if tc.isRefused {
			h.server.set("SHUTDOWN", resp.Err("ERR Errors trying to SHUTDOWN. Check logs."))
			h.stopWithSnapshot(t.Context())
		} else {
			require.NoError(t, h.tryFinalSnapshot(t.Context()))
		}
		require.Len(t, h.server.commands("SHUTDOWN"), 1, tc.name)
		if tc.isReplaced {
			h.write("dump.rdb", emptySnapshot)
		}
		h.recordExit(tc.status)
		h.start(withAOF)
		require.False(t, h.loadsSnapshot(), tc.name)
	}
}

// Rule: M-16.
func TestRecordIsRemovedIfItsFilesCannotBeSynced(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	require.NoError(t, os.Symlink("appendonly.aof", h.path("appendonly.aof"))) // it cannot be opened
	h.stopCleanly()
	require.NoFileExists(t, h.path("dump.rdb.gosentinel"))
	require.Contains(t, h.log.String(), "cannot record the origin of the snapshot")
}
