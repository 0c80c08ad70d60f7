package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func infoWithErrors(count int64) *replication.Info {
	return &replication.Info{Role: replication.Replica, LinkUp: true, RejectedCommands: count}
}

// Rule: SY-19.
func TestRejectionsInTheFirstInfo(t *testing.T) {
	for name, tc := range map[string]struct {
		count                                int64
		isIncomplete, hasRejected, isUndated bool
	}{
		"no errors":                {count: 0, isIncomplete: true},
		"errors of unknown age":    {count: 2, isUndated: true},
		"found before the restart": {count: 2, isIncomplete: true, hasRejected: true},
	} {
		var r Rejections
		require.Equal(t, tc.hasRejected, r.Observe(infoWithErrors(tc.count), "", tc.isIncomplete), name)
		require.Equal(t, tc.isUndated, r.IsUndated(), name)
	}
}

// Rule: SY-29.
func TestOnlyACurrentReportRepairs(t *testing.T) {
	var r Rejections
	r.Observe(infoWithErrors(2), "", false)
	r.Mark()
	for count, want := range map[int64]bool{1: false, 2: true, 3: false} {
		require.Equal(t, want, r.IsRepairedBy(count), count)
	}
}

// Rule: SY-16.
func TestFileIsStaleUntilItsRewriteEnds(t *testing.T) {
	var s FullSyncs
	for k, step := range []struct {
		info                 replication.Info
		hasResynced, isStale bool
	}{
		{replication.Info{LinkUp: true}, false, false},
		{replication.Info{LinkUp: true, RewritingAOF: true}, false, false},
		{replication.Info{Syncing: true}, true, true},
		{replication.Info{LinkUp: true, RewritingAOF: true}, false, true},
		{replication.Info{LinkUp: true}, false, false},
	} {
		require.Equal(t, step.hasResynced, s.Observe(&step.info, ""), "step %d", k)
		require.Equal(t, step.isStale, s.HasStaleFile(), "step %d", k)
	}
}
