package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: CL-37.
func TestBumpsRaiseThePromotedNodesLast(t *testing.T) {
	var b Bumps
	other, promoted := address("10.0.0.1"), address("10.0.0.2")
	b.Add(promoted)
	b.Plan([]replication.Addr{other}, 0)
	b.Require(5)
	for k, step := range []struct {
		next   replication.Addr
		known  uint64
		now    time.Duration
		raises bool
	}{
		{other, 4, 1, false},
		{other, 5, 1, true},
		{promoted, 4, EpochSpreadTimeout, false},
		{promoted, 4, EpochSpreadTimeout + 1, true},
	} {
		next, _ := b.Next()
		require.Equal(t, step.next, next, k)
		require.Equal(t, step.raises, b.TryRaise(step.known, step.now), k)
	}
	_, found := b.Next()
	require.False(t, found)
	require.True(t, b.IsPlanned())
	b.Add(other)
	require.False(t, b.IsPlanned(), "another takeover starts the bumps over")
}
