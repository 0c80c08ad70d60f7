package failback

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReadinessRestartsWithTheProcessOrAfterAnInterruption(t *testing.T) {
	var r Readiness
	for k, step := range []struct {
		isReady bool
		runID   string
		since   time.Duration
	}{{false, "a", 0}, {true, "a", 2}, {true, "a", 2}, {true, "b", 4}, {false, "b", 0}, {true, "b", 6}} {
		now := time.Duration(k + 1)
		require.Equal(t, step.since == now, r.Observe(step.isReady, step.runID, now), "step %d", k)
		require.Equal(t, step.since, r.Since, "step %d", k)
		require.Equal(t, step.isReady, r.IsReady(), "step %d", k)
	}
}
