package hello

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-410, B-411.
func TestSchedule(t *testing.T) {
	const now, period = time.Minute, 2 * time.Second
	s := NewSchedule()
	s.RecordAck(now)
	for _, tc := range []struct {
		name                    string
		step                    func()
		due                     time.Duration
		isInFlight, isRequested bool
	}{
		{"staggered", func() { s.Stagger(time.Second) }, now + time.Second, false, false},
		{"requested", s.Request, now + time.Second, false, true},
		{"sent on request", s.RecordSent, now + time.Second, true, false},
		{"lost", s.RetryLost, now + time.Second, false, true},
		{"sent again", s.RecordSent, now + time.Second, true, false},
		{"rejected", func() { s.RecordError(now) }, now + time.Second, false, false},
		{"sent periodically", s.RecordSent, now + period, true, false},
	} {
		tc.step()
		require.Equal(t, []any{tc.due, tc.isInFlight, tc.isRequested}, []any{s.PeriodicDue(period), s.IsInFlight, s.IsRequested}, tc.name)
	}
	require.Equal(t, now+time.Second, s.RetryAt)
	require.Equal(t, []bool{true, true, false}, []bool{s.TakeEcho(), s.TakeEcho(), s.TakeEcho()})
	s.Reset()
	require.False(t, s.IsInFlight)
	require.Less(t, s.RetryAt, now)
}
