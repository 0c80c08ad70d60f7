package survey

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-150.
func TestFailedProxyLogins(t *testing.T) {
	for name, c := range map[string]struct {
		field, value string
		want         []string
	}{
		"a recent failure":    {"age-seconds", "14.9", []string{"10.0.5.1"}},
		"from IPv6":           {"client-info", "id=7 addr=[fd00::5]:40000 laddr=[fd00::1]:7001 fd=9", []string{"fd00::5"}},
		"an old failure":      {"age-seconds", "15.1", nil},
		"without an age":      {"age-seconds", "", nil},
		"another user":        {"username", "app", nil},
		"a denied command":    {"reason", "command", nil},
		"the node's own host": {"client-info", "id=7 addr=10.0.0.1:40000 laddr=10.0.0.1:7001 fd=9", nil},
		"a Unix socket":       {"client-info", "id=7 addr=/run/node.sock:0 laddr=/run/node.sock:0 fd=9", nil},
	} {
		entry := Fields{"reason": "auth", "username": "local-proxy", "age-seconds": "1",
			"client-info": "id=7 addr=10.0.5.1:40000 laddr=10.0.0.1:7001 fd=9"}
		entry[c.field] = c.value
		require.Equal(t, c.want, FailedProxyLogins([]Fields{entry}), name)
	}
}
