package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Another peer at the old address may have regained its vote.
//
// Rule: E-6.
func TestMovingAPeerReschedulesItsMaster(t *testing.T) {
	c := newRig(t, around(watched("m", "10.0.0.1", 6379, 2), 0, 1)).c
	m := c.byName["m"]
	to := m.peers[0].addr
	to.Port++
	c.Step(c.now, Tick{})
	require.False(t, m.node.entry().queued)
	c.movePeer(m, m.peers[0], to)
	require.True(t, m.node.entry().queued)
}

// Rule: S-4, I-6.
func TestOpinionRequestedBeforeASuspendIsStale(t *testing.T) {
	down := resp.Value{Kind: resp.Array, Elems: []resp.Value{
		{Kind: resp.Integer, Int: 1}, {Kind: resp.Bulk, Str: "*"}, {Kind: resp.Integer},
	}}
	for _, slept := range []time.Duration{0, time.Minute} {
		r, _, p := leading(t)
		p.link.identity.IsCurrent = true
		r.c.handleOpinionReply(p, down, pending{slept: slept})
		require.Equal(t, slept == 0, p.reportsDown(r.c), "suspended for %v", slept)
	}
}
