package drain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

var (
	redis70 = Version{Major: 7}
	redis88 = Version{Major: 8, Minor: 8}
	valkey9 = Version{Valkey: true, Major: 9, Minor: 1}
	dns     = map[string][]string{"a": {"10.0.0.1", "10.1.0.1"}, "b": {"10.0.0.2"}}
)

func endpoint(host string, port int) Endpoint {
	if strings.HasPrefix(host, "10.") {
		return Endpoint{host, []string{host}, port}
	}
	return Endpoint{host, dns[host], port}
}

func replica(host string, port int, v Version) Replica {
	return Replica{Server: Server{endpoint(host, port), fmt.Sprint(host, ":", port), v}}
}

// Rule: G-88.
func TestLocate(t *testing.T) {
	for _, tc := range []struct {
		from, server Endpoint
		want         Location
	}{
		{endpoint("a", 0), endpoint("10.1.0.1", 1), Inside},
		{endpoint("10.0.0.1", 0), endpoint("a", 1), Inside},
		{endpoint("10.0.0.1", 0), endpoint("10.0.0.11", 1), Elsewhere},
		{endpoint("a", 1), endpoint("10.0.0.1", 1), Inside},
		{endpoint("a", 2), endpoint("10.0.0.1", 1), Elsewhere},
		{endpoint("POD-0.", 0), endpoint("pod-0", 1), Inside},
		{endpoint("pod-0", 0), endpoint("pod-1", 1), Elsewhere},
		{endpoint("a", 0), endpoint("pod-1", 1), Unknown},
	} {
		from, ok := NewSource(tc.from, []Endpoint{endpoint("pod-0", 1), tc.server})
		require.True(t, ok)
		require.Equal(t, tc.want, from.Locate(tc.server), "%+v", tc)
	}
	_, ok := NewSource(endpoint("typo", 0), []Endpoint{endpoint("a", 1)})
	require.False(t, ok)
}

// Rule: G-88, G-89.
func TestPlan(t *testing.T) {
	syncing := replica("b", 1, redis70)
	syncing.Unfit, syncing.Delay = "syncing", Long
	for name, tc := range map[string]struct {
		port      int
		master    Version
		replicas  []Replica
		downgrade bool
		want      string
	}{
		"keeps the Sentinel's order": {0, redis70, []Replica{replica("10.0.0.3", 1, redis70), replica("b", 1, redis70)}, false, "10.0.0.3:1[] b:1[] "},
		"skips the same host":        {0, redis70, []Replica{replica("10.1.0.1", 2, redis70), replica("b", 1, redis70)}, false, "b:1[] "},
		"only the same host":         {0, redis70, []Replica{replica("a", 2, redis70)}, false, "no replica can take over (a:2: on the same host) 0"},
		"port prefers another host":  {1, redis70, []Replica{replica("a", 2, redis70), replica("b", 1, redis70)}, false, "b:1[] "},
		"port allows the same host":  {1, redis70, []Replica{replica("a", 2, redis70)}, false, "a:2[] "},
		"no replicas":                {0, redis70, nil, false, "no replica can take over (the master has no replicas) 0"},
		"waits for a sync":           {0, redis70, []Replica{syncing, replica("a", 2, redis70)}, false, "no replica can take over (b:1: syncing; a:2: on the same host) 2"},
		"unresolved replica": {0, redis70, []Replica{replica("x", 1, redis70)}, false,
			"no replica can take over (x:1: its name does not resolve, so it may be on the same host) 1"},
		"strands no older replica": {0, redis70, []Replica{replica("10.0.0.3", 1, redis88), replica("b", 1, redis70)}, false, "b:1[] "},
		"awaits an older replica": {0, redis70, []Replica{replica("10.0.0.3", 1, redis88), syncing}, false,
			"10.0.0.3:1[a:1 runs Redis 7.0 and cannot reliably replicate from Redis 8.8: upgrade it now " +
				"b:1 runs Redis 7.0 and cannot reliably replicate from Redis 8.8: upgrade it now] b:1"},
		"awaits no equal replica": {0, redis70, []Replica{replica("10.0.0.3", 1, redis70), syncing}, false, "10.0.0.3:1[] "},
		"last step of an upgrade": {0, redis70, []Replica{replica("b", 1, redis88)}, false,
			"b:1[a:1 runs Redis 7.0 and cannot reliably replicate from Redis 8.8: upgrade it now] "},
		"refuses a downgrade": {0, redis88, []Replica{replica("b", 1, redis70)}, false,
			"no replica can take over (b:1: runs Redis 7.0 and may have skipped commands from the master's Redis 8.8; upgrade it or pass --allow-downgrade) 0"},
		"allows a downgrade": {0, redis88, []Replica{replica("b", 1, redis70)}, true, "b:1[b:1 runs Redis 7.0 and may have skipped commands from the master's Redis 8.8] "},
		"downgrades last": {0, redis88, []Replica{replica("b", 1, redis70), replica("10.0.0.3", 1, redis88)}, true,
			"10.0.0.3:1[b:1 runs Redis 7.0 and cannot reliably replicate from Redis 8.8: upgrade it now] "},
		"unknown version": {0, Version{}, []Replica{replica("b", 1, redis70)}, false, "b:1[the server versions could not be compared] "},
	} {
		t.Run(name, func(t *testing.T) {
			move := Plan(Source{Endpoint: endpoint("10.0.0.1", tc.port)}, Group{replica("a", 1, tc.master).Server, tc.replicas}, tc.downgrade)
			got := ""
			for _, target := range move.Targets {
				got += fmt.Sprintf("%s%v ", target.Address, target.Warnings)
			}
			if move.Reason != "" {
				got += fmt.Sprint(move.Reason, " ", move.Delay)
			}
			require.Equal(t, tc.want, got+move.Awaited)
		})
	}
}

// Rule: G-89.
func TestVersions(t *testing.T) {
	require.Equal(t, valkey9, replication.VersionOf(map[string]string{"redis_version": "7.2.4", "valkey_version": "9.1.0"}))
	require.Equal(t, redis70, replication.VersionOf(map[string]string{"redis_version": "7.0.15"}))
	require.False(t, replication.VersionOf(map[string]string{"redis_version": "7"}).Known())
	require.True(t, valkey9.CanFollow(redis70))
	require.False(t, redis70.CanFollow(valkey9))
	require.False(t, valkey9.CanFollow(redis88))
	require.False(t, Version{Major: 10}.CanFollow(valkey9))
	require.True(t, Version{Major: 8, Minor: 10}.CanFollow(redis88))
}
