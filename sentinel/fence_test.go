package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: M-43.
func TestOnlyMembersChangeTheFence(t *testing.T) {
	var m master
	require.Zero(t, m.recordFence(membership.Pending, "1"))
	require.EqualValues(t, 3, m.recordFence(membership.Replica, "3"))
	for _, text := range []string{"", "2", "-1", "x", "9223372036854775807"} {
		require.EqualValues(t, 3, m.recordFence(membership.Master, text))
	}
}
