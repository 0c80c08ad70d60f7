package platform

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/suspend"
)

// Rule: P-35, R-9.
func TestClocksCountSuspend(t *testing.T) {
	suspend.After(t, func() {
		suspended, isKnown := TimeSuspended()
		require.True(t, isKnown)
		require.Greater(t, suspended, suspend.Duration)
		require.Greater(t, Uptime(), suspended)
	})
}

// The wall clock also counts suspend, but it can be set back.
func TestClocksStartAtBoot(t *testing.T) {
	suspended, _ := TimeSuspended()
	require.Less(t, suspended, suspend.Duration)
	require.Less(t, Uptime(), suspend.Duration)
}
