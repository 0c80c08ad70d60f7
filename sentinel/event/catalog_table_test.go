package event

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Clients learn of a new master only from +switch-master, regardless of which Sentinel led the failover.
func TestOnlySwitchMasterIsASwitch(t *testing.T) {
	for typ := range typeCount {
		assert.Equal(t, typ.Name() == "+switch-master", typ.IsSwitch(), typ.Name())
	}
}

func TestEveryFailoverStepIsAWarning(t *testing.T) {
	for typ := range typeCount {
		if typ.IsFailoverStep() {
			assert.Equal(t, LevelWarning, typ.Level(), typ.Name())
		}
	}
}

// An event that ends a condition must be logged whenever the one that began it is.
func TestOppositeEventsHaveOneLevel(t *testing.T) {
	levels := Levels()
	for _, condition := range []string{"sdown", "odown", "tilt"} {
		assert.Contains(t, levels, "+"+condition)
		assert.Contains(t, levels, "-"+condition)
		assert.Equal(t, levels["+"+condition], levels["-"+condition], condition)
	}
}
