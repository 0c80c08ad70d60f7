package serverd

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	writeFails = "aof_last_write_status:err"
	withGap    = setCommand + lostBlock + setCommand
)

// checkFile takes one step of repairAppendOnly, and returns the rewrites so far and the finding.
func (h *host) checkFile(info string) (rewrites int, finding string) {
	h.rewriteIfNeeded(h.t.Context(), reply.InfoFields(infoReply(info).Str))
	h.register(h.t.Context())
	return h.rewriter.attempts, h.sentinels[0].condition(membership.RewriteNeeded)
}

// replaceIncrement gives the file a new identity, as a rewrite or an operator does.
func (h *host) replaceIncrement(text string) {
	h.write("new", text)
	require.NoError(h.t, os.Rename(h.path("new"), h.path(incrementFile)))
}

// Rule: M-29.
func TestFailedWriteIsAFindingUntilTheFileIsRewritten(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	h.server.set("BGREWRITEAOF", resp.Err("ERR Can't execute an AOF background rewriting"))
	for _, step := range []struct {
		info     string
		rewrites int
		finding  string
	}{
		{"", 0, "^$"},
		{writeFails + " aof_enabled:0", 0, "^$"},
		{writeFails, 0, "may not be able to restart.* has 2 MB free$"},
		{"aof_rewrite_in_progress:1", 0, "may not be able to restart"},
		{"", 1, "rejects BGREWRITEAOF .ERR Can't.*Restart its service"},
		{"", 1, "rejects BGREWRITEAOF"},
	} {
		rewrites, finding := h.checkFile(step.info)
		require.Equal(t, step.rewrites, rewrites, step.info)
		require.Regexp(t, step.finding, finding, step.info)
	}
	require.Len(t, h.server.distinct("BGREWRITEAOF"), 1)
	h.replaceIncrement(setCommand)
	rewrites, finding := h.checkFile("")
	require.Zero(t, rewrites)
	require.Empty(t, finding)
}

// Rule: M-29.
func TestGapShowsAFailureThatNoPollHasSeen(t *testing.T) {
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	h.write(incrementFile, withGap)
	rewrites, _ := h.checkFile("")
	require.Zero(t, rewrites, "only an operator can have changed the file that the server has loaded")

	h.replaceIncrement(setCommand)
	rewrites, _ = h.checkFile("")
	require.Zero(t, rewrites)
	h.write(incrementFile, withGap)
	rewrites, _ = h.checkFile("")
	require.Equal(t, 1, rewrites)
}

// Rule: M-29.
func TestFailedRewriteIsRepeatedOnceTheDataFits(t *testing.T) {
	const failed = "aof_last_bgrewrite_status:err"
	h := newHost(t)
	h.writeAppendOnly()
	h.start(withAOF)
	rewrites, finding := h.checkFile(failed + " used_memory:1000000000000000000")
	require.Zero(t, rewrites)
	require.NotEmpty(t, finding)
	rewrites, _ = h.checkFile(failed)
	require.Equal(t, 1, rewrites)
	_, finding = h.checkFile("")
	require.Empty(t, finding)
}

// Rule: M-16, M-29.
func TestStopAfterAFailedWriteLeavesOnlyTheSnapshot(t *testing.T) {
	for status, layout := range map[int]string{0: "dump.rdb", 137: "aof dump.rdb.kept"} {
		h := newHost(t)
		h.start(withAOF)
		h.writeAppendOnly()
		h.write(incrementFile, withGap)
		require.NoError(t, h.tryFinalSnapshot(t.Context()))
		h.write("dump.rdb", emptySnapshot)
		h.recordExit(status)
		h.start(withAOF)
		h.poll("aof_enabled:0")
		require.Equal(t, layout, h.layout())
		require.Equal(t, !strings.Contains(layout, "aof"), h.loadsSnapshot())
	}
}

// Rule: M-29.
func TestStopWaitsForTheSnapshotIfNoFileWouldLoad(t *testing.T) {
	for name, tc := range map[string]struct {
		file, info string
		waits      bool
	}{
		"master":                  {withGap, "", true},
		"replica without a link":  {withGap, "role:slave master_link_status:down", true},
		"replica with a link":     {withGap, "role:slave master_link_status:up", false},
		"the file loads, for now": {setCommand, writeFails, false},
	} {
		h := newHost(t)
		h.start(withAOF)
		h.writeAppendOnly()
		h.write(incrementFile, tc.file)
		h.poll(tc.info)
		h.server.set("SHUTDOWN", resp.Err("ERR Errors trying to SHUTDOWN. Check logs."))
		running, exit := context.WithCancel(t.Context())
		var stopping sync.WaitGroup
		stopping.Go(func() { h.stopWithSnapshot(running) })
		require.Eventually(t, func() bool { return strings.Contains(h.log.String(), "stop") }, patience, time.Millisecond)
		require.Equal(t, tc.waits, strings.Contains(h.log.String(), "stops when it has saved a snapshot"), name)
		require.Equal(t, !tc.waits, strings.Contains(h.log.String(), "without a final snapshot"), name)
		exit()
		stopping.Wait()
		require.False(t, h.data.final, name)
	}
}
