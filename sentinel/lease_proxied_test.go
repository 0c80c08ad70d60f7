package sentinel

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/refusal"
)

// Rule: P-29.
func TestProxiesAreForgottenOnlyInContactWithPeers(t *testing.T) {
	w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	m := w.c.masters[0]
	require.False(t, m.usesLeases())
	w.c.grantLease(m, "proxy", 1, 0)
	require.True(t, m.usesLeases())

	w.c.now.Mono += 10 * proxyMemory
	require.True(t, m.usesLeases(), "a partitioned Sentinel cannot tell whether the proxies are gone")
	m.peers[0].link.pings.LastValidReply = m.proxiedUntil - time.Second
	require.True(t, m.usesLeases())
	m.peers[0].link.pings.LastValidReply = m.proxiedUntil + time.Second
	require.False(t, m.usesLeases())
}

// Rule: P-124.
func TestLargeFleetWaitsForTheSentinelsOwnConnection(t *testing.T) {
	w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 2))
	m := w.c.masters[0]
	w.c.now.Mono = max(w.c.now.Mono, w.c.discoveryEnd(m))
	cn := &m.link.cmd
	cn.state, cn.hasReplied, cn.dialedAt = connOpening, false, w.c.now.Mono
	refused := func() refusal.Reason { return w.c.whyNoLease(m, w.c.ensureLeases(m)) }
	for k := range largeFleet {
		require.Nil(t, refused())
		m.fleet.NotePoll(strconv.Itoa(k), w.c.now.Mono)
	}
	require.Equal(t, refusal.LeaseDown, refused())

	cn.state, cn.hasReplied = connUp, true
	require.Nil(t, refused())

	cn.hasReplied = false
	require.Equal(t, refusal.LeaseDown, refused())
	w.c.now.Mono += maxHeadStart
	require.Nil(t, refused(), "only this Sentinel's path may be slow")
}
