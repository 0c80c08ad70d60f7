package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: SY-8.
func TestFailedChangesBackOff(t *testing.T) {
	const now = time.Minute
	var s ChangeSchedule
	s.Observe(now, true)
	s.Observe(now+1, true)
	require.Equal(t, now, s.Start(false))
	require.Equal(t, now+recordArrivalTimeout, s.Start(true))
	for _, seconds := range []time.Duration{1, 2, 4, 8, 16, 30, 30} {
		s.NoteFailure(now)
		s.Postpone(now)
		require.Equal(t, now+seconds*time.Second, s.Start(false))
	}
	s.EndPause()
	require.Equal(t, now, s.Start(false))
	s.NoteSuccess()
	s.NoteFailure(now)
	require.Equal(t, now+RetryPause, s.Start(false))
}
