package observer

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-7a.
func TestGuardRateLimitsItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		g := NewGuard("metrics", slog.New(slog.NewTextHandler(&log, nil)))
		require.NoError(t, g.Run(func() {}))
		for range 5 {
			require.ErrorIs(t, g.Run(func() { panic("bad label") }), ErrPanicked)
		}
		require.Equal(t, 1, strings.Count(log.String(), "Internal error in metrics"))
		require.Contains(t, log.String(), "observer_test.go", "the stack is logged")
		time.Sleep(logInterval)
		require.Error(t, g.Run(func() { panic("bad label") }))
		require.Contains(t, log.String(), "bad label (failures suppressed since the previous message: 4)")
	})
}

// Rule: O-7a.
func TestQueueSurvivesPanicsAndStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		q := NewQueue(NewGuard("history", slog.New(slog.NewTextHandler(&log, nil))), 3)
		defer q.Close()
		release := make(chan struct{})
		var ran []int
		q.Put(func() { <-release })
		synctest.Wait()
		require.True(t, q.Put(func() { ran = append(ran, 1) }))
		require.True(t, q.Put(func() { panic("broken") }))
		require.True(t, q.Put(func() { ran = append(ran, 2) }))
		require.False(t, q.Put(func() { ran = append(ran, 3) }))
		require.Contains(t, log.String(), "Dropping updates for history")
		q.Flush(time.Second)
		require.Empty(t, ran)
		close(release)
		q.Flush(time.Second)
		require.Equal(t, []int{1, 2}, ran)
	})
}
