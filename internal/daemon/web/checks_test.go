package web

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Rule: O-20.
func TestTargetMatchesByNameOrIP(t *testing.T) {
	ip := netip.MustParseAddr
	names := map[string][]netip.Addr{"alias": {ip("::1"), ip("::ffff:10.0.0.1")}, "other": {ip("10.0.0.2")}, "pool": {ip("10.0.0.1"), ip("10.0.0.2")}}
	b := newBed(t, func(o *Options) {
		o.Resolve = func(_ context.Context, host string) ([]netip.Addr, error) {
			if names[host] == nil {
				return nil, errors.New("no such host")
			}
			return names[host], nil
		}
	})
	for text, want := range map[string]bool{
		"redis-1:6379": true, "REDIS-1.:6379": true, "10.0.0.1:6379": true, "[::ffff:10.0.0.1]:6379": true, "alias:6379": true,
		"redis-1:6380": false, "10.0.0.2:6379": false, "other:6379": false, "pool:6379": false, "unknown:6379": false,
	} {
		at, ok := b.newTarget(t.Context(), text)
		require.True(t, ok, text)
		require.Equal(t, want, at.is("redis-1", "10.0.0.1", 6379), text)
	}
}

// Rule: O-19.
func TestOnlyRejectionsFailThePeersCheck(t *testing.T) {
	for name, tc := range map[string]struct {
		o     status.Overview
		fails bool
	}{
		"first start":                 {status.Overview{Voters: 1, Usable: 1, Needed: 2}, false},
		"both peers down":             {status.Overview{Voters: 3, Usable: 1, Needed: 2}, false},
		"one rejects, one is down":    {status.Overview{Voters: 3, Usable: 1, Needed: 2, PeersRejecting: 1}, false},
		"both reject, not yet SDOWN":  {status.Overview{Voters: 3, Usable: 3, Needed: 2, PeersRejecting: 2}, true},
		"three of four peers reject":  {status.Overview{Voters: 5, Usable: 2, Needed: 3, PeersRejecting: 3}, true},
		"the only known peer rejects": {status.Overview{Voters: 2, Usable: 2, Needed: 2, PeersRejecting: 1}, true},
	} {
		require.Equal(t, tc.fails, rejected(&tc.o) != "", name)
	}
}

// Rule: O-19.
func TestDiscoveryWaitsForPeers(t *testing.T) {
	require.Contains(t, undiscovered(&status.Overview{RunID: "a", Sentinels: 3, PeersAwaited: 1}, time.Second), "each peer")
	require.Contains(t, undiscovered(&status.Overview{RunID: "a", Sentinels: 1}, time.Second), "hello")
	require.Empty(t, undiscovered(&status.Overview{RunID: "a", Sentinels: 1}, helloTime))
	require.Empty(t, undiscovered(&status.Overview{RunID: "a", Sentinels: 3}, time.Second))
}
