package syncrep

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Each step changes one fact of the previous state.
//
// Rule: SY-14.
func TestBlockage(t *testing.T) {
	record := Record{ReplID: "a"}
	g := GroupState{CanElect: true, MasterInfo: &replication.Info{Role: replication.Master, ReplID: "a"}}
	for k, step := range []struct {
		change func()
		want   Blockage
	}{
		{func() {}, NotBlocked},
		{func() { record.Replicas = 1 }, BlockedTooFewOnline},
		{func() { record.ReplID = "b" }, NotBlocked},
		{func() { g.IsInfoCurrent = true }, BlockedHistoryChanged},
		{func() { g.HasAttempt = true }, NotBlocked},
		{func() { g.Withheld = WithheldOlderMember }, BlockedLeasesWithheld},
		{func() { g.IsMasterDown = true }, BlockedMasterDown},
		{func() { g.IsPartitioned = true }, BlockedPartitioned},
		{func() { g.CanElect = false }, BlockedTooFewSentinels},
	} {
		step.change()
		require.Equal(t, step.want, record.Blockage(g), "step %d", k)
	}
}
