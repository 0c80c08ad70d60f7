package attempt

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRulesOfEachKind(t *testing.T) {
	for name, tc := range map[string]struct {
		rule func(Kind) bool
		want []Kind
	}{
		"IsManual":            {Kind.IsManual, []Kind{Manual, Coordinated}},
		"IsPlanned":           {Kind.IsPlanned, []Kind{Manual, Coordinated, Adoption}},
		"Coordinates":         {Kind.Coordinates, []Kind{Coordinated}},
		"WaitsForCatchUp":     {Kind.WaitsForCatchUp, []Kind{Manual}},
		"HasTimeLimit":        {Kind.HasTimeLimit, []Kind{Automatic, Dispute, Adoption}},
		"MayBeForced":         {Kind.MayBeForced, []Kind{Manual}},
		"EndsOnRecovery":      {Kind.EndsOnRecovery, []Kind{Automatic}},
		"Promotes":            {Kind.Promotes, []Kind{Automatic, Manual, Coordinated, Adoption}},
		"Adopts":              {Kind.Adopts, []Kind{Adoption}},
		"RestartsAfterTilt":   {Kind.RestartsAfterTilt, []Kind{Manual, Coordinated}},
		"NeedsInfoSinceStart": {Kind.NeedsInfoSinceStart, []Kind{Manual, Coordinated}},
	} {
		var got []Kind
		for k := range Adoption + 1 {
			if tc.rule(k) {
				got = append(got, k)
			}
		}
		require.Equal(t, tc.want, got, name)
	}
}
