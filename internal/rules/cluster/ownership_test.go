package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// firstShard returns the ownership of the shard with the lowest slot, after one reply at one hour.
func firstShard(nodes ...Node) *Ownership {
	o := NewOwnership(topologyOf(nodes...), nil)
	o.RecordShard(&o.topology.View.Shards[0])
	return &o
}

// Rule: CL-4.
func TestMissingShardIsRemovedAfterADelay(t *testing.T) {
	o := firstShard(node("a", 1, Range{0, 9}))
	require.False(t, o.RecordMissing(time.Hour))
	require.False(t, o.RecordMissing(time.Hour+shardRemovalDelay-1))
	require.True(t, o.RecordMissing(time.Hour+shardRemovalDelay))
	o.RecordShard(&o.topology.View.Shards[0])
	require.False(t, o.RecordMissing(2*time.Hour))
}

// Node b claims the slots of the master a, whose epoch is 5.
//
// Rule: CL-20, CL-35.
func TestClaimOfANewOwner(t *testing.T) {
	for name, tc := range map[string]struct {
		epoch, atSwitch uint64
		switchedAt      time.Duration
		moved, unproven bool
	}{
		"a higher epoch":             {epoch: 6, moved: true},
		"an equal epoch":             {epoch: 5, unproven: true},
		"it has missed a switch":     {epoch: 6, atSwitch: 6, unproven: true},
		"reports predate the switch": {epoch: 6, switchedAt: time.Hour},
	} {
		claimant := node("b", tc.epoch, Range{0, 9}).myself()
		o := firstShard(node("a", 5, Range{0, 9}), claimant)
		o.EpochAtSwitch = tc.atSwitch
		o.topology.Members.Writable(claimant.Addr).RecordOwnReport([]Node{claimant}, time.Hour)
		require.Equal(t, tc.moved, o.HasMovedTo(claimant.Addr, addrOf("a"), tc.switchedAt), name)
		require.Equal(t, tc.unproven, o.HasUnprovenClaim(claimant.Addr, addrOf("a")), name)
		require.Equal(t, tc.epoch > 5, o.IsOwnerAt(claimant.Addr), name)
	}
}

// Rule: CL-20.
func TestSwitchRecordsTheEpochToExceed(t *testing.T) {
	for next, want := range map[string]uint64{"b": 7, "c": 3, "f": 7} {
		o := firstShard(node("a", 1), node("b", 7, Range{0, 9}), node("c", 3, Range{0, 9}))
		o.RecordSwitch(addrOf("a"), addrOf(next), time.Hour)
		require.Equal(t, want, o.EpochAtSwitch, next)
		require.Equal(t, time.Hour, o.topology.Members.At(addrOf("a")).MasterAt)
	}
}

// The view lists b as a replica of the owner a, and c owns another shard.
//
// Rule: CL-36, CL-41.
func TestReplicaThatIsBehind(t *testing.T) {
	for name, tc := range map[string]struct {
		follows         string
		listed          Node // its master, as it lists it
		wrong, outdated bool
	}{
		"current":                   {"a", node("a", 1, Range{0, 9}), false, false},
		"INFO shows a move":         {"c", node("a", 1, Range{0, 9}), true, false},
		"it has missed a switch":    {"a", node("a", 1), true, false},
		"it has missed a migration": {"a", node("a", 1, Range{0, 10}), false, true},
	} {
		b := node("b", 0).follows("a", 1)
		o := firstShard(node("a", 1, Range{0, 9}), b, node("c", 2, Range{10, 19}))
		o.topology.Members.Writable(b.Addr).RecordOwnReport([]Node{b.myself(), tc.listed}, time.Hour)
		info := &replication.Info{MasterHost: addrOf(tc.follows).IP, MasterPort: addrOf(tc.follows).Port}
		require.Equal(t, tc.wrong, o.FollowsWrongMaster(b.Addr, replication.Replica, info), name)
		require.Equal(t, tc.outdated, o.ListsOutdatedSlots(b.Addr, 0), name)
		require.False(t, o.ListsOutdatedSlots(b.Addr, time.Hour), name)
		require.False(t, o.BelongsToOtherShard(&b))
		require.True(t, o.BelongsToOtherShard(o.topology.NodeAt(addrOf("c"))))
	}
}

// Rule: CL-46.
func TestOtherNodeAtTheOwnersAddress(t *testing.T) {
	for name, tc := range map[string]struct {
		replies           string
		isMaster, isOther bool
	}{
		"the owner":                         {"a", true, false},
		"an unknown node":                   {"f", true, true},
		"a recreated master":                {"b", true, true},
		"a known node in a replica's place": {"b", false, false},
	} {
		o, at := firstShard(node("a", 1, Range{0, 9}), node("b", 0)), addrOf("a")
		require.Equal(t, tc.isOther, o.IsOtherNode(id(tc.replies), at, tc.isMaster), name)
		o.topology.Members.Writable(at).RecordReplaced(tc.isOther, time.Hour)
		require.Equal(t, tc.isOther, o.HasOtherNode(at), name)
		require.Equal(t, tc.isOther, o.IsReplaced(at), name)
		o.topology.View.Node(id("a")).Lost = true
		require.True(t, o.IsReplaced(at), name)
		require.False(t, o.IsReplaced(addrOf("b")), "the owner is elsewhere")
	}
}

// Rule: CL-46.
func TestForeignCopyIsRememberedUntilAResync(t *testing.T) {
	o := firstShard(node("a", 1, Range{0, 9}))
	o.OwnerData.ReplID = "owner"
	for k, step := range []struct {
		info      replication.Info
		hasCopied bool
		want      string
	}{
		{replication.Info{ReplID: "other", LinkUp: true}, true, "other"},
		{replication.Info{ReplID: "other", LinkUp: true}, false, "other"},
		{replication.Info{ReplID: "owner"}, false, "other"},
		{replication.Info{ReplID: "owner", LinkUp: true}, false, ""},
	} {
		o.RecordCopy(addrOf("b"), &step.info, step.hasCopied)
		require.Equal(t, step.want, o.topology.Members.At(addrOf("b")).ForeignReplID, "step %d", k)
	}
}
