package refusal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: G-80.
func TestMaintenanceUnsupported(t *testing.T) {
	const want = "ERR Maintenance would not be effective: 2 of 3 Sentinels do not support it and can fail over without the others. " +
		"Add FORCE to continue anyway. a. b"
	require.Equal(t, want, MaintenanceUnsupported{Unsupported: 2, Voters: 3, Reasons: []string{"a", "b"}}.String())
}
