package pacing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: G-52.
func TestDownTimeByRefusals(t *testing.T) {
	for _, tc := range []struct {
		name               string
		refused            []bool // one attempt a second
		refusedAfter, want time.Duration
	}{
		{"too few", []bool{true, true}, 100 * ms, quorum.DistantFuture},
		{"enough", []bool{true, true, true, true}, 100 * ms, 100 * ms},
		{"the setting is off", []bool{true, true, true}, 0, quorum.DistantFuture},
		{"another error in between", []bool{true, false, true, true, true}, 100 * ms, 2100 * ms},
	} {
		r := NewRefusals()
		for k, refused := range tc.refused {
			r.RecordEnd(time.Duration(k)*time.Second, refused, 5)
		}
		require.Equal(t, tc.want, r.DownTime(tc.refusedAfter), tc.name)
		require.Equal(t, ms, r.WatchGap, tc.name)
		r.RecordConnected()
		require.Equal(t, []any{0, quorum.DistantPast}, []any{r.Count, r.LastAt}, tc.name)
	}
}
