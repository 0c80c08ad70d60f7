package event

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryTypeHasOneNameAndLevel(t *testing.T) {
	levels := Levels()
	for typ := range typeCount {
		require.Regexp(t, `^[+-][a-z-]+$`, typ.Name(), "type %d", typ)
		require.Equal(t, levels[typ.Name()], typ.Level(), typ.Name())
	}
}

// Rule: E-40, B-923.
func TestCatalog(t *testing.T) {
	for _, tc := range []struct {
		typ              Type
		name             string
		gate             Gate
		isStep, isSwitch bool
	}{
		{SDown, "+sdown", GateAddress, false, false},
		{VoteForLeader, "+vote-for-leader", GateAll, false, false},
		{NewEpoch, "+new-epoch", GateAll, false, false},
		{NewEpochHeard, "+new-epoch", GateOpen, false, false},
		{PromotedSlave, "+promoted-slave", GateAll, true, false},
		{SwitchMaster, "+switch-master", GateAll, false, true},
		{SwitchMasterHeard, "+switch-master", GateOpen, false, true},
	} {
		require.Equal(t, tc.name, tc.typ.Name())
		require.Equal(t, tc.gate, tc.typ.Gate(), tc.name)
		require.Equal(t, tc.isStep, tc.typ.IsFailoverStep(), tc.name)
		require.Equal(t, tc.isSwitch, tc.typ.IsSwitch(), tc.name)
	}
}

func TestLine(t *testing.T) {
	require.Equal(t, "+tilt #tilt mode entered", Event{Name: "+tilt", Payload: "#tilt mode entered"}.Line())
	require.Equal(t, "only text", Event{Payload: "only text"}.Line())
}
