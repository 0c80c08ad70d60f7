package sentinel

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSettleReleasesHeldEffects(t *testing.T) {
	var o Outbox
	require.Empty(t, o.Push([]Effect{{After: 1, Action: Hangup{Link: 7}}}))
	require.Equal(t, []Action{Hangup{Link: 7}}, o.Settle(1, true))
	require.Zero(t, o.Len())
}

func TestScriptPathsOfArgs(t *testing.T) {
	args := bytes.Fields([]byte("SENTINEL set mm quorum 2 notification-script /x"))
	require.Equal(t, []string{"/x"}, ScriptPaths(args))
	require.Equal(t, []string{"/x"}, Request{Args: args}.ScriptPaths())
	for n := range len(args) {
		require.Nil(t, ScriptPaths(args[:n]))
	}
}

func TestRequestWithoutCommand(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 2))
	for line, want := range map[string]string{
		"SENTINEL MYID":   testID,
		"SENTINEL MASTER": "ERR wrong number of arguments",
		"PING":            "ERR unknown command", // the listener's
		"":                "ERR unknown command",
	} {
		var replies []string
		for _, e := range r.c.Step(r.now, Request{ID: 1, Args: bytes.Fields([]byte(line))}) {
			if a, ok := e.Action.(Respond); ok {
				replies = append(replies, a.Value.Str)
			}
		}
		require.Len(t, replies, 1, line)
		require.Contains(t, replies[0], want)
	}
}
