package scripts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: B-924.
func TestExit(t *testing.T) {
	for _, tc := range []struct {
		name                          string
		earlierAttempts, code, signal int
		failed                        bool
		due                           time.Duration
	}{
		{"success", 0, 0, 0, false, quorum.DistantFuture},
		{"code 1", 0, 1, 0, false, time.Second},
		{"signal in the third attempt", 2, 0, 9, false, 4 * time.Second},
		{"code 2", 0, 2, 0, true, quorum.DistantFuture},
		{"last attempt", MaxAttempts - 1, 1, 0, true, quorum.DistantFuture},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var q Queue
			q.Add(Job{Attempts: tc.earlierAttempts})
			require.Len(t, q.Advance(0, time.Minute), 1)
			require.Equal(t, tc.failed, q.Exited(q.Find(1), tc.code, tc.signal, 0, time.Second))
			require.Equal(t, tc.due, q.Due(time.Minute))
			require.Zero(t, q.Running())
		})
	}
}

// Rule: B-925.
func TestRuntimeCountsFromProcessStart(t *testing.T) {
	var q Queue
	q.Add(Job{})
	j := q.Advance(0, time.Minute)[0].Job
	require.Empty(t, q.Advance(time.Hour, time.Minute))
	j.Started(time.Hour, 42)
	require.Empty(t, q.Advance(time.Hour+time.Minute, time.Minute))
	require.Equal(t, []Order{{Job: j, Kill: true}}, q.Advance(time.Hour+time.Minute+1, time.Minute))
	require.Empty(t, q.Advance(2*time.Hour, time.Minute))
}

// Rule: M-57.
func TestHeldJobs(t *testing.T) {
	var q Queue
	for _, master := range []string{"a", "b", "c"} {
		q.Add(Job{HeldFor: master, StartAt: time.Hour})
	}
	q.ReleaseHeld("a", 0)
	q.DropHeld("a")
	q.DropHeld("b")
	require.Len(t, q.Advance(0, time.Minute), 1)
	require.Len(t, q.Jobs(), 2)
}
