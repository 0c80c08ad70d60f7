package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: CL-53, CL-54.
func TestMovePacerBacksOff(t *testing.T) {
	pacer, move, now := NewMovePacer(-time.Hour), Move{From: "a:1", To: "b:1"}, time.Duration(0)
	require.True(t, pacer.TryStart(now, "s", move))
	require.False(t, pacer.IsDue(now+moveGap-1))
	for _, minutes := range []time.Duration{10, 20, 40, 60, 60} {
		now += minutes * time.Minute
		require.False(t, pacer.TryStart(now-1, "s", move))
		require.True(t, pacer.TryStart(now, "s", move))
	}
	pacer.Settle()
	require.True(t, pacer.TryStart(now+moveGap, "s", move), "the last move has succeeded")
	require.True(t, pacer.TryStart(now+2*moveGap, "other", move))
}
