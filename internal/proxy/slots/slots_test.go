package slots

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/reply"
	"gosentinel/internal/resp"
	"gosentinel/internal/rng"
	"gosentinel/internal/testkit/testbed"
)

var rewrite = flag.Bool("rewrite", false, "write commands.txt anew")

// server is a plain redis-server.
func server(t *testing.T, lines ...string) *testbed.Redis {
	programs := testbed.Find("")
	if programs.Redis == "" {
		t.Skip("skipped for want of redis-server")
	}
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	r, err := bed.Redis("redis", testbed.RedisOptions{Lines: lines})
	require.NoError(t, err)
	return r
}

// harmless are commands that have no flag for it, but may be carried out again.
var harmless = strings.Fields("acl|whoami command command|count command|docs command|getkeys command|getkeysandflags command|info command|list config|get echo info lolwut ping role time")

// Rule: P-73: the table is what a server tells of its commands.
func TestTable(t *testing.T) {
	all, err := server(t).Do("COMMAND")
	require.NoError(t, err)
	var lines []string
	var add func(c resp.Value)
	add = func(c resp.Value) {
		e := c.Elems
		flags := ""
		for i, name := range []string{"write", "readonly", "blocking", "admin", "no_multi"} {
			if slices.ContainsFunc(e[2].Elems, func(v resp.Value) bool { return v.Str == name }) || name == "readonly" && slices.Contains(harmless, e[0].Str) {
				flags += flagLetters[i : i+1]
			}
		}
		line := fmt.Sprintf("%s %d %s", e[0].Str, e[1].Int, flags+"-")
		for _, spec := range e[8].Elems {
			if text := placeText(spec); text != "" {
				line += " " + text
			}
		}
		lines = append(lines, line+"\n")
		for _, sub := range e[9].Elems {
			add(sub)
		}
	}
	for _, c := range all.Elems {
		add(c)
	}
	slices.Sort(lines)
	if *rewrite {
		require.NoError(t, os.WriteFile("commands.txt", []byte(strings.Join(lines, "")), 0o644))
		return
	}
	for line := range strings.Lines(table) {
		require.NotEmpty(t, lines)
		require.Equal(t, lines[0], line)
		lines = lines[1:]
	}
	require.Empty(t, lines)
}

// placeText is one key specification in the words of the table.
func placeText(spec resp.Value) string {
	f := fields(spec)
	flags := testbed.Texts(f["flags"])
	search, found := fields(f["begin_search"]), fields(f["find_keys"])
	begin, keys := fields(search["spec"]), fields(found["spec"])
	switch {
	case slices.Contains(flags, "not_key"):
		return ""
	case search["type"].Str == "unknown" && slices.Contains(flags, "OW"):
		return "?"
	case search["type"].Str == "unknown":
		return "" // SORT BY and GET, which a cluster refuses
	}
	text := strconv.FormatInt(begin["index"].Int, 10)
	if search["type"].Str == "keyword" {
		text = begin["keyword"].Str + "@" + strconv.FormatInt(begin["startfrom"].Int, 10)
	}
	last, step, limit := keys["lastkey"].Int, keys["keystep"].Int, keys["limit"].Int
	switch {
	case found["type"].Str == "keynum":
		return text + "#"
	case limit > 1:
		return text + ":/" + strconv.FormatInt(limit, 10)
	case last != 0:
		text += ":" + strconv.FormatInt(last, 10)
	}
	if step > 1 {
		text += "," + strconv.FormatInt(step, 10)
	}
	return text
}

func fields(v resp.Value) map[string]resp.Value {
	f := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		f[v.Elems[i].Str] = v.Elems[i+1]
	}
	return f
}

// Rule: P-71: for requests at random of each command the keys are those that a server finds,
// and their slots are its slots.
func TestKeysAsAtAServer(t *testing.T) {
	r := server(t, "cluster-enabled yes")
	at, err := r.Dial()
	require.NoError(t, err)
	defer at.Close()
	words := []string{"1", "1", "1", "a", "{b}c", "1", "2", "0", "STORE", "streams", "GET", "BY", "LIMIT", "x{}y", "{}", "k{{z}}", "COUNT", "STOREDIST", "-1"}
	source := rng.New(1)
	for range 300 {
		key := ""
		for range source.IntN(7) {
			key += []string{"{", "}", "a", "b", "{}", "\x00", "\xff"}[source.IntN(7)]
		}
		slot, err := at.Do("CLUSTER", "KEYSLOT", key)
		require.NoError(t, err)
		require.EqualValues(t, slot.Int, Of([]byte(key)), "%q", key)
	}
	found := map[string]bool{}
	for line := range strings.Lines(table) {
		name, _, _ := strings.Cut(line, " ")
		if name == "migrate" { // it is refused
			continue
		}
		for range 60 {
			args := strings.Split(name, "|")
			c := Find(bytesOf(args))
			for n := max(c.Arity, -c.Arity+source.IntN(6)); len(args) < n; {
				args = append(args, words[source.IntN(len(words))])
			}
			request := bytesOf(args)
			c = Find(request) // a word may make it a sub-command
			v, err := at.Do(append([]string{"COMMAND", "GETKEYS"}, args...)...)
			if err != nil || c.IsGroup() {
				continue // what is wrong is for the server to tell
			}
			var keys []string
			for _, k := range c.Keys(request) {
				keys = append(keys, args[k])
			}
			require.Equal(t, testbed.Texts(v), keys, "%q", args)
			found[name] = found[name] || len(keys) > 0
		}
		if c := Find(bytesOf(strings.Split(name, "|"))); len(c.keys) > 0 && !c.IsGroup() {
			require.True(t, found[name], "no request of %s had keys", name)
		}
	}
}

