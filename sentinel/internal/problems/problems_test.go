package problems

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-930, W-32.
func TestAProblemIsLoggedOnceAMinute(t *testing.T) {
	var s Set
	for _, step := range []struct {
		name          string
		second        time.Duration
		isBegin, want bool
	}{
		{"never began", 0, false, false},
		{"begins", 0, true, true},
		{"continues", 59, true, false},
		{"continues after a minute", 60, true, true},
		{"ends", 61, false, true},
		{"has ended", 62, false, false},
		{"flaps", 63, true, false},
		{"an unlogged occurrence ends", 64, false, false},
	} {
		var shouldLog bool
		if now := step.second * time.Second; step.isBegin {
			shouldLog = s.Begin(now, Command, "PING")
		} else {
			_, shouldLog = s.End(now, Command, "PING")
		}
		require.Equal(t, step.want, shouldLog, step.name)
		require.Equal(t, step.isBegin, s.IsActive(Command, "PING"), step.name)
	}
	require.True(t, s.LoggedWithin(119*time.Second, time.Minute, Command, "PING"))
	require.False(t, s.LoggedWithin(120*time.Second, time.Minute, Command, "PING"))
}

// Rule: R-19.
func TestASetIsBounded(t *testing.T) {
	var s Set
	for i := range 2 * MaxTracked {
		require.Equal(t, i < MaxTracked, s.Begin(0, Hello, strconv.Itoa(i)))
	}
	require.True(t, s.Begin(RepeatAfter, Hello, "new"))
	require.Len(t, s, MaxTracked)
}

func TestPrintableError(t *testing.T) {
	for _, tc := range []struct{ reply, want string }{
		{"ERR a\r\n\x1b[2J\xff", "ERR a???[2J?"},
		{"ERR what is pw", "ERR what is ***"},
		{"ERR unknown command 'AUTH', with args beginning with: 'p", "ERR unknown command 'AUTH'"},
		{strings.Repeat("x", 1000), strings.Repeat("x", MaxText)},
	} {
		require.Equal(t, tc.want, PrintableError(tc.reply, []string{"user", "pw"}))
	}
}
