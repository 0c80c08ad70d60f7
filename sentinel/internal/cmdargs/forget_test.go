package cmdargs

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseForget(t *testing.T) {
	for words, want := range map[string]Forget{
		"sentinel a": {RunID: "a"}, "SENTINEL a force": {RunID: "a", Force: true}, "replica h 1": {IsReplica: true, Host: "h", Port: "1"},
		"force": {}, "sentinel force": {}, "replica h": {},
	} {
		got, ok := ParseForget(bytes.Fields([]byte(words)))
		require.Equal(t, want, got, words)
		require.Equal(t, want != Forget{}, ok, words)
	}
}

func TestParseConditions(t *testing.T) {
	for words, want := range map[string]map[string]string{"": {}, "CONDITION a b": {"a": "b"}, "condition a": nil, "other a b": nil} {
		got, ok := ParseConditions(bytes.Fields([]byte(words)))
		require.Equal(t, want, got, words)
		require.Equal(t, want != nil, ok, words)
	}
}
