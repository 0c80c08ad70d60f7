package slots

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// server is a plain redis-server.
func server(t *testing.T, lines ...string) *testbed.Redis {
	programs := testbed.Find("")
	if programs.Redis == "" {
		t.Skip("skipped for want of redis-server")
	}
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	// The default bus port can belong to another test or to an outgoing connection. Before 7.0, the Bed reserves it.
	if !programs.Release.Before(7, 0) {
		lines = append(lines, fmt.Sprint("cluster-port ", bed.Port()))
	}
	r, err := bed.Redis("redis", testbed.RedisOptions{Lines: lines})
	require.NoError(t, err)
	return r
}

// Rule: P-71.
func TestOfMatchesKeySlot(t *testing.T) {
	client, err := server(t, "cluster-enabled yes").Dial()
	require.NoError(t, err)
	defer client.Close()
	source := rng.New(1)
	for range 300 {
		key := ""
		for range source.IntN(7) {
			key += []string{"{", "}", "a", "b", "{}", "\x00", "\xff"}[source.IntN(7)]
		}
		slot, err := client.Do("CLUSTER", "KEYSLOT", key)
		require.NoError(t, err)
		require.EqualValues(t, slot.Int, Of([]byte(key)), "%q", key)
	}
}

func bytesOf(args []string) (out [][]byte) {
	for _, a := range args {
		out = append(out, []byte(a))
	}
	return out
}

// Rule: P-73: answers of parts are what one server would have answered.
func TestTogether(t *testing.T) {
	for _, tc := range []struct {
		how     Merge
		answers string // separated by blanks, with . for the end of a line
		want    string
	}{
		{Sum, ":1. :2. :0.", ":3."}, {Sum, ":1. -ERR. :0.", "-ERR."}, {Sum, ":1. +OK.", ""},
		{Join, "*1.$1.a. *1.$-1. *0.", "*2.$1.a.$-1."}, {Join, "*1.$1.a. $1.b.", ""},
		{Least, "*2.:1.:0. *2.:1.:1.", "*2.:1.:0."}, {Least, "*2.:1.:0. *1.:1.", ""}, {Least, "*9.:1. *9.:1.", ""},
		{Any, "-NOTBUSY. +OK. -NOTBUSY.", "+OK."}, {Any, "$-1. $1.a. $-1.", "$1.a."}, {Any, "-A. -B.", "-A."}, {Any, "_. _.", "_."},
		{Same, "+OK. +OK.", "+OK."}, {Same, "+OK. -ERR.", "-ERR."},
	} {
		lines := func(s string) string { return strings.ReplaceAll(s, ".", "\r\n") }
		require.Equal(t, lines(tc.want), string(tc.how.Together(bytesOf(strings.Split(lines(tc.answers), " ")), 0)), tc.answers)
	}
}

// Rule: P-49.
func TestCursorIsExactInADouble(t *testing.T) {
	for masters, exactOwnBits := range map[int]int{1: 41, 3: 41, 16: 41, 17: 38, 128: 38, 129: 34, 1000: 34} {
		all := make(Masters, masters)
		for bits := range 42 {
			for _, own := range []uint64{1<<bits - 1, min(uint64(1)<<bits, MaxOwn)} {
				c := Cursor{Own: own, Place: masters - 1}
				n := all.Number(c)
				require.Equal(t, c, all.Cursor(n))
				require.Equal(t, own, ServerCursor(n))
				require.Equal(t, own < 1<<exactOwnBits, n < 1<<53, "%d masters, cursor %d", masters, own)
			}
		}
	}
}

// A client can send any number, including a short tag that has no room for this many masters.
//
// Rule: P-49.
func TestForeignCursorRestarts(t *testing.T) {
	require.Zero(t, make(Masters, 1500).Cursor(1<<53-1))
}

// Rule: P-73: a cursor leads back to its place as long as the masters are the same, and else to the beginning.
func TestCursor(t *testing.T) {
	all := Masters{"a", "b", "c"}
	for _, c := range []Cursor{{}, {Own: 7}, {Own: MaxOwn, Place: 2}, {Place: 1}} {
		n := all.Number(c)
		require.Equal(t, c, all.Cursor(n))
		require.NotZero(t, n)
		require.True(t, all.Recognizes(n))
		require.Equal(t, c.Own, ServerCursor(n))
		require.Less(t, n, uint64(1)<<63)
		for _, others := range []Masters{{"a", "b", "d"}, {"a", "b"}, {"a", "b", "c", "d"}} {
			require.Zero(t, others.Cursor(n))
			require.False(t, others.Recognizes(n))
		}
	}
	require.Zero(t, all.Cursor(0))
	many := make(Masters, 1000)
	require.Equal(t, Cursor{1, 999}, many.Cursor(many.Number(Cursor{1, 999})))
}

// Rule: P-73: no answer tells of the cluster.
func TestStandalone(t *testing.T) {
	node, plain := server(t, "cluster-enabled yes"), server(t)
	for _, args := range [][]string{{"HELLO"}, {"INFO"}, {"CONFIG", "GET", "cluster-e*"}} {
		v, err := node.Do(args...)
		require.NoError(t, err)
		hidden, n, err := resp.Decode(Standalone(resp.Append(nil, 2, v)), resp.ReplyLimits())
		require.NoError(t, err)
		require.Positive(t, n)
		want, err := plain.Do(args...)
		require.NoError(t, err)
		if args[0] == "INFO" {
			for _, name := range []string{"redis_mode", "cluster_enabled"} {
				require.Equal(t, reply.InfoFields(want.Str)[name], reply.InfoFields(hidden.Str)[name], name)
			}
			continue
		}
		require.Equal(t, testbed.Texts(want), testbed.Texts(hidden))
	}
}

// Valkey 9.1 calls the mode by another name.
//
// Rule: P-73.
func TestValkeyStandalone(t *testing.T) {
	info := func(mode string) []byte { return resp.Append(nil, 2, resp.Str("# Server\r\nserver_mode:"+mode+"\r\n")) }
	require.Equal(t, info("standalone"), Standalone(info("cluster")))
}

// Whatever nodes answer, nothing breaks.
func FuzzTogether(f *testing.F) {
	f.Add(uint8(Join), "*1\r\n:1\r\n", "*2\r\n:1\r\n:2\r\n")
	f.Add(uint8(Least), "*1\r\n:1\r\n", "*1\r\n:1\r\n")
	f.Add(uint8(Sum), ":1\r\n", ":-9223372036854775808\r\n")
	f.Fuzz(func(t *testing.T, how uint8, a, b string) {
		if a == "" || b == "" {
			return
		}
		Merge(how%5).Together([][]byte{[]byte(a), []byte(b)}, int(how))
		Standalone([]byte(a))
	})
}

// Rule: P-73: the keys are those of all nodes, in either protocol.
func TestKeyspace(t *testing.T) {
	for _, begin := range []string{"$%d\r\n", "=%d\r\ntxt:"} {
		text := func(line string) []byte {
			body := "# Keyspace\r\n" + line
			return fmt.Appendf(nil, begin+"%s\r\n", len(body)+len(begin)-len("$%d\r\n"), body)
		}
		all := [][]byte{text("db0:keys=3,expires=1,avg_ttl=100\r\n"), text(""), text("db0:keys=5,expires=3,avg_ttl=300\r\n")}
		require.Equal(t, string(text("db0:keys=8,expires=4,avg_ttl=250\r\n")), string(Keyspace.Together(all, 0)))
		require.Equal(t, string(text("")), string(Keyspace.Together([][]byte{text(""), text("")}, 0)))
	}
}
