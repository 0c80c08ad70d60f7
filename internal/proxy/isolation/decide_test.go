package isolation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-117.
func TestOnlyAPartitionIsolates(t *testing.T) {
	for _, c := range []struct {
		name     string
		evidence Evidence
		isolated bool
	}{
		{"nothing is known yet", Evidence{}, false},
		{"healthy", Evidence{3, 3, 3, 0, false, true, false, false}, false},
		{"the master's host is dead", Evidence{3, 2, 3, 1, true, false, false, false}, false},
		{"all servers are gone", Evidence{3, 3, 3, 3, true, false, false, false}, false},
		{"all Sentinels are gone", Evidence{3, 0, 3, 0, false, false, false, false}, false},
		{"a host and another Sentinel are gone", Evidence{3, 1, 3, 1, false, true, false, false}, false},
		{"an even split", Evidence{4, 2, 4, 2, false, true, false, false}, false},
		{"no path to the master", Evidence{3, 2, 3, 1, true, true, false, false}, true},
		{"alone with the master", Evidence{3, 1, 3, 2, false, true, false, false}, true},
		{"alone with one of two servers", Evidence{3, 1, 2, 1, true, false, false, false}, true},
		{"its host has been removed", Evidence{3, 1, 3, 0, false, true, true, false}, true},
		{"one Sentinel rejects its password", Evidence{3, 2, 3, 0, false, true, true, false}, false},
		{"all Sentinels reject its password", Evidence{3, 0, 3, 0, false, false, true, false}, false},
		{"it is rejected, but still serves", Evidence{3, 1, 3, 0, false, true, true, true}, false},
		{"two of five hosts", Evidence{5, 2, 5, 3, false, true, false, false}, true},
	} {
		var d Detector
		require.Empty(t, d.Observe(0, c.evidence, 0), c.name)
		require.Equal(t, c.isolated, d.Observe(MinGrace, c.evidence, 0) != "", c.name)
	}
}

// Rule: P-117.
func TestIsolationBeginsSlowlyAndEndsImmediately(t *testing.T) {
	const hold = time.Minute
	partition := Evidence{MasterFails: true, MasterSighted: true}
	var d Detector
	require.Empty(t, d.Observe(0, partition, hold))
	require.Empty(t, d.Observe(hold-1, partition, hold))
	require.NotEmpty(t, d.Observe(hold, partition, hold))
	require.Empty(t, d.Observe(hold, Evidence{}, hold))
	require.Empty(t, d.Observe(hold+1, partition, hold))
}
