package peermsg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func opinion(down int64, leader string, epoch int64) resp.Value {
	return resp.List(resp.Int(down), resp.Str(leader), resp.Int(epoch))
}

// Rule: B-322, B-330.
func TestOpinion(t *testing.T) {
	for _, tc := range []struct {
		wire resp.Value
		want Opinion
	}{
		{opinion(0, "*", 0), Opinion{}},
		{opinion(1, "anything", 7), Opinion{true, "anything", 7}},
	} {
		got, ok := ParseOpinion(tc.wire)
		require.True(t, ok)
		require.Equal(t, tc.want, got)
		require.Equal(t, tc.wire, tc.want.Reply())
	}
	for _, malformed := range []resp.Value{
		resp.Err("NOPERM"), resp.List(resp.Int(1)), resp.List(resp.Str("1"), resp.Str("*"), resp.Int(0)),
		opinion(1, "", 0), opinion(1, "a b", 0), opinion(1, strings.Repeat("a", MaxLeaderBytes+1), 0), opinion(1, "*", -1),
	} {
		_, ok := ParseOpinion(malformed)
		require.False(t, ok, "%v", malformed)
	}
}

// Rule: E-18.
func TestParseList(t *testing.T) {
	id := strings.Repeat("a", 40)
	down := resp.List(resp.Str("runid"), resp.Str(id), resp.Str("flags"), resp.Str("s_down,sentinel"))
	list, ok := ParseList(resp.List(down))
	require.True(t, ok)
	require.Equal(t, []Listed{{id, true}}, list)
	for _, malformed := range []resp.Value{resp.Int(1), resp.List(resp.Str("runid")), resp.List(resp.Str("runid"), resp.Str("a"))} {
		_, ok := ParseList(resp.List(down, malformed))
		require.False(t, ok, "%v", malformed)
	}
}

// Rule: E-5.
func TestParseServerInfo(t *testing.T) {
	isGosentinel, id := ParseServerInfo("# Server\r\ngosentinel_version:1\r\nrun_id:abc\r\n")
	require.True(t, isGosentinel)
	require.Equal(t, "abc", id)
	isGosentinel, _ = ParseServerInfo("# Server\r\nredis_version:8.0.0\r\n")
	require.False(t, isGosentinel)
}
