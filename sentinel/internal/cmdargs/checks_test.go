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
