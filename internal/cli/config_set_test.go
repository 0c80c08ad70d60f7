package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// Rule: O-111, C-163.
func TestConfigSetWarnsAboutImplausibleDurations(t *testing.T) {
	g := newScriptedGroup(t, 3)
	out, changes := g.run(t, 0, "config set m down-after 5")
	require.Contains(t, out, "Warning: down-after-milliseconds is only 5 ms")
	require.Contains(t, out, "for 5 seconds, write 5s")
	require.Contains(t, changes, "2: SET m down-after-milliseconds 5", "a script is not stopped")
	for _, assignment := range []string{"down-after 30000s", "failover-timeout 180", "master-reboot-down-after-period 30", "refused-after 60",
		"hold-while-streaming 30", "wait-for-best-copy 90", "failover-limit 3 3600"} {
		out, _ = g.run(t, 0, "config set m --dry-run "+assignment)
		require.Contains(t, out, "Warning: ", assignment)
	}
	out, _ = g.run(t, 0, "config set m down-after 5s refused-after 0 failover-limit 3 1h max-lag 5")
	require.NotContains(t, out, "Warning")
}

// Rule: O-111.
func TestConfigSetPromptsInATerminal(t *testing.T) {
	for _, tc := range []struct {
		args, typed     string
		status, changes int
	}{
		{"down-after 5", "no\n", statusNotSo, 0},
		{"down-after 5", "yes\n", 0, 3},
		{"down-after 5 --yes", "no\n", 0, 3},
		{"down-after 5 --json", "no\n", 0, 3},
		{"down-after 5s", "no\n", 0, 3},
	} {
		g := newScriptedGroup(t, 3)
		terminal := terminalWithInput(t, tc.typed)
		w := world{dial: g.Dial, width: func(*cobra.Command) int { return 0 }}
		root := &cobra.Command{Use: "gosentinel", SilenceUsage: true}
		root.AddCommand(w.commands()...)
		root.SetArgs(strings.Fields("config set m -h 10.0.0.11 " + tc.args))
		root.SetIn(terminal)
		root.SetOut(terminal)
		root.SetErr(terminal)
		require.Equal(t, tc.status, Status(root.ExecuteContext(t.Context())), tc)
		require.Len(t, g.Changes(), tc.changes, tc)
	}
}

// Rule: O-111.
func TestConfigSuggestsTheNearestOption(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.refuses(t, statusUsage, "config set m quorom 1", `did you mean "quorum"?`)
	g.refuses(t, statusNotSo, "config get m quorom", `did you mean "quorum"?`)
	for _, line := range []string{"m zzzzzz 1", "m auth-pass correct hunter2", "auth-pass hunter2"} {
		out, _ := g.run(t, statusUsage, "config set "+line)
		require.NotContains(t, out, "did you mean")
		require.NotContains(t, out, "hunter2")
	}
}
