package forwarding

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// Rule: G-82, B-440.
func TestMaintenanceForAPeer(t *testing.T) {
	state := conf.Maintenance{Stamp: 7, By: "id"}
	for _, tc := range []struct {
		left         time.Duration
		kind         Kind
		word, leftMS string
	}{
		{time.Second, MaintenanceOn, "ON", "1000"},
		{-time.Second, MaintenanceOff, "OFF", "0"},
	} {
		want := Command{Kind: tc.kind, Words: []string{"MAINTENANCE", "mm", tc.word}, Expires: time.Hour, Stamp: 7, RunID: "id"}
		require.Equal(t, want, MaintenanceCommand("mm", state, tc.left > 0, time.Hour))
		require.Equal(t, [][]string{{"SENTINEL", "MAINTENANCE", "mm", "TOLD", tc.leftMS, "7", "id"}, {"SENTINEL", "MAINTENANCE", "mm"}},
			MaintenancePipeline("mm", state, tc.left))
	}
}
