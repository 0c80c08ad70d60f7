package integration

import (
	"bytes"
	"encoding/json"
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// invoke runs a sub-command on a Sentinel.
func invoke(t *testing.T, s *testbed.Sentinel, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), fixture.Programs.Ours, append(args, "-p", strconv.Itoa(s.Port))...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		require.NoError(t, err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// The sub-commands serve originals as they serve ours: they show the same deployment,
// and move its master.
//
// Rule: O-12, O-60, O-63.
func TestCommandLine(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	options := testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours, testbed.Original, testbed.Ours}, DownAfter: fixture.LongDownAfter}
	// Each failover has its own group. Disconnecting a former master's clients also closes the
	// Sentinels' links, and Redis Sentinel skips that server until it has reconnected.
	groups := []*testbed.Cluster{fixture.Cluster(t, fixture.Bed(t), options), fixture.Cluster(t, fixture.Bed(t), options)}
	for k, c := range groups {
		s := c.Sentinels[k]
		t.Run(s.Kind.String(), func(t *testing.T) {
			old, err := c.Master()
			require.NoError(t, err)
			fixture.Until(t, 20*time.Second, func() error {
				if status, out, errs := invoke(t, s, "status", "mm"); status != 0 {
					return errors.New(out + errs)
				}
				return nil
			})
			_, out, _ := invoke(t, s, "status", "-o", "json")
			var seen struct{ Sentinels, Masters []map[string]any }
			require.NoError(t, json.Unmarshal([]byte(out), &seen))
			require.Len(t, seen.Sentinels, 3)
			require.Equal(t, old.Addr(), seen.Masters[0]["address"])
			require.EqualValues(t, 2, seen.Masters[0]["replicas_promotable"])

			status, out, errs := invoke(t, s, "explain", "mm")
			require.Zero(t, status, errs)
			require.True(t, strings.HasPrefix(out, "mm: up, ready to fail over to "+c.Best(old).Addr()), out)

			status, out, errs = invoke(t, s, "failover", "mm", "--yes", "-o", "json")
			require.Zero(t, status, errs)
			var end map[string]any
			require.NoError(t, json.Unmarshal([]byte(out), &end))
			require.Equal(t, old.Addr(), end["from"])
			require.Equal(t, c.Best(old).Addr(), end["to"])
			_, err = c.Agree(old, 20*time.Second)
			require.NoError(t, err)
		})
	}
	c := groups[0]
	s := c.Sentinels[0]
	status, _, errs := invoke(t, s, "failover", "mm")
	require.Equal(t, 2, status, "no terminal for the prompt: %s", errs)
	set(t, s, c.Name, "down-after-milliseconds", "3000") // the rest of the test needs failure detection
	// The former master may still report that role, so the Sentinels decide which servers are replicas.
	master, err := c.Master()
	require.NoError(t, err)
	for _, r := range c.Others(master) {
		r.Kill()
	}
	fixture.Until(t, 20*time.Second, func() error {
		if status, out, _ := invoke(t, s, "status", "mm"); status != 1 {
			return errors.New(out)
		}
		return nil
	})
	status, _, errs = invoke(t, s, "failover", "mm", "--yes")
	require.Equal(t, 1, status, errs)
	require.Contains(t, errs, "NOGOODSLAVE")
}

// A shell that has the script completes the names of masters, if it may ask.
//
// Rule: O-60, O-61, O-63.
func TestCompletionInBash(t *testing.T) {
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	s, err := bed.Sentinel("sentinel1", testbed.SentinelOptions{Pass: "geheim", Lines: []string{"sentinel monitor orders 127.0.0.1 " + strconv.Itoa(bed.Port()) + " 2"}})
	require.NoError(t, err)
	status, _, errs := invoke(t, s, "status")
	require.Equal(t, 3, status)
	require.Contains(t, errs, s.Addr()+": NOAUTH")
	t.Setenv("REDISCLI_AUTH", s.Pass)
	script := `source <("$0" completion bash)
complete -p redis-sentinel >/dev/null
_get_comp_words_by_ref() { words=("${COMP_WORDS[@]}"); cword=$COMP_CWORD; cur=${words[cword]}; prev=${words[cword-1]}; }
__ltrim_colon_completions() { :; }
compopt() { :; }
COMP_WORDS=("$0" explain -p "$1" or); COMP_CWORD=4; COMP_LINE="${COMP_WORDS[*]}"; COMP_POINT=${#COMP_LINE}; COMP_TYPE=9
__start_redis-sentinel
echo "${COMPREPLY[@]}"`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script, fixture.Programs.Ours, strconv.Itoa(s.Port)).CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, "orders\n", string(out))
}
