package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-413.
func TestShutdownDownTime(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		name                                       string
		wasComplete, isComplete, isDown, hasExited bool
		want                                       time.Duration // 0 = none
	}{
		{name: "a replica lags"},
		{name: "it has exited while a replica lags", hasExited: true, want: 11 * s},
		{name: "a replica has caught up", isComplete: true, want: 4*s + 1},
		{name: "that replica is lost", wasComplete: true},
		{name: "that replica is promoted during SDOWN", wasComplete: true, isDown: true, want: 4*s + 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var w ShutdownWait
			_, ok := w.DownTime(3*s, tc.hasExited)
			require.False(t, ok)
			w.Observe(1*s, 10*s, tc.wasComplete, false)
			w.Observe(2*s, 9*s, tc.isComplete, tc.isDown)
			at, ok := w.DownTime(3*s, tc.hasExited)
			require.Equal(t, tc.want, at)
			require.Equal(t, tc.want != 0, ok)
		})
	}
}
