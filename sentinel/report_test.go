package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A peer can announce a switch that this Sentinel has already made and is still saving.
//
// Rule: O-38.
func TestSwitchToTheCurrentMasterIsNotReported(t *testing.T) {
	c, m := masterWithOneReplica(t)
	before := m.failovers
	c.reportSwitch(m, "10.0.0.1:6379", false)
	require.Equal(t, before, m.failovers)
}