func bytesOf(args []string) (out [][]byte) {
	for _, a := range args {
		out = append(out, []byte(a))
	}
	return out
}

// Rule: P-73.
func TestSlot(t *testing.T) {
	for request, want := range map[string]int{
		"GET foo": 12182, "get {foo}.bar": 12182, "PING": NoKeys, "MGET {a}1 {a}2": 15495, "MGET a b": Several, "EVAL x 0 a": NoKeys, "EVAL x 9 a": NoKeys,
		"EVAL x 1 foo bar": 12182, "XREAD BLOCK 0 STREAMS foo 0": 12182, "OBJECT ENCODING foo": 12182, "GET": NoKeys, "MSET {a}1 b {a}2 c": 15495, "MSET a b c d": Several,
	} {
		args := bytesOf(strings.Fields(request))
		require.Equal(t, want, Find(args).Slot(args), request)
	}
	require.Nil(t, Find(bytesOf([]string{strings.Repeat("x", 100)})))
	require.Nil(t, Find(bytesOf([]string{"nosuch"})))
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

// Rule: P-73: a cursor leads back to its place as long as the masters are the same, and else to the beginning.
func TestCursor(t *testing.T) {
	all := Masters{"a", "b", "c"}
	for _, c := range []Cursor{{}, {Own: 7}, {Own: MaxOwn, Place: 2}, {Place: 1}} {
		n := all.Number(c)
		require.Equal(t, c, all.Cursor(n))
		require.NotZero(t, n)
		require.Less(t, n, uint64(1)<<63)
		for _, others := range []Masters{{"a", "b", "d"}, {"a", "b"}, {"a", "b", "c", "d"}} {
			require.Zero(t, others.Cursor(n))
		}
	}
	require.Zero(t, all.Cursor(0))
	many := make(Masters, 1000)
	require.Equal(t, Cursor{1, 999}, many.Cursor(many.Number(Cursor{1, 999})))
}

// Rule: P-73: no answer tells of the cluster.
func TestAlone(t *testing.T) {
	node, plain := server(t, "cluster-enabled yes"), server(t)
	for _, args := range [][]string{{"HELLO"}, {"INFO"}, {"CONFIG", "GET", "cluster-e*"}} {
		v, err := node.Do(args...)
		require.NoError(t, err)
		hidden, n, err := resp.Decode(Alone(resp.Append(nil, 2, v)), resp.ReplyLimits())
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
func TestValkeyAlone(t *testing.T) {
	info := func(mode string) []byte { return resp.Append(nil, 2, resp.Str("# Server\r\nserver_mode:"+mode+"\r\n")) }
	require.Equal(t, info("standalone"), Alone(info("cluster")))
}

// Whatever comes, nothing breaks, no key is outside of the request, and parts make the whole.
func FuzzRequest(f *testing.F) {
	f.Add("MSET a b c d")
	f.Add("EVAL x 3 a b c")
	f.Add("sort a limit store 1 get store store")
	f.Add("XREADGROUP GROUP g c STREAMS a b 0 0")
	f.Add("georadius a 1 2 3 m store b storedist c")
	f.Fuzz(func(t *testing.T, text string) {
		args := bytesOf(strings.Split(text, " "))
		c := Find(args)
		if c == nil {
			return
		}
		slot := c.Slot(args)
		keys := c.Keys(args)
		require.Equal(t, len(keys) == 0, slot == NoKeys)
		for _, k := range keys {
			require.Less(t, k, len(args))
			require.Positive(t, k)
			require.True(t, slot == Several || int(Of(args[k])) == slot)
		}
		if c.Way != EachKey || !c.Fits(args) {
			return
		}
		for i, part := range c.Split(args) {
			var framer resp.Framer
			words, n, err := framer.Next(part)
			if err != nil { // longer than who has no password may send
				return
			}
			require.Len(t, part, n)
			require.Equal(t, string(args[keys[i]]), string(words[1]))
			require.Same(t, c, Find(words))
		}
	})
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
		Alone([]byte(a))
	})
}

// Rule: P-44, P-79: options are found as a server finds them, whatever a group is called.
func TestTimeoutOf(t *testing.T) {
	for request, want := range map[string]string{
		"XREAD STREAMS block 0":                                      "",
		"XREAD COUNT 1 block 10 STREAMS a 0":                         "10",
		"XREADGROUP GROUP streams block COUNT 1 BLOCK 0 STREAMS a >": "0",
		"XREADGROUP BLOCK 1 BLOCK 2 GROUP g c STREAMS block 0":       "2",
		"XREADGROUP GROUP block 0 NOACK STREAMS a >":                 "",
		"XREAD BLOCK": "",
	} {
		var args [][]byte
		for _, word := range strings.Fields(request) {
			args = append(args, []byte(word))
		}
		require.Equal(t, want, string(TimeoutOf(args)), request)
	}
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
