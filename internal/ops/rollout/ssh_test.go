package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: M-52.
func TestBannerDoesNotHideTheCause(t *testing.T) {
	const banner = `i=0; while [ $i -lt 200 ]; do echo 'Every use of sudo is logged.'; i=$((i+1)); done >&2; `
	for script, want := range map[string]string{
		"echo 'Permission denied (publickey).' >&2; exit 255": "ssh failed: .*Permission denied .publickey.$",
		"echo 'sudo: a password is required' >&2; exit 1":     "must be root.*a password is required$",
		"echo 'sh: 1: exec: sudo: not found' >&2; exit 127":   "must be root.*sudo: not found$",
		"printf 'sudo: no host\nunknown flag\n' >&2; exit 2":  "needs gosentinel 0.4.0 .*unknown flag$",
		"echo 'Error: unknown command apply' >&2; exit 2":     "needs gosentinel 0.4.0 .*unknown command apply$",
		"exit 127": "gosentinel is not installed$",
	} {
		_, err := SSH([]string{"sh", "-c", banner + script}, time.Minute)(t.Context(), "m", "a")
		require.Regexp(t, want, err)
		require.Less(t, len(err.Error()), 200)
	}
	var kept tail
	for _, size := range []int{1 << 20, 300, 300} {
		_, _ = kept.Write([]byte(strings.Repeat("x", size)))
		require.Len(t, kept, 400)
	}
}

// Rule: M-52.
func TestRequestsThatEachReleaseGets(t *testing.T) {
	// This agent reports each action after the first as its error.
	const agent = `while read -r line; do action=${line#*'"Action":"'}; action=${action%%'"'*}; echo '{}'; ` +
		`echo "{\"Version\":1,\"Persistent\":$0,\"Error\":\"${action#state}\"}"; done`
	current, err := SSH([]string{"sh", "-c", agent, "true"}, time.Minute)(t.Context(), "m", "a")
	require.NoError(t, err)
	defer current.Close()
	_, err = current.Verify()
	require.EqualError(t, err, "a: verify")
	require.EqualError(t, current.Uninstall(false), "a: uninstall")

	old, err := SSH([]string{"sh", "-c", agent, "false"}, time.Minute)(t.Context(), "m", "a")
	require.NoError(t, err)
	defer old.Close()
	_, err = old.Verify()
	require.NoError(t, err)
	require.EqualError(t, old.Uninstall(false), "a: stop")
}
