package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: SY-21.
func TestCheckpointsAreOldEnough(t *testing.T) {
	var c Checkpoints
	for second, want := range []int64{0, 0, 100, 100, 300, 300, 500} {
		c.Observe("a", int64(100+100*second), time.Duration(second)*time.Second)
		require.Equal(t, want, c.Due(), "after %d s", second)
	}
	c.Observe("b", 900, time.Minute)
	require.Zero(t, c.Due(), "the offsets of another master cannot be compared")
}

// Rule: SY-22.
func TestResyncs(t *testing.T) {
	var r Resyncs
	now := time.Hour
	observe := func(syncs, dropped int, linked bool) {
		now += stableLink / 2
		r.Observe("run", fmt.Sprintf("\r\nsync_full:%d\r\nclient_output_buffer_limit_disconnections:%d\r\n", syncs, dropped), linked, now)
	}
	for syncs := range 9 {
		observe(syncs, 7, true)
	}
	for range 9 {
		observe(10, 7, false)
	}
	problem := func(info string) string {
		cause, step := r.Problem(info, "", "")
		return cause + step
	}
	require.Empty(t, problem(""), "the syncs of other replicas, and one slow sync")
	for syncs := range loopSyncs {
		observe(11+syncs, 7, false)
	}
	require.Contains(t, problem(""), "Read the logs")
	require.Contains(t, problem("\naof_last_bgrewrite_status:err\r\n"), "cannot write its files")
	observe(20, 8, true)
	require.Contains(t, problem(""), "overflows")
	observe(20, 8, true)
	require.Empty(t, problem(""))
}

func TestLoadedPercent(t *testing.T) {
	require.EqualValues(t, 42, LoadedPercent("\r\nother_loading_loaded_perc:1\r\nloading_loaded_perc:42.99\r\n"))
	require.Zero(t, LoadedPercent("\r\nloading_loaded_perc:-nan\r\n"))
}
