package failback

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: G-99.
func TestOnlyAHigherRankMovesTheMaster(t *testing.T) {
	for _, tc := range []struct {
		replica, master     Placement
		outranks, isCertain bool
	}{
		{Placement{Priority: 100}, Placement{Priority: 100}, false, true},
		{Placement{Priority: 10, Zone: 1}, Placement{Priority: 100}, true, true},
		{Placement{Priority: 10}, Placement{Preference: -1, Priority: 100}, false, true},
		{Placement{Priority: 100}, Placement{Priority: 100, Zone: 1}, true, true},
		{Placement{Priority: 10}, Placement{IsPriorityUnknown: true}, false, false},
		{Placement{Priority: 100}, Placement{Zone: 1, IsPriorityUnknown: true}, true, false},
		{Placement{Preference: -1, Priority: 100}, Placement{IsPriorityUnknown: true}, true, true},
	} {
		by, isCertain := tc.replica.Outranks(tc.master)
		require.Equal(t, tc.outranks, by != replication.NoCriterion, "%+v", tc)
		require.Equal(t, tc.isCertain, isCertain, "%+v", tc)
	}
}

// Rule: G-99.
func TestObstaclesAndWait(t *testing.T) {
	for want, s := range map[Obstacle]State{
		None: {}, Planned: {WasPlanned: true, IsInMaintenance: true}, InMaintenance: {IsInMaintenance: true}, MasterUnsettled: {IsMasterUnsettled: true},
		Limited: {IsLimited: true}, NoMajority: {LacksMajority: true}, NewerServer: {IsNewer: true}, PeerDisagrees: {HasOtherOpinion: true},
	} {
		obstacle, _ := s.Decide()
		require.Equal(t, want, obstacle)
	}
	for want, s := range map[time.Duration]State{
		7: {After: 10, ReadyFor: 3, QuietFor: 99}, 8: {After: 10, ReadyFor: 99, QuietFor: 2}, 40: {After: 10, Attempts: 2}, 640: {After: 10, Attempts: 99},
	} {
		_, wait := s.Decide()
		require.Equal(t, want, wait)
	}
	require.False(t, HasProvenStable(time.Minute, 9*time.Minute))
	require.True(t, HasProvenStable(time.Minute, 10*time.Minute))
}

// Rule: G-99.
func TestHoldCoversAServerUntilItRestarts(t *testing.T) {
	const before, after = "0123456789abcdef", "fedcba9876543210"
	hold := Hold{Epoch: 7}
	hold.Add(before)
	hold.Add("")
	require.Equal(t, "2;7;01234567", hold.String())
	for word, want := range map[string][2]bool{
		"2;7;01234567": {true, false}, "2;7;a b,01234567": {true, false}, "7": {true, true}, "2": {true, true},
		"": {}, "0": {}, "3;7;01234567": {}, "2;x;01234567": {},
	} {
		require.Equal(t, want, [2]bool{ParseHold(word).Covers(before), ParseHold(word).Covers(after)}, word)
	}
}
