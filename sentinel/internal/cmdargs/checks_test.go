package cmdargs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/refusal"
)

// Rule: K-2.8.
func TestCheckMonitor(t *testing.T) {
	for _, tc := range []struct {
		name        string
		isHostValid bool
		port        int64
		want        string
	}{
		{"mm", true, 65535, ""},
		{"a b", false, -1, InvalidAddress},
		{"a b", true, -1, PortOutOfRange},
		{"mm", true, 65536, PortOutOfRange},
		{"a b", true, 0, InvalidName},
	} {
		require.Equal(t, tc.want, refusal.Text(CheckMonitor(tc.name, tc.isHostValid, tc.port)), "%+v", tc)
	}
}

// Rule: K-2.3, K-10.
func TestParseIsMasterDown(t *testing.T) {
	runID := strings.Repeat("a", 40)
	for word, want := range map[string]string{runID: runID, "*": "*", "short": "*"} {
		args, ok := ParseIsMasterDown(words("6379 5 " + word))
		require.True(t, ok)
		require.Equal(t, IsMasterDown{Port: 6379, Epoch: 5, Candidate: want}, args)
	}
	for _, line := range []string{"x 5 *", "6379 x *"} {
		_, ok := ParseIsMasterDown(words(line))
		require.False(t, ok, line)
	}
}

func TestLimitOfOptions(t *testing.T) {
	require.False(t, HasTooManyOptions(make([][]byte, 3*maxOptions)))
	require.True(t, HasTooManyOptions(make([][]byte, 3*maxOptions+1)))
}

// Rule: K-2.28.
func TestCheckRegister(t *testing.T) {
	runID := strings.Repeat("a", 40)
	for _, tc := range []struct {
		line                    string
		isHostValid, isLoneNode bool
		want                    string
	}{
		{"h x " + runID, false, true, "not supported"},
		{"h x " + runID, false, false, "Invalid port or run ID"},
		{"h 1 short", true, false, "Invalid port or run ID"},
		{"h 1 " + runID + " x", false, false, "Invalid host"},
		{"h 1 " + runID + " x", true, false, "syntax error"},
	} {
		require.Contains(t, refusal.Text(ParseRegister(words(tc.line)).Check(tc.isHostValid, tc.isLoneNode)), tc.want, tc.line)
	}
	r := ParseRegister(words("h 1 " + runID + " CONDITION c text"))
	require.Nil(t, r.Check(true, false))
	require.Equal(t, []any{"h", 1, runID, map[string]string{"c": "text"}}, []any{r.Host, r.Port, r.RunID, r.Conditions})
}
