package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// doctor reports a bus if and only if a session opens it, and its fix closes it permanently.
//
// Rule: M-106, O-74.
func TestDoctorFixesTheClusterBus(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // it has no cluster-port
		}
		for _, authClients := range []string{"no", "optional"} {
			t.Run(authClients, func(t *testing.T) {
				t.Parallel()
				fixClusterBus(t, fixture.BedOf(t, server), authClients)
			})
		}
	})
}

func fixClusterBus(t *testing.T, bed *testbed.Bed, authClients string) {
	cert, key := fixture.Certificate(t)
	port, bus := bed.Port(), bed.Port()
	node, err := bed.Redis("node", testbed.RedisOptions{Lines: []string{
		"cluster-enabled yes", fmt.Sprint("cluster-port ", bus), "tls-cluster yes", fmt.Sprint("tls-port ", port),
		"tls-cert-file " + cert, "tls-key-file " + key, "tls-ca-cert-file " + cert, "tls-auth-clients " + authClients,
	}})
	require.NoError(t, err)
	sentinel, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{fmt.Sprintf("sentinel monitor shard %s %d 1", node.Host, node.Port)}})
	require.NoError(t, err)
	address := fmt.Sprint("127.0.0.1:", port)
	take := func() []*testbed.TLSSession {
		sessions, err := testbed.TakeTLSSessions(address)
		require.NoError(t, err)
		return sessions
	}
	requireBus := func(sessions []*testbed.TLSSession, wantsOpen bool) {
		t.Helper()
		for _, s := range sessions {
			require.NoError(t, s.Ping(address), "a client that keeps its session is not served")
			isOpen, err := s.OpensBus(fmt.Sprint("127.0.0.1:", bus))
			require.NoError(t, err)
			require.Equal(t, wantsOpen, isOpen)
		}
	}
	o, earlier := operatorOf(t, sentinel), take()
	// cluster-node shows that doctor has reached the node.
	const checks = "cluster-bus,cluster-node"
	sharesSessions := !bed.Programs.Release.AtLeast(testbed.ProductRedis, 8, 12)
	requireBus(earlier, sharesSessions)
	if sharesSessions {
		fixes := o.finds(checks, checks)
		require.Equal(t, authClients == "optional", strings.Contains(fixes, "tls-auth-clients no"))
		o.paste(fixes)
	}
	o.finds("cluster-node", checks)
	requireBus(append(earlier, take()...), false)
	node.Kill()
	require.NoError(t, node.Up())
	requireBus(take(), false)
}
