package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel"
)

// Rule: M-6.
func TestUncounted(t *testing.T) {
	for name, tc := range map[string]struct {
		sentinel.Recognition
		age   time.Duration
		ready bool
	}{
		"peers are down":          {sentinel.Recognition{Confirmed: 1}, 0, true},
		"declared peers are down": {sentinel.Recognition{Confirmed: 1, Required: 2}, time.Hour, false},
		"one peer has a stale IP": {sentinel.Recognition{Confirmed: 2, Awaited: 1}, 30 * time.Second, false},
		"one peer never connects": {sentinel.Recognition{Confirmed: 2, Awaited: 1}, time.Hour, true},
		"no peer connects":        {sentinel.Recognition{Confirmed: 1, Awaited: 2}, time.Hour, false},
		"all have connected":      {sentinel.Recognition{Confirmed: 3, Required: 2}, 0, true},
	} {
		require.Equal(t, tc.ready, uncounted(&sentinel.Overview{Needed: 2, Recognition: tc.Recognition}, tc.age) == "", name)
	}
}
