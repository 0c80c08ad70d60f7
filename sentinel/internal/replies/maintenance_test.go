package replies

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: G-80, B-443.
func TestMaintenance(t *testing.T) {
	for want, m := range map[string]Maintenance{
		"maintenance no remaining-ms 0 since-ms 0 by id sentinels 2 voters 3 effective no acknowledged 0 unacknowledged a. b": {
			Left: -time.Second, SinceMS: 5, Acknowledged: 1, Unacknowledged: []string{"a", "b"},
		},
		"maintenance yes remaining-ms 1000 since-ms 5 by id sentinels 2 voters 3 effective yes acknowledged 1 unacknowledged  restart-erases-data yes": {
			IsOn: true, IsEffective: true, Left: time.Second, SinceMS: 5, Acknowledged: 1, RestartErasesData: true,
		},
	} {
		m.By, m.Sentinels, m.Voters = "id", 2, 3
		require.Equal(t, want, rowText(m.Reply()))
	}
}
