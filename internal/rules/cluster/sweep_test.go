package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: CL-44.
func TestSweepsAreBatched(t *testing.T) {
	for shards, want := range map[int]time.Duration{9: 0, 10: 5 * time.Millisecond, 500: 100 * time.Millisecond} {
		require.Equal(t, want, SweepPeriod(shards), shards)
	}
	var s Sweeper
	require.True(t, s.TryBegin(100, 10))
	require.Equal(t, quorum.DistantFuture, s.Due())
	require.False(t, s.TryBegin(109, 10))
	require.True(t, s.Postpone())
	require.False(t, s.Postpone())
	require.EqualValues(t, 110, s.Due())
	require.True(t, s.TryBegin(110, 10))
	require.Equal(t, quorum.DistantFuture, s.Due())
}

// Rule: CL-44.
func TestSharedDeciderExpires(t *testing.T) {
	for name, tc := range map[string]struct {
		period, age                 time.Duration
		isLater, isActing, isShared bool
	}{
		"the same step":                {0, 0, false, true, true},
		"a small cluster":              {0, 0, true, true, false},
		"within the period":            {10, 9, true, true, true},
		"after the period":             {10, 10, true, true, false},
		"a query accepts an older one": {10, 199, true, false, true},
		"too old for a query":          {10, 200, true, false, false},
	} {
		var s Sweeper
		d := NewDecider(outlook(Rescue, "up"))
		s.Share(d)
		if tc.isLater {
			s.EndStep(tc.period)
		}
		require.Equal(t, tc.isShared, s.Shared(d.Now+tc.age, tc.period, tc.isActing) == d, name)
		s.DiscardDecider()
		require.Nil(t, s.Shared(d.Now, tc.period, tc.isActing), name)
	}
}

// Rule: CL-44.
func TestOutdatedDeciderStartsNoElection(t *testing.T) {
	for name, tc := range map[string]struct{ isLater, hasChanged, waits bool }{
		"current facts":       {false, true, false},
		"nothing has changed": {true, false, false},
		"a sweep is pending":  {true, true, true},
	} {
		var s Sweeper
		d := NewDecider(outlook(Crash, "up", "dead", "up"))
		s.Share(d)
		if tc.isLater {
			s.EndStep(time.Second)
		}
		if tc.hasChanged {
			s.Postpone()
		}
		k, found := d.IndexOf("drx/m2")
		require.True(t, found)
		require.Equal(t, tc.waits, s.Decide(d, k, time.Second).Act == Wait, name)
	}
}
