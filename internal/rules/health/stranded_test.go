package health

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// disconnections polls a replica each second for ten minutes, and returns the seconds at which its
// clients are disconnected.
func disconnections(s StrandedWriters, rejectedAt func(second int) int) (seconds []int) {
	disconnectedAt := -time.Second
	for second := range 600 {
		now := time.Duration(second) * time.Second
		if s.Observe(fmt.Sprintf("\r\nerrorstat_READONLY:count=%d\r\n", rejectedAt(second)), now, disconnectedAt) {
			disconnectedAt = now
			seconds = append(seconds, second)
		}
	}
	return seconds
}

// Rule: B-735.
func TestStrandedWriters(t *testing.T) {
	var s StrandedWriters
	everySecond := func(second int) int { return second }
	require.Empty(t, disconnections(s, everySecond), "it has never been a master")

	s.WasMaster()
	require.Empty(t, disconnections(s, func(int) int { return 7 }), "it has only readers")
	require.Equal(t, []int{1, 3}, disconnections(s, func(second int) int { return min(second, 4) }), "the writers move")
	require.Equal(t, []int{90}, disconnections(s, func(second int) int { return second / 90 }), "a rare writer")

	stuck := disconnections(s, everySecond)
	require.Less(t, len(stuck), 25)
	require.InDelta(t, 110, stuck[len(stuck)-1], 10)
}
