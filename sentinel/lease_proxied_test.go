package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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
