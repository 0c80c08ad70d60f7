package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// Rule: E-19.
func TestBackoffOfAnEarlierOutage(t *testing.T) {
	const failoverTimeout = 20 * time.Second
	for _, tc := range []struct {
		name      string
		quietFor  time.Duration // since the last attempt of the earlier outage
		wantPause time.Duration
	}{
		{"is discarded after a quiet period", time.Hour, 2 * time.Second},
		{"continues if the master flaps", time.Second, 2 * failoverTimeout},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := downed(t, func(st *conf.State) { st.Masters[0].FailoverTimeout = failoverTimeout })
			e := &r.c.masters[0].election
			e.Attempts, e.Expired, e.LastAttempt = 8, 8, r.now.Mono-tc.quietFor

			// The only peer is silent, so the next election times out.
			for start := r.now.Mono; r.c.counts.ElectionsExpired == 0; r.attempts(100*time.Millisecond, "") {
				require.Less(t, r.now.Mono-start, 2*time.Minute, "no election has timed out")
			}
			require.InDelta(t, tc.wantPause, e.PauseUntil-r.now.Mono, float64(100*time.Millisecond))
		})
	}
}
