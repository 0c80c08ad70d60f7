package proxyd

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/cluster"
	"gosentinel/internal/proxy/engine"
	"gosentinel/replication"
)

// Rule: P-70: an address that is given to a node of another cluster leads nobody there.
func TestANodeOfAnotherCluster(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	end() // nobody is asked anything
	l := newShards(&Settings{}, nil, slog.New(slog.DiscardHandler))
	l.engine = idleEngine(t)
	node := func(id string, port int, epoch uint64, slots ...cluster.Range) cluster.Node {
		return cluster.Node{ID: id, Addr: replication.Addr{Host: "127.0.0.1", IP: "127.0.0.1", Port: port}, Master: true, Epoch: epoch, Slots: slots}
	}
	says := func(n *clusterNode, nodes ...cluster.Node) {
		nodes[0].Myself = true
		l.hear(ctx, &opinion{from: n, nodes: nodes})
	}
	one, other := &clusterNode{addr: "127.0.0.1:1"}, &clusterNode{addr: "127.0.0.1:2"}
	half, rest := cluster.Range{First: 0, Last: 8191}, cluster.Range{First: 8192, Last: cluster.Slots - 1}
	says(one, node("a", 1, 1, half), node("b", 2, 2, rest))
	says(other, node("b", 2, 2, rest), node("a", 1, 1, half))
	before, heardAt := l.owners, other.heardAt
	require.NoError(t, other.err)

	says(other, node("x", 2, 9, half, rest), node("y", 3, 8))
	require.ErrorIs(t, other.err, errElsewhere)
	require.Same(t, before, l.owners)
	require.Equal(t, heardAt, other.heardAt, "it has no vote")
	require.False(t, slices.ContainsFunc(l.nodes, func(n *clusterNode) bool { return n.addr == "127.0.0.1:3" }))

	says(other, node("b", 2, 2, rest), node("a", 1, 1, half))
	require.NoError(t, other.err)
	require.WithinDuration(t, time.Now(), other.heardAt, time.Minute)
}

// Rule: O-132.
func TestProbesFollowTheMasters(t *testing.T) {
	l := newShards(&Settings{}, nil, slog.New(slog.DiscardHandler))
	l.published = []engine.Node{{Name: "stays"}, {Name: "demoted"}, {Name: "leaves"}}
	l.probeMasters(t.Context())
	kept := l.probes["stays"]
	kept.dueAt = time.Now().Add(time.Hour)
	l.published = []engine.Node{{Name: "stays"}, {Name: "demoted", Standby: true}}
	l.probeMasters(t.Context())
	require.Len(t, l.probes, 1)
	require.Same(t, kept, l.probes["stays"])
}
