package cmdargs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/periods"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: K-2.8.
func TestParseMonitor(t *testing.T) {
	for args, want := range map[string]string{"6379 2": "", "x x": InvalidQuorum, "x 0": PortNotNumber, "6379 0": QuorumTooLow} {
		_, _, errorReply := ParseMonitor(words(args)[0], words(args)[1])
		require.Equal(t, want, refusal.Text(errorReply), args)
	}
}

// Rule: K-2.12.
func TestDebugKeepsChangesBeforeAnError(t *testing.T) {
	p := periods.Default()
	require.Equal(t, resp.Err("ERR Invalid argument '0' for SENTINEL DEBUG 'ask-period'"), Debug(&p, words("ping-period 5 ask-period 0")))
	require.Equal(t, 5*time.Millisecond, p.PingPeriod)
}

// Rule: K-2.11, C-56.
func TestConfigSet(t *testing.T) {
	for _, tc := range []struct{ args, errorReply, ifNamesSaved string }{
		{"announce-port 5 LOGLEVEL debug", "", ""},
		{"announce-port 65536", "ERR Invalid value '65536' to SENTINEL CONFIG SET 'announce-port'", ""},
		{"loglevel debug Loglevel debug", "ERR Duplicate argument 'Loglevel' to SENTINEL CONFIG SET", ""},
		{"loglevel debug announce-ip", "ERR Missing argument 'announce-ip' value", ""},
		{"x y", "ERR Invalid argument 'x' to SENTINEL CONFIG SET", ""},
		{"announce-hostnames yes", "", "ERR Invalid value 'yes' to SENTINEL CONFIG SET 'announce-hostnames'"},
		{"announce-hostnames yes resolve-hostnames yes", "", ""},
	} {
		change, errorReply := Settings{}.ParseSet(words(tc.args), nil)
		require.Equal(t, tc.errorReply, refusal.Text(errorReply), tc.args)
		require.Equal(t, tc.ifNamesSaved, refusal.Text(change.ErrorIfNamesSaved), tc.args)
	}
}
