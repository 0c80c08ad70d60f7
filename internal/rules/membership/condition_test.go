package membership

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-26.
func TestConditionTextIsOneBoundedLine(t *testing.T) {
	full := strings.Repeat("x", MaxConditionBytes)
	for text, want := range map[string]string{
		"run 'fix /données'":     "run 'fix /données'",
		"a\r\n\x1b[2J\u202e\xff": `a\r\n\x1b[2J\u202e` + "\ufffd",
		full + "x":               full,
		full[1:] + "é":           full[1:],
	} {
		require.Equal(t, want, ConditionText(text))
		require.Equal(t, want, ConditionText(want), "both the supervisor and the Sentinel apply it")
	}
}
