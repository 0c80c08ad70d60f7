package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/suspend"
)

// The Sentinels can fail over while a proxy's machine is suspended, so its lease must expire meanwhile.
//
// Rule: P-35.
func TestLeaseClockCountsSuspend(t *testing.T) {
	suspend.After(t, func() {
		require.Greater(t, Now(), suspend.Duration, "the clock on which leases are requested")
		e, err := New(Options{}, Limits{}, time.Second)
		require.NoError(t, err)
		defer e.Close()
		require.Greater(t, e.options.Now(), suspend.Duration, "the clock on which workers check them")
	})
}
