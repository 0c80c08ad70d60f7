package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/isolation"
	"gosentinel/internal/proxy/managed"
	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
)

// Rule: P-70: no client is routed to an address that was reassigned to a node of another cluster.
func TestANodeOfAnotherCluster(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	end() // no node is queried
	l := newShards(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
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

// Rule: P-117.
func TestProxyOfARemovedClusterHostRefusesClients(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	end() // no node is polled
	rejects, down := loginError{errors.New("WRONGPASS")}, errors.New("connection refused")
	for name, tc := range map[string]struct {
		owner   managed.Owner
		isKnown bool // the proxy has had a topology
		errs    [3]error
		refuses bool
	}{
		"its own nodes wait":       {managed.Apply, false, [3]error{down, rejects, rejects}, true},
		"its own node runs":        {managed.Apply, true, [3]error{nil, rejects, rejects}, true},
		"one node is outdated":     {managed.Apply, true, [3]error{nil, nil, rejects}, false},
		"the others are down":      {managed.Apply, true, [3]error{nil, down, down}, false},
		"its user has been broken": {managed.Apply, true, [3]error{rejects, rejects, rejects}, false},
		"a self-managed cluster":   {managed.Operator, false, [3]error{down, rejects, rejects}, false},
	} {
		l := newShards(&Settings{ManagedBy: tc.owner}, &keys{}, slog.New(slog.DiscardHandler))
		l.engine = idleEngine(t)
		var table []cluster.Node
		for k := range tc.errs {
			table = append(table, cluster.Node{ID: strconv.Itoa(k), Master: true, Epoch: uint64(k + 1), Slots: []cluster.Range{{First: k, Last: k}}})
			l.nodes = append(l.nodes, &clusterNode{addr: strconv.Itoa(k)})
		}
		respond := func(k int) {
			own := slices.Clone(table)
			own[k].Myself = true
			l.hear(ctx, &opinion{from: l.nodes[k], nodes: own})
		}
		if tc.isKnown {
			respond(0)
		}
		for k, err := range tc.errs {
			if err == nil {
				respond(k)
			}
			l.nodes[k].err = err
		}
		l.checkLockout(0)
		require.False(t, l.verdict.refuses(engine.Main), name)
		l.checkLockout(isolation.MinGrace)
		require.Equal(t, tc.refuses, l.verdict.refuses(engine.Main), name)
		respond(0)
		respond(1)
		l.checkLockout(isolation.MinGrace)
		require.False(t, l.verdict.refuses(engine.Main), name)
	}
}

// Rule: O-132.
func TestProbesFollowTheMasters(t *testing.T) {
	l := newShards(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
	l.published = []engine.Node{{Name: "stays"}, {Name: "demoted"}, {Name: "leaves"}}
	l.probeMasters(t.Context(), "")
	kept := l.probes["stays"]
	kept.dueAt = time.Now().Add(time.Hour)
	l.published = []engine.Node{{Name: "stays"}, {Name: "demoted", Standby: true}}
	l.probeMasters(t.Context(), "")
	require.Len(t, l.probes, 1)
	require.Same(t, kept, l.probes["stays"])
}

// Rule: O-132, P-150.
func TestNewMasterOfAClusterIsProbedLaterUnlessItIsUnreachable(t *testing.T) {
	l := newShards(&Settings{}, &keys{}, slog.New(slog.DiscardHandler))
	l.published = []engine.Node{{Name: "former"}}
	l.probeMasters(t.Context(), "")
	l.probes["former"].record(time.Now(), nil)
	require.False(t, l.hasUndecidedProbe())

	l.published = []engine.Node{{Name: "new"}}
	l.probeMasters(t.Context(), "former")
	require.Nil(t, l.probes["new"].running)
	require.True(t, l.hasUndecidedProbe(), "the proxy must not become dormant yet")
	l.probeMasters(t.Context(), "new")
	require.NotNil(t, l.probes["new"].running)
}
