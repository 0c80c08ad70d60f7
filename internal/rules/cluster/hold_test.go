package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// The time of each step is its index.
//
// Rule: CL-30, CL-85, E-12.
func TestHold(t *testing.T) {
	h := Hold{IsStranded: true}
	for k, step := range []struct {
		decision Decision
		until    time.Duration
		logs     bool
	}{
		{Decision{Act: Wait, Until: 50}, 50, false},
		{Decision{Act: Wait, Row: RowUnsafe}, quorum.DistantFuture, true},
		{Decision{Act: Wait, Row: RowUnsafe}, quorum.DistantFuture, false},
		{Decision{Act: Force}, 3, false},
		{Decision{Act: Force}, 3, false},
		{Decision{Act: Wait, Row: RowUnsafe}, quorum.DistantFuture, true},
	} {
		require.Equal(t, step.until, h.Until(step.decision, time.Duration(k)), "step %d", k)
		require.Equal(t, step.logs, h.Record(step.decision, time.Duration(k)), "step %d", k)
	}
	h.EndOutage()
	require.False(t, h.IsStranded)
	require.True(t, h.Record(Decision{Act: Wait, Row: RowUnsafe}, 9), "the next outage is logged again")
}
