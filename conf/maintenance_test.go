package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: G-82.
func TestOrderOfMaintenanceStates(t *testing.T) {
	old := Maintenance{End: 50, Stamp: 10, By: "b"}
	for _, tc := range []struct {
		state   Maintenance
		isNewer bool
	}{
		{old, false},
		{Maintenance{Stamp: 9, By: "c"}, false},
		{Maintenance{Stamp: 10, By: "a"}, false},
		{Maintenance{Stamp: 10, By: "c"}, true},
		{old.Next(3, "a"), true},
	} {
		require.Equal(t, tc.isNewer, tc.state.Supersedes(old), "%+v", tc.state)
	}
	require.Equal(t, Maintenance{Stamp: 20, By: "a"}, old.Next(20, "a"))
}
