package serverd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// Rule: M-26.
func TestConditionDoesNotPreventRegistrationWithAnOlderSentinel(t *testing.T) {
	nodes, err := testbed.NewScripted()
	require.NoError(t, err)
	defer nodes.Close()
	require.NoError(t, nodes.Serve("sentinel:1", func(args []string) []resp.Value {
		if len(args) > 6 {
			return []resp.Value{resp.Err("ERR wrong number of arguments for 'sentinel|register' command")}
		}
		return []resp.Value{resp.List(resp.Str("id"), resp.Str("a"))}
	}))
	s, err := newSupervisor(Options{
		Argv: []string{"redis-server", "--replica-announce-ip", "127.0.0.1"}, Sentinels: []string{"sentinel:1"},
		Login: func() (survey.Options, error) { return survey.Options{Dial: nodes.Dial}, nil },
	})
	require.NoError(t, err)
	require.Equal(t, "a", s.reportStartFailure(t.Context(), failedStart("failed", ""))[0].SentinelID)
}
