package problems

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-932.
func TestRunIDConflict(t *testing.T) {
	var c RunIDConflict
	for _, step := range []struct {
		now  time.Duration
		logs bool
	}{{0, true}, {RepeatAfter - 1, false}, {RepeatAfter, true}} {
		require.Equal(t, step.logs, c.Observe(step.now, "id", nil, nil) != "", step.now)
	}
	require.Empty(t, c.Expire(RepeatAfter+time.Second, time.Second))
	require.Contains(t, c.Expire(time.Hour, time.Second), "lasted 60 s")
	require.Empty(t, c.Expire(time.Hour, time.Second))
}
