package pacing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: R-24, G-54.
func TestTimingOnALink(t *testing.T) {
	for _, tc := range []struct {
		name      string
		got, want time.Duration
	}{
		{"a long down-after", MasterPingPeriod(time.Second, time.Minute, 0), time.Second},
		{"a tenth of down-after", MasterPingPeriod(time.Second, 5*time.Second, 0), 500 * ms},
		{"a short down-after", MasterPingPeriod(time.Second, 50*ms, 0), 100 * ms},
		{"half of unreachable-after", MasterPingPeriod(time.Second, time.Minute, 600*ms), 300 * ms},
		{"few connections", AlignOnLink(1099*ms, time.Second, 1, AlignMinConns-1), 1099 * ms},
		{"many connections", AlignOnLink(1099*ms, time.Second, 1, 3200), 1090 * ms},
		{"a shared link", AlignOnLink(1099*ms, time.Second, 2, 3200), 1050 * ms},
	} {
		require.Equal(t, tc.want, tc.got, tc.name)
	}
}
