package lease

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
)

// Rule: P-20.
func TestParseRequest(t *testing.T) {
	for _, tc := range []struct {
		args, invalid string
		action        Action
		duration      time.Duration
	}{
		{args: "p 1 250 mm", duration: 250 * time.Millisecond},
		{args: "p 1 release mm", action: Release},
		{args: "p 1 " + syncrep.Refusing + " a b", action: ReportRefusal},
		{args: "p 1 " + syncrep.Refusing + " a", invalid: syncrep.Refusing},
		{args: "p\x01 1 250 mm", invalid: "p\x01"},
		{args: "p 0 250 mm", invalid: "0"},
		{args: "p 1 1001 mm", invalid: "1001"},
		{args: "p 1 1" + strings.Repeat(" mm", maxNames) + " extra", invalid: "extra"},
	} {
		r, invalid, ok := ParseRequest(bytes.Fields([]byte(tc.args)))
		require.Equal(t, tc.invalid, string(invalid), tc.args)
		require.Equal(t, tc.invalid == "", ok, tc.args)
		require.Equal(t, tc.action, r.Action, tc.args)
		require.Equal(t, tc.duration, r.Duration, tc.args)
	}
}

// Rule: P-20, P-27.
func TestLateMessagesEndNoLease(t *testing.T) {
	l := NewLedger()
	require.True(t, l.Grant(0, "p", 1, 900))
	require.True(t, l.Grant(0, "p", 2, 100), "a shorter renewal")
	require.False(t, l.Grant(0, "p", 2, 1000), "a repeated serial")
	require.False(t, l.Release("p", 1), "a late release")
	require.True(t, l.Grant(0, "q", 1, 1000))
	require.True(t, l.Release("q", 1))
	require.EqualValues(t, 900, l.End())
	require.True(t, l.Release("p", 2))
	require.Negative(t, l.End())
}

// Rule: P-27.
func TestOnlyExpiredLeasesMakeRoom(t *testing.T) {
	l := NewLedger()
	for i := range MaxHolders {
		require.True(t, l.Grant(0, strconv.Itoa(i), 1, time.Duration(10+i)))
	}
	require.False(t, l.Grant(9, "new", 1, 20))
	require.True(t, l.Grant(9, "5", 2, 20), "a renewal needs no room")
	require.True(t, l.Grant(10, "new", 1, 20))
	require.Equal(t, MaxHolders, l.Holders())
}
