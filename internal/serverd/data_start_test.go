package serverd

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: M-15, M-16.
func TestStartLoadsTheNewestDataAndKeepsUnknownSnapshots(t *testing.T) {
	const renamed = "rename-command CONFIG ''\n"
	type steps []func(*host)
	aof, final := (*host).writeAppendOnly, (*host).stopCleanly
	file := func(name, text string) func(*host) { return func(h *host) { h.write(name, text) } }
	backup := file("dump.rdb", "backup")
	own := func(h *host) { h.saveSnapshot("") }
	crash := func(h *host) {
		h.start(withAOF)
		h.recordExit(1)
	}
	laterFormat := func(h *host) {
		h.write("dump.rdb.gosentinel", strings.Replace(h.read("dump.rdb.gosentinel"), `"version":1`, `"version":2`, 1))
	}
	directory := func(h *host) { require.NoError(t, os.Mkdir(h.path("dump.rdb"), 0o700)) }
	for _, tc := range []struct {
		name, config  string
		history       steps
		layout        string
		loadsSnapshot bool
	}{
		{"only a backup", withAOF, steps{backup}, "dump.rdb", true},
		{"backup and append-only files", withAOF, steps{aof, backup}, "aof dump.rdb.kept", false},
		{"backup and an empty Redis 6.2 file", withAOF, steps{file("appendonly.aof", ""), backup}, "dump.rdb", true},
		{"backup and a Redis 6.2 file", withAOF, steps{file("appendonly.aof", setCommand), backup}, "dump.rdb.kept", false},
		{"own snapshot", withAOF, steps{aof, own}, "aof dump.rdb", false},
		{"final snapshot", withAOF, steps{aof, final}, "aof dump.rdb", true},
		{"writes after the final snapshot", withAOF, steps{aof, final, file(incrementFile, setCommand+setCommand)}, "aof dump.rdb", false},
		{"backup over the final snapshot", withAOF, steps{aof, final, backup}, "aof dump.rdb.kept", false},
		{"crash while loading the final snapshot", withAOF, steps{aof, final, crash}, "aof dump.rdb", false},
		{"record of a later release", withAOF, steps{aof, final, laterFormat}, "aof dump.rdb.kept", false},
		{"final snapshot without CONFIG", withAOF + renamed, steps{aof, final}, "aof dump.rdb", false},
		{"directory instead of a snapshot", withAOF, steps{aof, directory}, "aof dump.rdb", false},
		{"backup with save points", withSnapshots, steps{backup}, "dump.rdb", false},
		{"backup with default save points", "", steps{backup}, "dump.rdb", false},
		{"backup with a save on exit", withNothing + "shutdown-on-sigterm save", steps{backup}, "dump.rdb", false},
		{"backup without persistence", withNothing, steps{backup}, "dump.rdb.kept", false},
		{"own snapshot without persistence", withNothing, steps{own}, "dump.rdb.unused", false},
	} {
		h := newHost(t)
		h.start(withAOF)
		for _, step := range tc.history {
			step(h)
		}
		h.start(tc.config)
		require.Equal(t, tc.layout, h.layout(), tc.name)
		require.Equal(t, tc.loadsSnapshot, h.loadsSnapshot(), tc.name)
	}

	h := newHost(t)
	backup(h)
	require.ErrorContains(t, h.tryStart(withAOF+renamed), "CONFIG is renamed", "the server would run without an append-only file")
}

// Rule: M-16.
func TestSnapshotIsTheServersOwnOnlyAfterASaveOrSync(t *testing.T) {
	for _, tc := range []struct{ before, after, layout string }{
		{"", "", "dump.rdb.kept"},
		{"", "rdb_saves:1", "dump.rdb.unused"},
		{"", "master_replid:other", "dump.rdb.unused"},
		{"master_sync_in_progress:1", "", "dump.rdb.unused"},
	} {
		h := newHost(t)
		h.start(withNothing)
		h.poll("")
		h.poll(tc.before)
		h.write("dump.rdb", emptySnapshot)
		h.poll(tc.after)
		h.start(withNothing)
		require.Equal(t, tc.layout, h.layout(), "%+v", tc)
	}
}

