package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
	"gosentinel/replication"
)

func address(ip string) replication.Addr { return replication.Addr{Host: ip, IP: ip, Port: 6379} }

func TestMembersAreKeptByIPAndPort(t *testing.T) {
	all, a, b := Members{}, address("10.0.0.1"), address("10.0.0.2")
	require.True(t, all.At(a).MayServePartially)
	require.Equal(t, quorum.DistantFuture, all.ReplacedAt(a))
	require.Empty(t, all, "reading creates no entry")

	all.Writable(a).ID, all.Writable(b).ID = "a", "b"
	all.Keep([]replication.Addr{a})
	a.Host = "node-a"
	require.Equal(t, "a", all.At(a).ID)
	require.Nil(t, all.Find(b))
}

// Rule: CL-80.
func TestMemberRecordsSinceWhenItRefusesQueries(t *testing.T) {
	m := unknownMember
	for k, step := range []struct {
		state    Info
		changed  bool
		refusing time.Duration
	}{
		{Info{OK: true, Covered: Slots}, false, never},
		{Info{OK: true, Covered: 5}, true, 1},
		{Info{Covered: 5}, true, 1},
		{Info{Covered: 5}, false, 1},
		{Info{OK: true, Covered: Slots}, true, never},
	} {
		require.Equal(t, step.changed, m.RecordInfo(step.state, "", time.Duration(k)), k)
		require.Equal(t, step.refusing, m.RefusingSince, k)
	}
}

func TestMemberReportsChanges(t *testing.T) {
	m := unknownMember
	nodes := []Node{node("a", 1, Range{0, 9}), node("b", 0).follows("a", 1).myself()}
	require.True(t, m.RecordOwnReport(nodes, 1))
	require.False(t, m.RecordOwnReport(nodes, 2))
	nodes[0].Slots = []Range{{0, 8}}
	require.True(t, m.RecordOwnReport(nodes, 3))

	require.False(t, m.RecordReplaced(false, 4))
	require.True(t, m.RecordReplaced(true, 5))
	require.False(t, m.RecordReplaced(true, 6))
	require.EqualValues(t, 5, m.ReplacedSince)
}

// Rule: CL-62, CL-63.
func TestRepairWaitsForALastingFaultOfAnIdentifiedNode(t *testing.T) {
	m := unknownMember
	m.NodesReportedAt = time.Second
	m.RecordMisaddressed(true, 0)
	m.RecordMisaddressed(true, time.Second)
	for k, step := range []struct {
		now, dialedAt time.Duration
		want          bool
	}{
		{FaultGrace - 1, 0, false},
		{FaultGrace, time.Second, false},
		{FaultGrace, 0, true},
		{FaultGrace + repairInterval - 1, 0, false},
		{FaultGrace + repairInterval, 0, true},
	} {
		require.Equal(t, step.want, m.TryRepair(step.now, step.dialedAt), k)
	}
}
