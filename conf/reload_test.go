package conf

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: K-2.30.
func TestClassifyLines(t *testing.T) {
	const allowScripts = "sentinel deny-scripts-reconfig no\n"
	for _, text := range []string{
		"SENTINEL Down-After-Milliseconds m 1", "#gosentinel refused-after m 1s", "#gosentinel cluster-set c failover-timeout 1", "user u on",
		"loglevel debug", "sentinel announce-port 1", "#gosentinel user-pass-file u /p", allowScripts + "sentinel notification-script m /s",
		"sentinel auth-pass m p", "sentinel sentinel-pass p",
	} {
		lines := strings.Split(text, "\n")
		require.Equal(t, lines[len(lines)-1:], ClassifyLines(lines).Live, text)
	}
	for _, text := range []string{
		"port 1", "requirepass p", "#gosentinel user-pass-file default /p", "#gosentinel proxy app listen :1", "#gosentinel http no", "#gosentinel unknown",
		"sentinel notification-script m /s", "sentinel deny-scripts-reconfig no", "sentinel parallel-syncs m 0", `sentinel auth-pass m ""`,
		"#gosentinel cluster-shard c *:1 a", "#gosentinel data-history m x", "sentinel myid x", "sentinel", `user "unbalanced`,
		"#gosentinel auth-pass-file m /p\nsentinel auth-pass m p", "#gosentinel cluster-set c auth-pass-file /p\n#gosentinel cluster-set c auth-pass p",
		"#gosentinel sentinel-pass-file /p\nsentinel sentinel-pass p",
	} {
		lines := strings.Split(text, "\n")
		require.Equal(t, Lines{Startup: lines}, ClassifyLines(lines), text)
	}
	sorted := ClassifyLines([]string{"", "# comment", "#gosentinel cluster c h 1 2", "#gosentinel cluster-seed c h 2", "sentinel known-replica m h 3", "user u"})
	require.Equal(t, Lines{Startup: []string{"#gosentinel cluster c"}, Live: []string{"quorum c 2", "user u"}}, sorted)
	require.Equal(t, []string{"quorum c 2"}, sorted.Consensus())
}

// SENTINEL SET must be able to undo every live line, because a removed line returns to its default.
//
// Rule: K-2.30.
func TestEveryOptionCanReturnToItsDefault(t *testing.T) {
	entries := map[string][]string{"rename-command": {"config", "other"}, "gosentinel-candidate": {"h:1", "never"}, "gosentinel-cluster-shard": {"h:1", "a"}}
	for _, o := range options {
		if !o.IsSetting() || o.form == noLine {
			continue
		}
		set, k := DefaultOptions(1), settingKey{kind: ofMaster, name: o.Name, owner: "m"}
		if entry := entries[o.Name]; o.form == anyLines {
			_, ok := o.Set(&set, entry)
			require.True(t, ok, o.Name)
			k.entry = entry[0]
		}
		values := setWords(k, "")[1:]
		require.NoError(t, o.Check(values), o.Name)
		o.Set(&set, values)
		require.False(t, o.isSet(&set), o.Name)
	}
}
