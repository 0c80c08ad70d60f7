package reach

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

// runToVerdict checks at a time and then whenever the watch asks for it.
func runToVerdict(w *Watch, since, now time.Duration, t Timing) (at time.Duration, probes int) {
	for {
		if w.Observe(since, now, t) {
			probes++
		}
		if w.IsLost {
			return now, probes
		}
		now = w.Next
	}
}

// Rule: G-54.
func TestVerdict(t *testing.T) {
	for name, tc := range map[string]struct {
		minGap, firstCheck, want time.Duration
		probes                   int
	}{
		"early check":  {firstCheck: 5100 * ms, want: 6000 * ms, probes: 5},
		"late check":   {firstCheck: 7000 * ms, want: 7500 * ms, probes: 5},
		"many masters": {minGap: 2000 * ms, firstCheck: 5500 * ms, want: 6000 * ms, probes: 1},
	} {
		at, probes := runToVerdict(&Watch{}, 5000*ms, tc.firstCheck, Timing{Limit: time.Second, MinGap: tc.minGap})
		require.Equal(t, tc.want, at, name)
		require.Equal(t, tc.probes, probes, name)
	}
}

// Rule: G-54.
func TestAnAnswerRestartsTheTime(t *testing.T) {
	timing := Timing{Limit: time.Second}
	var w Watch
	require.True(t, w.Observe(5000*ms, 5500*ms, timing))
	require.False(t, w.Observe(5600*ms, 6000*ms, timing))
	require.False(t, w.HasEvidence())
	at, _ := runToVerdict(&w, 6100*ms, 6200*ms, timing)
	require.Equal(t, 7100*ms, at)
	w.Reset(8000 * ms)
	require.False(t, w.IsLost)
	require.Equal(t, 8000*ms, w.AnsweredAt)
}
