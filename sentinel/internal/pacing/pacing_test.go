package pacing

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

func TestPhasesCoverThePeriodEvenly(t *testing.T) {
	for _, period := range []time.Duration{time.Second, math.MaxInt64} {
		var tenths [10]int
		for k := range uint64(1000) {
			tenths[Phase(period, k)/(period/10)]++
		}
		for _, n := range tenths {
			require.InDelta(t, 100, n, 3)
		}
	}
}

func TestDurations(t *testing.T) {
	for _, tc := range []struct {
		name      string
		got, want time.Duration
	}{
		{"few tasks move by at most a twentieth", Align(1099*ms, time.Second, 2), 1050 * ms},
		{"many tasks form batches", Align(1099*ms, time.Second, 1600), 1090 * ms},
		{"the grid is never zero", Align(7, 1, 1600), 7},
		{"first round trip", SmoothRTT(0, 8*ms), 8 * ms},
		{"later round trip", SmoothRTT(8*ms, 16*ms), 9 * ms},
		{"round trip with a stall", SmoothRTT(0, time.Minute), time.Second},
		{"shortest timeout", ConnectTimeout(ms), 500 * ms},
		{"timeout of down-after", ConnectTimeout(time.Second), time.Second},
		{"longest timeout", ConnectTimeout(time.Minute), 5 * time.Second},
	} {
		require.Equal(t, tc.want, tc.got, tc.name)
	}
}
