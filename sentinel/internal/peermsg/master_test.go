package peermsg

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/failback"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/resptable"
)

func masterReply(fields ...string) resp.Value {
	v := resp.Value{Kind: resp.Array}
	for _, field := range fields {
		v.Elems = append(v.Elems, resp.Str(field))
	}
	return v
}

func TestFailbackRoundTrip(t *testing.T) {
	var table resptable.Table
	table.StartRow()
	table.Epoch("config-epoch", 5)
	WriteFailback(&table, "2;4;0123abcd", 2, 3)
	table.Str(FailbackTargetField, UnknownTarget)
	table.EndRow()
	want := Failback{ConfigEpoch: 5, Epoch: 3, Hold: failback.Hold{Epoch: 4, RunIDs: []string{"0123abcd"}}, Attempts: 2, Target: UnknownTarget}
	require.Equal(t, want, ParseFailback(table.Maps()[0]))
}

func TestParseFailback(t *testing.T) {
	for name, c := range map[string]struct {
		fields   []string
		applies  bool // to config epoch 5
		attempts int
	}{
		"no fields":               {},
		"another configuration":   {fields: []string{"config-epoch", "4"}},
		"a hold from 0.6.0":       {fields: []string{"config-epoch", "5", failbackHoldField, "5"}, applies: true},
		"a hold of a later epoch": {fields: []string{"config-epoch", "5", failbackHoldField, "6"}},
		"too many attempts":       {fields: []string{"config-epoch", "5", failbackAttemptsField, "99"}, applies: true, attempts: failback.MaxAttempts},
	} {
		f := ParseFailback(masterReply(c.fields...))
		require.Equal(t, c.applies, f.AppliesTo(5), name)
		require.Equal(t, c.attempts, f.Attempts, name)
	}
}

func TestErrorReplyAt(t *testing.T) {
	for name, c := range map[string]struct {
		flags, sinceReply, sinceValidReply string
		at                                 time.Duration // 0 = none
	}{
		"an error reply":          {"master,s_down", "1000", "5000", 59 * time.Second},
		"not down":                {"master", "1000", "5000", 0},
		"no reply since the last": {"master,s_down", "5000", "5000", 0},
		"a negative age":          {"master,s_down", "-1", "5000", 0},
		"before this process":     {"master,s_down", "61000", "90000", 0},
	} {
		at, ok := ErrorReplyAt(masterReply("flags", c.flags, "last-ping-reply", c.sinceReply, "last-ok-ping-reply", c.sinceValidReply), time.Minute)
		require.Equal(t, c.at, at, name)
		require.Equal(t, c.at != 0, ok, name)
	}
}