// Rule: M-15.
func TestServerIsNotDurableUntilItsAppendOnlyFileIsComplete(t *testing.T) {
	const enable, restore = "CONFIG SET appendonly yes", "CONFIG SET replica-priority 7"
	h := newHost(t)
	h.write("dump.rdb", emptySnapshot)
	h.start(withAOF + "replica-priority 7")
	require.Contains(t, h.config.arguments(""), "2147483647")
	for _, step := range []struct {
		info, reason string
		sent         []string
	}{
		{"aof_enabled:0 loading:1", "loading its snapshot", nil},
		{"aof_enabled:0", textWriting, []string{enable}},
		{"aof_rewrite_scheduled:1", textWriting, []string{enable}},
		{"aof_rewrite_in_progress:1", textWriting, []string{enable}},
		{"aof_last_bgrewrite_status:err", "cannot write its append-only file", []string{enable}},
	} {
		h.server.set("INFO", infoReply(step.info))
		require.Contains(t, h.checkReadiness(t.Context()), step.reason, step.info)
		require.Equal(t, step.sent, h.server.distinct("CONFIG"), step.info)
	}
	h.server.set("INFO", infoReply("role:slave slave_priority:2147483647"))
	require.Empty(t, h.checkReadiness(t.Context()))
	require.Equal(t, []string{enable, restore}, h.server.distinct("CONFIG"))
	require.Equal(t, "dump.rdb", h.layout(), "a backup is never deleted")

	h.start(withAOF + "replica-priority 0")
	require.NotContains(t, h.config.arguments(""), "--replica-priority", "the server must stay unpromotable")
}

// Rule: M-15.
func TestFinalSnapshotIsDeletedOnlyWithoutSavePoints(t *testing.T) {
	for config, layout := range map[string]string{withAOF: "aof", withAOF + withSnapshots: "aof dump.rdb"} {
		h := newHost(t)
		h.writeAppendOnly()
		h.start(config)
		h.stopCleanly()
		h.start(config)
		h.poll("aof_enabled:0")
		require.Equal(t, layout, h.layout())
	}
}

// Rule: M-25.
func TestOnlyAnUnassignedFormerMasterGetsABacklog(t *testing.T) {
	const replica = "aof_enabled:0 role:slave master_host:127.0.0.1 master_link_status:up repl_backlog_active:0 master_port:"
	for _, tc := range []struct {
		syncReplicas, masterPort string
		isRepointed              bool
	}{{"1", "1", true}, {"0", "1", false}, {"1", "7001", false}} {
		h := newHost(t)
		h.report("sync-replicas "+tc.syncReplicas, h.sentinels...)
		h.writeAppendOnly()
		h.start(withAOF)
		h.register(t.Context())
		h.stopCleanly()
		h.start(withAOF)
		h.poll(replica + tc.masterPort)
		sent := h.server.commands("REPLICAOF")
		if !tc.isRepointed {
			require.Empty(t, sent, "%+v", tc)
			continue
		}
		require.Len(t, sent, 2)
		require.Equal(t, "REPLICAOF 127.0.0.1 1", sent[1])
		require.Contains(t, h.log.String(), "has not synchronized")
	}
}

// A new connection would let REPLICAOF undo a role that a Sentinel has just assigned.
//
// Rule: M-25.
func TestBacklogClientConnectsOnlyOnce(t *testing.T) {
	h, other := newHost(t), newHost(t)
	h.start("")
	h.server.set("PING", resp.Status("PONG"))
	client := h.newSingleConnection()
	defer client.Close()
	_, err := client.Ask(t.Context(), h.socket, "PING")
	require.NoError(t, err)
	_, err = client.Ask(t.Context(), other.socket, "PING")
	require.Error(t, err)
	require.Empty(t, other.server.commands(""))
}
