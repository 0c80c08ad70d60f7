package disk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: R-8.
func TestStall(t *testing.T) {
	for _, tc := range []struct {
		name                  string
		required, awaitsRetry bool
	}{
		{"advisory write succeeds", false, false},
		{"required write succeeds", true, false},
		{"required write is retried", true, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := Tracker{BeganAt: quorum.DistantPast}
			d.Begin(0, time.Minute)
			d.Begin(time.Second, time.Minute)
			require.Equal(t, time.Hour+StallAfter+1, d.Due(0, time.Minute+time.Hour, tc.required), "a pause of the process does not count")
			d.Expire(tc.required)
			require.True(t, d.Stalled)
			require.Equal(t, tc.required, d.Blocking)
			d.Finish(1, tc.awaitsRetry)
			require.Equal(t, tc.awaitsRetry, d.Stalled)
			require.Equal(t, tc.awaitsRetry, d.Blocking)
			require.Equal(t, quorum.DistantFuture, d.Due(0, 0, tc.required))
		})
	}
}

// Rule: E-45.
func TestVotingSuspension(t *testing.T) {
	s := VotingSuspension{Until: SuspensionSpan}
	s.Observe(0, 7)
	require.True(t, s.Forbids(0, 7))
	require.True(t, s.Forbids(SuspensionSpan, 7))
	require.False(t, s.Forbids(SuspensionSpan, 8))
}
