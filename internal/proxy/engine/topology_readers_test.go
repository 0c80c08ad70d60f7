package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/slots"
)

// Rule: P-66.
func TestClusterReplicasRoute(t *testing.T) {
	nodes := []Node{{ID: "master"}, {ID: "alone", FirstSlot: 1}, {ID: "first", Standby: true}, {ID: "second", Standby: true}, {ID: "syncing", Standby: true}}
	var owners [slots.Count]int16
	for slot := range owners {
		owners[slot] = -1
	}
	owners[0], owners[1] = 0, 1
	replicas := map[int][]int{0: {2, 3}}
	topology := ClusterReplicas(nodes, &owners, replicas)
	down := map[string]bool{}
	route := func(slot int, client int64) Node {
		all := topology.Nodes()
		return all[topology.Route(slot, client, func(k int) bool { return !down[all[k].ID] })]
	}

	require.Len(t, topology.Nodes(), 4)
	require.Equal(t, Node{ID: "first", Writes: WritesAllowed}, route(0, 0))
	require.Equal(t, Node{ID: "second", Writes: WritesAllowed, Standby: true}, route(0, 1))
	require.Equal(t, Node{ID: "alone", Writes: WritesRejected, FirstSlot: 1}, route(1, 1))
	require.Equal(t, -1, topology.Route(2, 0, nil))
	require.Equal(t, "first", route(slots.NoKeys, 1).ID)
	down["first"] = true
	require.Equal(t, "second", route(0, 0).ID)
	require.Equal(t, "alone", route(slots.NoKeys, 1).ID)
	down["second"] = true
	require.Equal(t, Node{ID: "master", Writes: WritesRejected, Standby: true}, route(0, 0))

	clear(down)
	before := topology.Layout()
	nodes[0].Migrating = true
	topology = ClusterReplicas(nodes, &owners, replicas)
	require.Equal(t, "master", route(0, 0).ID)
	require.NotEqual(t, before, topology.Layout())
}
