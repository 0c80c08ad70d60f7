package diagnose

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Rule: O-33.
func TestSelectionNamesItsMostSpecificState(t *testing.T) {
	for want, s := range map[string]Selection{
		"no replica can be promoted (1 known)":                    {Replicas: make([]SelectionEntry, 1)},
		"a replica can be promoted":                               {HasChoice: true},
		"the master itself has the best copy and can be restored": {HasChoice: true, RestoresMaster: true},
		"waiting: a better copy":                                  {IsWaiting: true, WaitsFor: "a better copy"},
	} {
		r := s.Reason()
		require.Equal(t, want, r.Text)
		require.Equal(t, s.HasChoice, r.OK == status.Good, want)
		require.Len(t, r.Sub, len(s.Replicas), want)
	}
}
