package defaults

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-51.
func TestUnreachableAfterEndsWithSynchronousMode(t *testing.T) {
	const mode, fast = "#gosentinel sync-replicas m 1\n", "#gosentinel unreachable-after m 1s\n"
	for name, c := range map[string]struct {
		template, text string
		stays          bool
	}{
		"as generated":       {mode + fast, mode + fast, true},
		"mode deleted":       {mode + fast, fast, false},
		"mode overridden":    {mode + fast, mode + fast + "#gosentinel sync-replicas m 0\n", false},
		"another value":      {mode + fast, "#gosentinel unreachable-after m 1000ms\n", true},
		"unknown include":    {mode + fast, fast + "include /elsewhere.conf\n", true},
		"asynchronous group": {"port 1\n", fast, true},
	} {
		d := Directory{Name: "m", HostPath: "/etc/m", Files: map[string]string{"sentinel.conf": c.text}, Templates: map[string]string{"sentinel.conf": c.template}}
		require.Equal(t, c.stays, strings.Contains(d.Supply().Files["sentinel.conf"], "unreachable-after"), name)
	}
}
