package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/suspend"
)

// Rule: R-9.
func TestSentinelClockReportsSuspend(t *testing.T) {
	suspend.After(t, func() {
		c := newClock()
		jumped := c.now()
		jumped.Wall += suspend.Duration.Milliseconds()
		c.asleep = 0 // as if the Sentinel had started before the suspend
		require.Greater(t, c.slept(jumped), suspend.Duration)
	})
}
