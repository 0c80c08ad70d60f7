package serverd

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

const (
	// streamInfo is a master at the position of streamLabel.
	streamInfo  = "repl_backlog_active:1 master_replid:0123456789abcdef0123456789abcdef01234567 master_repl_offset:255 "
	streamLabel = "0123456789abcdef0123456700000000000000ff"
	// loadedInfo is a server that has just loaded the files of writeAppendOnly.
	loadedInfo = "role:slave master_host:127.0.0.1 master_port:1 master_link_down_since_seconds:-1 slave_priority:2147483647 "
)

// stoppingGroup returns the master of a synchronous group whose Sentinels accept any label.
func stoppingGroup(t *testing.T, config, info string) *host {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(config)
	h.runID, h.synchronous, h.stopping = "this", true, true
	h.server.set("INFO", infoReply(streamInfo+info))
	h.report("sync-replicas 1 label accepted", h.sentinels...)
	return h
}

func (h *host) awaitsLabel() bool { return slices.Contains(h.config.arguments(""), "2147483647") }

// Rule: M-145.
func TestOnlyFilesThatReplayWellGetALabel(t *testing.T) {
	for _, tc := range []struct {
		name, config, info string
		labels             bool
	}{
		{"Redis 7.0", withAOF, "", true},
		{"Valkey 9.1", withAOF, "redis_version:7.2.4 valkey_version:9.1.0 module:name=lua,ver=1", true},
		{"Redis 6.2 extends TTLs", withAOF, "redis_version:6.2.0", false},
		{"Redis 7.4 loses hash fields", withAOF, "redis_version:7.4.0", false},
		{"Redis 8.8 loses hash fields", withAOF, "redis_version:8.8.0", false},
		{"a module", withAOF, "module:name=json,ver=1 module:name=lua,ver=1", false},
		{"the operator expects a snapshot", "appendonly yes\n" + withSnapshots, "", false},
		{"a pod of the chart", withAOF + "replica-announce-ip cache-0.default.svc.cluster.local", "", false},
		{"a failed write", withAOF, "aof_last_write_status:err", false},
		{"a failed rewrite", withAOF, "aof_last_bgrewrite_status:err", false},
		{"a running rewrite", withAOF, "aof_rewrite_in_progress:1", false},
		{"replaced files", withAOF, "aof_current_size:46", false},
		{"no backlog", withAOF, "repl_backlog_active:0", false},
	} {
		h := stoppingGroup(t, tc.config, tc.info)
		require.Equal(t, tc.labels, h.stopWithLabel(t.Context(), true), tc.name)
		require.Equal(t, tc.labels, len(h.server.commands("CLIENT PAUSE")) > 0, tc.name)
		require.Equal(t, tc.labels, len(h.server.commands("SHUTDOWN NOSAVE NOW")) == 1, tc.name)
		require.Empty(t, h.server.commands("REPLICAOF"), "a master that demotes itself can be promoted again")
	}
	require.False(t, replaysWell(infoReply(streamInfo+"aof_current_size:100000000").Str), "the replay would take long")
}

// Rule: M-145.
func TestMasterWithdrawsALabelThatIsNotAccepted(t *testing.T) {
	for _, verdict := range []string{"", "label refused", "label pending"} {
		h := stoppingGroup(t, withAOF, "")
		h.report("sync-replicas 1 "+verdict, h.sentinels[2])
		require.False(t, h.stopWithLabel(t.Context(), true), verdict)
		h.register(t.Context())
		require.Empty(t, h.sentinels[0].condition("label"))
		require.Empty(t, h.sentinels[0].condition("final-offset"))
	}
}

// Rule: M-145.
func TestReplicaUsesALabelOnlyAfterItsMaster(t *testing.T) {
	for report, labels := range map[string]bool{"label accepted final-offset 255": true, "label accepted": false, "label refused final-offset 255": false} {
		h := stoppingGroup(t, withAOF, "role:slave")
		h.report("sync-replicas 1 "+report, h.sentinels...)
		h.data.reports = h.register(t.Context())
		require.Equal(t, labels, h.stopWithLabel(t.Context(), false), report)
	}
}

// Rule: M-145, M-146.
func TestLabelIsUsedOnceAndOnlyForItsFiles(t *testing.T) {
	exit := func(h *host) { h.recordExit(0) }
	appendWrite := func(h *host) { h.write(incrementFile, setCommand+setCommand) }
	for _, tc := range []struct {
		name, info string
		steps      []func(*host)
		labels     bool
	}{
		{"a clean exit", "", []func(*host){exit}, true},
		{"a write that was buffered", "aof_buffer_length:27", []func(*host){appendWrite, exit}, true},
		{"a buffered write that was lost", "aof_buffer_length:27", []func(*host){exit}, false},
		{"a write after the position", "", []func(*host){appendWrite, exit}, false},
		{"a rewrite after the position", "", []func(*host){(*host).writeAppendOnly, exit}, false},
		{"a killed supervisor", "", nil, false},
		{"a failed exit", "", []func(*host){func(h *host) { h.recordExit(1) }}, false},
		{"other files of the same size", "", []func(*host){exit, (*host).writeAppendOnly}, false},
		{"0.8.0 has run meanwhile", "", []func(*host){exit, appendWrite}, false},
		{"a second start", "", []func(*host){exit, func(h *host) { h.start(withAOF) }}, false},
	} {
		h := stoppingGroup(t, withAOF, tc.info)
		require.True(t, h.stopWithLabel(t.Context(), true), tc.name)
		require.Equal(t, streamLabel, h.sentinels[0].condition("label"))
		for _, step := range tc.steps {
			step(h)
		}
		h.start(withAOF)
		require.Equal(t, tc.labels, h.awaitsLabel(), tc.name)
		require.Equal(t, tc.labels, h.data.label.name == streamLabel, tc.name)
		require.False(t, h.loadsSnapshot())
	}
}

