package scripts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
)

func TestRankOf(t *testing.T) {
	for kind, want := range map[event.Type]Rank{event.SwitchMaster: MasterSwitch, event.TryFailover: FailoverStep, event.SDown: Observation} {
		require.Equal(t, want, RankOf(kind), "%s", kind.Name())
	}
}
