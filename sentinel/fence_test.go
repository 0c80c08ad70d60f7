package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: M-43.
func TestOnlyMastersChangeTheFence(t *testing.T) {
	var m master
	for k, step := range []struct {
		role      membership.Role
		text      string
		want      membership.Fence
		mustRelay bool
	}{
		{membership.Replica, "1", 0, false}, // the master's number is unknown
		{membership.Master, "", 0, false},
		{membership.Replica, "1", 0, true}, // its disk is from another group
		{membership.Master, "3", 3, true},
		{membership.Pending, "4", 3, true},
		{membership.Master, "2", 3, true},
		{membership.Master, "x", 3, true},
		{membership.Master, "9223372036854775807", 3, true},
	} {
		got, mustRelay := m.recordFence(step.role, step.text)
		require.Equal(t, step.want, got, k)
		require.Equal(t, step.mustRelay, mustRelay, k)
	}
}