// Rule: M-146.
func TestStartedServerGetsOnlyAConfirmedLabel(t *testing.T) {
	for _, tc := range []struct {
		name, verdict, info string
		labels, settles     bool
	}{
		{"accepted", "label accepted", "", true, true},
		{"loading", "label accepted", "loading:1", false, false},
		{"a host is missing", "label pending", "", false, false},
		{"a Sentinel of 0.8.0", "", "", false, true},
		{"it has a role", "label pending", "master_port:7001", false, true},
		{"it has replicated", "label accepted", "master_link_down_since_seconds:1", false, true},
		{"it has an offset", "label accepted", "master_repl_offset:1", false, true},
		{"it has truncated its file", "label accepted", "aof_current_size:18", false, true},
	} {
		h := stoppingGroup(t, withAOF, "")
		require.True(t, h.stopWithLabel(t.Context(), true))
		h.recordExit(0)
		h.start(withAOF)
		h.report("sync-replicas 1 "+tc.verdict, h.sentinels[2])
		h.data.reports = h.register(t.Context())
		h.server.on("EXEC", func() resp.Value {
			h.server.set("INFO", infoReply(loadedInfo+"master_link_status:up"))
			return resp.OK
		})
		h.poll(loadedInfo + tc.info)
		require.Equal(t, tc.labels, len(h.server.commands("EXEC")) == 1, tc.name)
		require.Equal(t, tc.settles, strings.Join(h.server.distinct("CONFIG SET replica"), "") == "CONFIG SET replica-priority 100", tc.name)
	}
}

// Rule: M-145.
func TestLabelledStopLeavesNoOutdatedSnapshot(t *testing.T) {
	for _, isOwn := range []bool{true, false} {
		h := stoppingGroup(t, withAOF, "")
		h.write("dump.rdb", "older data")
		if isOwn {
			h.setRecord(snapshotRecord{Snapshot: stampOf(h.path("dump.rdb"))})
		}
		require.True(t, h.stopWithLabel(t.Context(), true))
		h.recordExit(0)
		require.Equal(t, !isOwn, stampOf(h.path("dump.rdb")).exists(), "only an operator's snapshot stays")
		h.start(withAOF)
		require.True(t, h.awaitsLabel())
	}
}

// Rule: M-146.
func TestLabelledFilesAreNotIgnoredForASnapshot(t *testing.T) {
	for _, tc := range []struct {
		name, config string
		whileDown    func(*host)
		starts       bool
	}{
		{"a change to snapshots", withSnapshots, func(*host) {}, false},
		{"a restored snapshot", withSnapshots, func(h *host) { h.write("dump.rdb", "a backup") }, true},
		{"the files were moved away", withSnapshots, func(h *host) { require.NoError(t, os.Remove(h.data.files.manifest)) }, true},
		{"no persistence", "save ''\n", func(*host) {}, true},
	} {
		h := stoppingGroup(t, withAOF, "")
		require.True(t, h.stopWithLabel(t.Context(), true))
		h.recordExit(0)
		tc.whileDown(h)
		if tc.starts {
			require.NoError(t, h.tryStart(tc.config), tc.name)
			continue
		}
		for range 2 { // the service manager repeats the start
			require.ErrorContains(t, h.tryStart(tc.config), "appendonly yes", tc.name)
		}
		h.start("appendonly yes\n" + withSnapshots)
		require.True(t, h.awaitsLabel(), tc.name)
	}
}

// Rule: M-19, M-146.
func TestDamagedFilesKeepTheirLabelUntilTheyAreSetAside(t *testing.T) {
	needServer(t)
	h := stoppingGroup(t, withAOF, "")
	h.write(incrementFile, setCommand+lostBlock+setCommand)
	files, err := h.data.files.appendOnly()
	require.NoError(t, err)
	h.setRecord(snapshotRecord{Labelled: labelledFiles{Label: streamLabel, Files: files}})
	for _, report := range []string{"label pending", "reliance spare"} {
		h.report(report, h.sentinels...)
		h.start(withAOF)
		h.handleFailedStart(t.Context(), 1, true, "")
		require.Equal(t, streamLabel, h.sentinels[0].condition("label"), report)
	}
	h.start(withAOF)
	require.False(t, h.awaitsLabel())
}
