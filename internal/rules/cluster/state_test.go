package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: CL-80.
func TestCensusState(t *testing.T) {
	whole := &View{Covered: Slots}
	for census, want := range map[Census]string{
		{}:                               "unknown",
		{View: whole, Masters: 3, Up: 3}: "up",
		{View: whole, Masters: 3, Up: 1, HasFailover: true}:    "rescuing",
		{View: whole, Masters: 4, Up: 2}:                       "down",
		{View: whole, Masters: 3, Up: 2}:                       "degraded",
		{View: &View{}, Masters: 3, Up: 3}:                     "degraded",
		{View: whole, Masters: 3, Up: 3, HasUnfitMaster: true}: "degraded",
		{View: whole, Masters: 3, Up: 3, Refusing: 1}:          "degraded",
		{View: whole, Masters: 3, Up: 3, Refusing: 3}:          "down",
	} {
		require.Equal(t, want, census.State(), "%+v", census)
	}
}
