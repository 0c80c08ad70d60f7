package proxyd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-11.
func TestWaitingProxyQueriesLessOftenOverTime(t *testing.T) {
	var h hurry
	now := time.Unix(1, 0)
	queriesWithin := func(d time.Duration) (n int) {
		for end := now.Add(d); now.Before(end); now = now.Add(time.Millisecond) {
			if h.isDue(now) {
				n++
			}
		}
		return n
	}
	require.Equal(t, 4, queriesWithin(20*time.Millisecond))
	require.Less(t, queriesWithin(time.Second), 20)
	require.Equal(t, 10, queriesWithin(time.Second))

	now = now.Add(time.Second)
	require.Equal(t, 4, queriesWithin(20*time.Millisecond), "another wait starts with short gaps")
}
