package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// topologyOf returns the topology after one reply, at one hour.
func topologyOf(nodes ...Node) *Topology {
	t := NewTopology()
	t.Merge(nodes, time.Hour)
	return t
}

// addrOf is the address of the node that the function node returns for a name.
func addrOf(name string) replication.Addr { return node(name, 0).Addr }

// Rule: CL-3, CL-12.
func TestNodeAtPrefersTheReportedID(t *testing.T) {
	require.Nil(t, NewTopology().NodeAt(addrOf("a")))
	for name, tc := range map[string]struct {
		reported, want string
		owns           bool
	}{
		"no report":             {"", id("a"), true},
		"another known node":    {id("b"), id("b"), false},
		"a node that was reset": {id("f"), "", false},
	} {
		topology := topologyOf(node("a", 1, Range{0, 9}).myself(), node("b", 0).follows("a", 1))
		topology.Members.Writable(addrOf("a")).ID = tc.reported
		got := ""
		if n := topology.NodeAt(addrOf("a")); n != nil {
			got = n.ID
		}
		require.Equal(t, tc.want, got, name)
		require.Equal(t, tc.owns, topology.OwnsAt(addrOf("a")), name)
	}
}

// Rule: CL-36.
func TestFlagsAtAnAddress(t *testing.T) {
	topology := topologyOf(node("a", 1, Range{0, 9}).myself(), node("b", 0), node("c", 0))
	topology.NodeAt(addrOf("b")).NoFailover, topology.NodeAt(addrOf("b")).Bus = true, 7
	topology.NodeAt(addrOf("c")).Missing = true
	for _, name := range []string{"a", "b", "c", "f"} {
		require.Equal(t, name == "b", topology.HasNoFailoverFlag(addrOf(name)), name)
		require.Equal(t, name == "c", topology.IsForgotten(addrOf(name)), name)
	}
	require.Equal(t, 7, topology.BusPortAt(addrOf("b")))
	require.Equal(t, 'f'+BusAbove, rune(topology.BusPortAt(addrOf("f"))))
}

// Rule: CL-5, CL-11, CL-12.
func TestTopologyRecordsChanges(t *testing.T) {
	a, b := node("a", 1, Range{0, 9}), node("b", 0).follows("a", 1)
	topology := topologyOf(a.myself(), b)
	require.False(t, topology.Merge([]Node{a.myself(), b}, 2*time.Hour))
	require.Equal(t, []time.Duration{2 * time.Hour, time.Hour}, []time.Duration{topology.ViewAt, topology.ChangedAt})
	require.True(t, topology.IsSettled(time.Hour+SettlePeriod))

	open := []Migration{{Slot: 1, Peer: id("c")}}
	require.True(t, topology.RecordOpenSlots(a.Addr, open, 2*time.Hour))
	require.False(t, topology.RecordOpenSlots(a.Addr, open, 3*time.Hour))
	require.False(t, topology.IsSettled(2*time.Hour+SettlePeriod-1))
	require.True(t, topology.IsSettled(2*time.Hour+SettlePeriod))

	require.False(t, topology.RecordLeft(nil, 3*time.Hour))
	require.True(t, topology.RecordLeft([]Node{node("b", 0).myself()}, 3*time.Hour))
	require.Empty(t, topology.View.Shards[0].Replicas)
}

// Rule: CL-11.
func TestViewRefresh(t *testing.T) {
	const s = time.Second
	for name, tc := range map[string]struct {
		changed, requested, replied, now time.Duration
		urgent, routine                  bool
	}{
		"no change":                 {1 * s, 2 * s, 3 * s, 11 * s, false, false},
		"a period later":            {1 * s, 2 * s, 3 * s, 12 * s, false, true},
		"changed after the request": {3 * s, 2 * s, 4 * s, 4 * s, true, false},
		"the reply is missing":      {2 * s, 3 * s, 1 * s, 4 * s, true, false},
		"just requested":            {2 * s, 3 * s, 1 * s, 4*s - 1, false, false},
	} {
		topology := Topology{ChangedAt: tc.changed, ViewRequestedAt: tc.requested, ViewAt: tc.replied}
		require.Equal(t, tc.urgent, topology.NeedsUrgentRefresh(tc.now), name)
		require.Equal(t, tc.routine, topology.NeedsRoutineRefresh(tc.now), name)
	}
	topology := topologyOf()
	topology.Members.Writable(addrOf("a"))
	require.Equal(t, time.Second, topology.PollPeriod(linesPerSecond))
}

// Rule: CL-44.
func TestSkim(t *testing.T) {
	reply := func(slots string) string {
		return id("a") + " 10.0.0.1:97@10097 master - 0 0 1 connected " + slots + "\n" +
			id("b") + " 10.0.0.1:98@10098 myself,slave " + id("a") + " 0 0 1 connected\n"
	}
	nodes, err := ParseNodes(reply("0-9"))
	require.NoError(t, err)
	for name, tc := range map[string]struct {
		from, slots string
		since       time.Duration
		lines       int
	}{
		"both lines agree":         {"b", "0-9", time.Hour - 1, 2},
		"the view is old":          {"b", "0-9", time.Hour, 0},
		"its master has changed":   {"b", "0-8", 0, 0},
		"from an unexpected place": {"a", "0-9", 0, 0},
	} {
		require.Len(t, topologyOf(nodes...).Skim(addrOf(tc.from), nodes[1], reply(tc.slots), tc.since), tc.lines, name)
	}
}
