package failback

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestClaimTurn(t *testing.T) {
	for name, c := range map[string]struct {
		rank, busyUntil, cancelAt int
		want                      []int // the seconds at which it prepares a failback that is due from second 1
	}{
		"the first Sentinel":       {want: []int{1, 6, 11}},
		"the third Sentinel":       {rank: 2, want: []int{5, 10}},
		"too many preparations":    {busyUntil: 3, want: []int{3, 8}},
		"an interruption restarts": {rank: 2, cancelAt: 4, want: []int{8}},
	} {
		var s Schedule
		var got []int
		for second := 1; second <= 12; second++ {
			if second == c.cancelAt {
				s.Cancel()
			}
			if s.ClaimTurn(time.Duration(second)*time.Second, c.rank, second >= c.busyUntil) {
				got = append(got, second)
			}
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestAttemptsAreCapped(t *testing.T) {
	for before, want := range map[int]int{0: 1, MaxAttempts: MaxAttempts} {
		s := Schedule{Attempts: before}
		s.CountAttempt()
		require.Equal(t, want, s.Attempts)
	}
}
