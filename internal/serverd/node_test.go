package serverd

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
)

// Rule: M-102.
func TestOnlyACompleteTableCounts(t *testing.T) {
	c := &serverConfig{values: map[string][]string{"dir": {t.TempDir()}}}
	hasTable := func() bool {
		has, err := c.hasTable()
		require.NoError(t, err)
		return has
	}
	require.False(t, hasTable())
	table := strings.Repeat("a", 40) + " 10.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-5460\nvars currentEpoch 3 lastVoteEpoch 0\n"
	for size := range len(table) + 1 {
		for _, tail := range []string{"", strings.Repeat("\x00", len(table)-size)} {
			require.NoError(t, os.WriteFile(c.tablePath(), []byte(table[:size]+tail), 0o600))
			require.Equal(t, size == len(table), hasTable(), size)
		}
	}

	s := &supervisor{Options: Options{Log: slog.New(slog.DiscardHandler)}, config: c}
	copying, stop := context.WithCancel(t.Context())
	go s.copyTable(copying, c.tablePath())
	require.Eventually(t, func() bool { return stampOf(c.tablePath() + copySuffix).exists() }, time.Minute, fastPoll)
	stop()
	require.NoError(t, os.WriteFile(c.tablePath(), []byte(table+"rest of a longer table"), 0o600))
	require.NoError(t, s.restoreTable())
	restored, err := os.ReadFile(c.tablePath())
	require.NoError(t, err)
	require.Equal(t, table, string(restored))
	require.NoError(t, os.Remove(c.tablePath()))
	require.False(t, hasTable(), "an operator has reset the node")
}

// Rule: M-101.
func TestNodeNeedsAShardAndNoJournal(t *testing.T) {
	s := &supervisor{Options: Options{Master: "mymaster"}, config: &serverConfig{values: map[string][]string{"cluster-enabled": {"yes"}}}}
	require.ErrorContains(t, s.checkNode(), "--master CLUSTER/SHARD")
	s.Master = "shop/s1"
	require.NoError(t, s.checkNode())
	s.Journal.Age = 1
	require.ErrorContains(t, s.checkNode(), "no journal")
}

// Rule: M-102.
func TestShortenedFileCountsAsLost(t *testing.T) {
	c := &serverConfig{values: map[string][]string{"dir": {t.TempDir()}, "appendonly": {"yes"}}}
	files := c.dataFiles()
	s := &supervisor{Options: Options{Master: "shop/s1", Log: slog.New(slog.DiscardHandler)}, config: c, data: dataState{files: files}}
	const name = "appendonly.aof.2.incr.aof"
	path := filepath.Join(filepath.Dir(files.manifest), name)
	require.NoError(t, os.Mkdir(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(files.manifest, []byte("file appendonly.aof.1.incr.aof seq 1 type i\nfile "+name+" seq 2 type i\n"), 0o600))
	require.NoError(t, os.WriteFile(path, make([]byte, 100), 0o600))
	exited, exit := context.WithCancel(t.Context())
	exit()
	s.trackSynced(exited, files)
	require.NoFileExists(t, files.syncedPath(), "the server has not loaded the file")
	s.hasLoaded.Store(true)
	s.trackSynced(exited, files)
	for size, isComplete := range map[int64]bool{99: false, 100: true, 101: true} {
		require.NoError(t, os.Truncate(path, size))
		require.Equal(t, isComplete, s.hasNodeData(), size)
	}

	require.NoError(t, os.Truncate(path, 50))
	c.values["appendfsync"] = []string{"no"}
	require.True(t, s.hasNodeData(), "nothing keeps the record current")
	delete(c.values, "appendfsync")
	require.Regexp(t, "writes from "+name+".*failover shop/s1.*`rm /.*aof.synced`", withStep(s.explainLoss(membership.StartingNode{HasTable: true})))
	require.NotContains(t, withStep(s.explainLoss(membership.StartingNode{})), "rm ", "that would not start it")
	for record, want := range map[string]string{
		`{"version":1,"name":"` + name + `","size":51}`: name,
		`{"version":2,"name":"` + name + `","size":51}`: "",
		`{"version":1,"name":"rewritten","size":51}`:    "",
		"\x00\x00": "",
	} {
		require.NoError(t, os.WriteFile(files.syncedPath(), []byte(record), 0o600))
		require.Equal(t, want, files.shortenedFile(), record)
	}

	require.NoError(t, os.WriteFile(files.snapshot, []byte("older"), 0o600))
	s.trackSynced(exited, files)
	require.NoError(t, os.Remove(files.manifest))
	require.False(t, s.hasNodeData())
}

// Rule: M-105.
func TestOldDiskWaitsAlthoughNoSentinelKnowsTheMaster(t *testing.T) {
	for record, wantsStart := range map[string]bool{
		"version 1\nepoch 4\n": false, "version 1\nepoch 3\n": true, "version 2\nepoch 4\n": true, "": true,
	} {
		h := newHost(t)
		h.options.Master, h.options.FormingFile = "shop/s1", h.path("work/forming")
		for _, node := range h.sentinels {
			node.set("SENTINEL REGISTER", resp.Err("ERR No such master with that name"))
		}
		h.write("work/recreated.s1", record)
		h.write("nodes.conf", strings.Repeat("a", 40)+" 10.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-5460\nvars currentEpoch 3 lastVoteEpoch 0\n")
		h.start("cluster-enabled yes\n" + withNothing)
		stop := make(chan os.Signal, 1)
		stop <- syscall.SIGTERM
		starts, err := h.awaitSafeStart(stop)
		require.NoError(t, err)
		require.Equal(t, wantsStart, starts, record)
		require.Equal(t, !wantsStart, strings.Contains(h.log.String(), "before its shard was recreated"), record)
		require.FileExists(t, h.path("nodes.conf"))
	}
}
