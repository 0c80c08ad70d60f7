package names

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: B-1120.
func TestParseAddress(t *testing.T) {
	for _, tc := range []struct {
		host        string
		port        int
		allowsNames bool
		want        replication.Addr
	}{
		{"0:0::1", 1, false, replication.Addr{Host: "0:0::1", IP: "::1", Port: 1}},
		{"db", 0, true, replication.Addr{Host: "db"}},
		{"db", 1, false, replication.Addr{}},
		{"d b", 1, true, replication.Addr{}},
		{"10.0.0.1", -1, true, replication.Addr{}},
		{"10.0.0.1", 65536, true, replication.Addr{}},
	} {
		got, ok := ParseAddress(tc.host, tc.port, tc.allowsNames)
		require.Equal(t, tc.want, got, "%+v", tc)
		require.Equal(t, tc.want.Host != "", ok, "%+v", tc)
	}
}

func TestStateOfALookup(t *testing.T) {
	const now = time.Minute
	type entry = Entry[struct{}]
	for _, tc := range []struct {
		name                 string
		entry                entry
		isFailing, isAwaited bool
	}{
		{"idle", entry{}, false, false},
		{"failed", entry{Failed: true}, true, false},
		{"just started", entry{InFlight: true, StartedAt: now}, false, true},
		{"slow", entry{InFlight: true, StartedAt: now - SlowLookup}, true, true},
		{"checked since", entry{InFlight: true, StartedAt: now, CheckedAt: time.Second}, false, false},
		{"unresponsive", entry{InFlight: true, StartedAt: now, Failed: true, Unresponsive: true}, true, false},
	} {
		require.Equal(t, tc.isFailing, tc.entry.IsFailing(now), tc.name)
		require.Equal(t, tc.isAwaited, tc.entry.AwaitsResult(time.Second), tc.name)
	}
	require.False(t, (*entry)(nil).AwaitsResult(now))
}

func TestHasFamilyOf(t *testing.T) {
	for ip, want := range map[string]bool{"10.0.0.2": true, "::1": false} {
		require.Equal(t, want, HasFamilyOf([]string{"10.0.0.1"}, ip), ip)
	}
}
