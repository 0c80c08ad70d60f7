package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: SY-27.
func TestOnlyABusyNearbyGroupCollectsCommands(t *testing.T) {
	begin := func(took time.Duration, replies int) (*Barrier, *Flight) {
		b, f := &Barrier{commands: barrierCommands(1, defaultTimeout)}, &Flight{}
		b.timing.finish(took)
		for range replies {
			b.Await(nil)
		}
		b.Begin(f, 0)
		return b, f
	}
	b, _ := begin(nearby, maxBatch)
	require.False(t, b.Collects(0), "distant")
	b, _ = begin(nearby/2, 1)
	require.False(t, b.Collects(0), "one client")

	b, f := begin(nearby/2, maxBatch)
	require.True(t, b.Collects(0))
	require.False(t, b.Collects(retryPause), "late")
	b.Abandon(f)
	require.False(t, b.Collects(0), "none in flight")
	b.Begin(f, 0)
	require.True(t, b.Collects(0), "one small batch changes nothing")
	b.Begin(&Flight{}, retryPause)
	require.False(t, b.Collects(retryPause), "overlapping")
}
