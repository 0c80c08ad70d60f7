package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: M-106.
func TestBusTLS(t *testing.T) {
	const noCache, both = "[{tls-session-caching no}]", "[{tls-auth-clients no} {tls-session-caching no}]"
	for _, tc := range []struct {
		values, required string // the values of BusTLSSettings
		isOpen, rejects  bool
	}{
		{"yes,no,,", noCache, true, false},
		{"YES,No,CN,yes", noCache, true, false},
		{"yes,no,,no", noCache, false, false},
		{"yes,optional,,", both, true, false},
		{"yes,optional,off,no", both, false, false},
		{"yes,optional,CN,yes", noCache, true, true},
		{"yes,yes,CN,yes", "[]", false, false},
		{"yes,,,", "[]", false, false},
		{"no,optional,CN,yes", "[]", false, false},
		{",no,,", "[]", false, false},
	} {
		values := map[string]string{}
		for k, value := range strings.Split(tc.values, ",") {
			values[BusTLSSettings[k]] = value
		}
		bus := ReadBusTLS(func(name string) string { return values[name] })
		require.Equal(t, tc.required, fmt.Sprint(bus.RequiredSettings()), tc.values)
		require.Equal(t, tc.rejects, bus.RejectsResumingClients(), tc.values)
		for _, sharing := range []replication.Version{{}, {Major: 7, Minor: 14}, {Major: 8, Minor: 10}, {Valkey: true, Major: 9, Minor: 2}} {
			require.Equal(t, tc.isOpen, bus.IsOpen(sharing), "%s on %s", tc.values, sharing)
		}
		require.False(t, bus.IsOpen(replication.Version{Major: 8, Minor: 12}), tc.values)
		require.False(t, bus.IsOpen(replication.Version{Major: 9}), tc.values)
	}
}
