package serverd

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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
