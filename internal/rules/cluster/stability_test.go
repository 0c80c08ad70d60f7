package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: CL-52.
func TestMoveNeedsAStableMinute(t *testing.T) {
	for name, tc := range map[string]struct {
		epoch                             uint64
		hasSwitched, wasUnstable, mayMove bool
	}{
		"no change":       {epoch: 1, mayMove: true},
		"a new epoch":     {epoch: 2},
		"a switch":        {epoch: 1, hasSwitched: true},
		"an interruption": {epoch: 1, wasUnstable: true},
	} {
		s := Stability{Since: never}
		require.False(t, s.AllowsMove(time.Hour))
		s.Confirm(1, false, time.Hour)
		if tc.wasUnstable {
			s.Interrupt()
		}
		s.Confirm(tc.epoch, tc.hasSwitched, time.Hour+time.Second)
		require.Equal(t, tc.mayMove, s.AllowsMove(time.Hour+time.Minute), name)
	}
}
