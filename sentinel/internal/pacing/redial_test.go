package pacing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-111, G-43, G-52.
func TestRedialGap(t *testing.T) {
	for _, tc := range []struct {
		name   string
		master Redial
		want   time.Duration
	}{
		{"no reason to hurry", Redial{IsRefusing: true}, time.Second},
		{"down", Redial{IsDown: true, ActsOnLoss: true}, time.Second},
		{"down and awaited", Redial{IsDown: true, IsAwaited: true}, 100 * ms},
		{"awaited among many", Redial{IsDown: true, IsAwaited: true, WatchGap: 300 * ms}, 300 * ms},
		{"interrupted in synchronous mode", Redial{IsSyncInterrupted: true, SinceReply: time.Minute}, 20 * ms},
		{"recent reply", Redial{ActsOnLoss: true, SinceReply: 2000 * ms}, 20 * ms},
		{"timing out", Redial{ActsOnLoss: true, SinceReply: 2001 * ms}, time.Second},
		{"refused-after", Redial{IsRefusing: true, RefusedAfter: 300 * ms}, 30 * ms},
		{"long refused-after", Redial{IsRefusing: true, RefusedAfter: time.Minute}, time.Second},
		{"lasting refusals", Redial{IsRefusing: true, ActsOnLoss: true, RefusingFor: 2001 * ms}, 100 * ms},
	} {
		require.Equal(t, tc.want, tc.master.Gap(time.Second), tc.name)
	}
}
