package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Rule: M-6.
func TestUncounted(t *testing.T) {
	for name, tc := range map[string]struct {
		status.Recognition
		age   time.Duration
		ready bool
	}{
		"peers are down":          {status.Recognition{Confirmed: 1}, 0, true},
		"declared peers are down": {status.Recognition{Confirmed: 1, Required: 2}, time.Hour, false},
		"one peer has a stale IP": {status.Recognition{Confirmed: 2, Awaited: 1}, 30 * time.Second, false},
		"one peer never connects": {status.Recognition{Confirmed: 2, Awaited: 1}, time.Hour, true},
		"no peer connects":        {status.Recognition{Confirmed: 1, Awaited: 2}, time.Hour, false},
		"all have connected":      {status.Recognition{Confirmed: 3, Required: 2}, 0, true},
	} {
		require.Equal(t, tc.ready, uncounted(&status.Overview{Needed: 2, Recognition: tc.Recognition}, tc.age) == "", name)
	}
}
