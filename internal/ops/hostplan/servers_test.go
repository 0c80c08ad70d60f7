package hostplan

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-101.
func TestOnlyDerivedFilesAreNodes(t *testing.T) {
	group := Files{"sentinel.conf": {}, "server.conf": {}, "supervisor.conf": []byte("http a:1\n"), "s1.conf": []byte("maxmemory 1gb\n")}
	require.Equal(t, []Server{{Config: "server.conf", Probe: "a:1"}}, group.Servers())
	group["s2.conf"] = []byte("#gosentinel probe a:2\n")
	require.Equal(t, []Server{{Config: "s2.conf", Probe: "a:2", Shard: "s2"}}, group.Servers())
	require.Empty(t, Files{"sentinel.conf": {}}.Servers())
}

// Rule: M-52.
func TestHostWithSeveralServers(t *testing.T) {
	node := func(name string, isReady bool) ServerState {
		return ServerState{Server: Server{Config: name}, Runs: true, Ready: isReady}
	}
	host := func(isReady bool, servers ...ServerState) State {
		return State{Ready: isReady, ServerReady: true, IsMaster: true, ServerRuns: true, SentinelRuns: true, Servers: servers}
	}
	healthy, partial := host(true, node("s1", true), node("s2", true)), host(false, node("s1", true), node("s2", false))
	require.False(t, partial.HasRecovered(healthy))
	require.True(t, partial.HasRecovered(partial))
	require.True(t, partial.HasRecovered(host(true, node("s1", true))), "a new node joins after the update")
	require.False(t, host(false, healthy.Servers...).HasRecovered(healthy), "its proxy is not ready")
	require.Less(t, partial.Rank(), healthy.Rank())
	require.True(t, partial.Runs())
	require.False(t, host(false, node("s1", true), ServerState{}).Runs())
}

// Rule: M-104.
func TestMemoryRisk(t *testing.T) {
	require.NotEmpty(t, MemoryRisk(0, 11, 10))
	require.Empty(t, MemoryRisk(0, 10, 10)+MemoryRisk(11, 11, 10)+MemoryRisk(0, 11, 0))
}
