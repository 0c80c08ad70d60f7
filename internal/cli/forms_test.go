package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// Rule: O-61.
func TestFlagsAcceptCommonForms(t *testing.T) {
	c := &cobra.Command{}
	f := c.Flags()
	wait, since, output := f.Bool("wait", true, ""), f.Duration("since", 0, ""), f.StringP("output", "o", "", "")
	acceptCommonForms(c)
	require.Equal(t, "-o, --output string --since duration --wait (default true)", strings.Join(strings.Fields(f.FlagUsages()), " "))
	require.NoError(t, f.Parse([]string{"--Wait=NO", "--since", "7d", "-o", "JSON"}))
	require.Equal(t, []any{false, 7 * 24 * time.Hour, "json"}, []any{*wait, *since, *output})
	require.NoError(t, f.Parse([]string{"--wait=t"}))
	require.True(t, *wait)
	require.ErrorContains(t, f.Parse([]string{"--since=30"}), `"--since" flag: expected a duration with a unit`)
}

// Rule: O-61.
func TestSentinelAddressForms(t *testing.T) {
	read := func(args ...string) (*reach, error) {
		r, c := &reach{}, &cobra.Command{}
		c.SetErr(io.Discard)
		r.register(c)
		require.NoError(t, c.Flags().Parse(args))
		return r, r.readTargets(c)
	}
	r, err := read("--sentinel", "a,:2", "--sentinel=[::1]", "-p", "9", "-u", "rediss://u:p%40@b:1")
	require.NoError(t, err)
	require.Equal(t, []string{"b:1", "a:9", "127.0.0.1:2", "[::1]:9"}, r.addresses())
	require.Equal(t, []any{"u", "p@", true}, []any{r.user, r.password, r.tls})
	r, err = read("-h", "redis://u:p@a:1", "--user", "v", "-a", "q")
	require.NoError(t, err)
	require.Equal(t, []any{[]string{"a:1"}, "v", "q", false}, []any{r.addresses(), r.user, r.password, r.tls})
	for want, args := range map[string][]string{
		"--sentinel: invalid address": {"--sentinel", "a:263790"}, "--port": {"-p", "0"}, "contradicts": {"-u", "rediss://a", "--tls=false"},
	} {
		_, err := read(args...)
		require.ErrorContains(t, err, want)
	}
}
