package catalog

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

func array(elems ...any) resp.Value {
	v := resp.Value{Kind: resp.Array}
	for _, e := range elems {
		switch e := e.(type) {
		case string:
			v.Elems = append(v.Elems, resp.Str(e))
		case int:
			v.Elems = append(v.Elems, resp.Value{Kind: resp.Integer, Int: int64(e)})
		case resp.Value:
			v.Elems = append(v.Elems, e)
		}
	}
	return v
}

// commandEntry is an entry of COMMAND as Redis 7.0 and later give it.
func commandEntry(name string, arity int, flags, categories resp.Value, specs ...any) resp.Value {
	return array(name, arity, flags, 0, 0, 0, categories, array(), array(specs...), array())
}

func rangeSpec(index, last, step int, flags ...any) resp.Value {
	return array("flags", array(flags...), "begin_search", array("type", "index", "spec", array("index", index)),
		"find_keys", array("type", "range", "spec", array("lastkey", last, "keystep", step, "limit", 0)))
}

func merged(t *testing.T, c *Catalog, entries ...any) *Catalog {
	t.Helper()
	next, err := c.Merge(array(entries...))
	require.NoError(t, err)
	return next
}

// Rule: P-47.
func TestFind(t *testing.T) {
	for text, want := range map[string]string{"gEt a": "get", "CLIENT List": "client|list", "client": "client", "client new": "client", "SORT_RO a": "sort_ro"} {
		require.Equal(t, want, Builtin().Find(split(text)).Name)
	}
	for _, text := range []string{"", "ge", "gett", "client|list", "sort\x7fro", "\u212aeys"} {
		require.Nil(t, Builtin().Find(split(text)), text)
	}
	require.Nil(t, Builtin().Find(nil))
}

func TestLookupDoesNotAllocate(t *testing.T) {
	long := strings.Repeat("Module.", 50)
	c := merged(t, Builtin(), commandEntry(long, -2, array("module"), array(), rangeSpec(1, 0, 1)))
	for _, text := range []string{"SET a b", "OBJECT ENCODING a", "SORT a STORE b", "XREAD STREAMS a 0", "EVAL s 1 a", strings.ToUpper(long) + " a"} {
		args := split(text)
		require.Zero(t, testing.AllocsPerRun(10, func() { c.Find(args).Slot(args) }), text)
	}
}

// The flags stay the same whichever server's reply is merged, in either protocol.
//
// Rule: P-47.
func TestFlags(t *testing.T) {
	check := func(t *testing.T, c *Catalog) {
		for text, want := range map[string]Flags{
			"get": ReadOnly, "set": Write, "httl": ReadOnly, "pfcount": ReadOnly | MayReplicate, "publish": Keyless,
			"blpop": Blocking | Write, "xread": ReadOnly | Blocking, "wait": Keyless, "waitaof": Keyless,
			"eval": Script, "fcall_ro": Script | ReadOnly, "script load": Keyless, "script kill": Keyless | ReadOnly | NoData,
			"ping": Keyless | ReadOnly | NoData, "xgroup help": Keyless | ReadOnly | NoData, "object encoding": ReadOnly, "memory usage": ReadOnly,
			"config get": Keyless | ReadOnly | Admin | NoData, "config set": Keyless | Admin | NoData, "save": Keyless | Admin | NoMulti,
			"client": Keyless | Container, "memory": Keyless | Container, "client setname": Keyless,
			"debug": Keyless | Admin | ConnectionState, "vsim": ReadOnly | Module,
			"exec": 0, "bless get": ReadOnly, "bless scan": Keyless | ReadOnly, "acl setrole": Keyless | Admin | NoData,
		} {
			require.Equal(t, want, c.Find(split(text)).Flags&^Fast, text)
		}
		require.NotZero(t, c.Find(split("get")).Flags&Fast)
		require.Zero(t, c.Find(split("sunion")).Flags&Fast)
		for name, d := range c.descriptions {
			require.False(t, d.newer, name)
			if d.has("@connection") {
				require.Zero(t, d.command().Flags&ConnectionState, "add %s to harmless or tracked", name)
			}
		}
		require.Nil(t, c.Find(split("POST")))
	}
	check(t, Builtin())
	eachServer(t, func(t *testing.T, server *testbed.Redis) {
		client, err := server.Dial()
		require.NoError(t, err)
		defer client.Close()
		var byProtocol []map[string]description
		for _, protocol := range []string{"2", "3"} {
			_, err = client.Do("HELLO", protocol)
			require.NoError(t, err)
			commands, err := client.Do("COMMAND")
			require.NoError(t, err)
			c, err := Builtin().Merge(commands)
			require.NoError(t, err)
			check(t, c)
			byProtocol = append(byProtocol, c.descriptions)
		}
		require.Equal(t, byProtocol[0], byProtocol[1])
	})
}

// Rule: P-47.
func TestMergeLearnsNewCommands(t *testing.T) {
	none, module := array(), array("module")
	c := merged(t, Builtin(),
		commandEntry("JSON.GET", -2, array("readonly", "module"), none, rangeSpec(1, 0, 1)),
		commandEntry("m.movable", -2, array("module", "movablekeys"), none, rangeSpec(1, 0, 1)),
		commandEntry("m.keyless", -1, module, none),
		commandEntry("incomplete", -2, none, none, rangeSpec(1, 0, 1, "incomplete")),
		commandEntry("nostep", -2, none, none, rangeSpec(1, -1, 0)),
		commandEntry("negative", -2, none, none, rangeSpec(-1, 0, 1)),
		commandEntry("mode", 2, none, array("@connection")),
		commandEntry("object|new", 3, none, none, rangeSpec(2, 0, 1)),
		array("legacy.mset", -3, module, 1, -1, 2, none),
		array("legacy.movable", -2, array("movablekeys"), 1, 1, 1, none))
	a := slotOfKeys("a")
	for text, want := range map[string]int{
		"json.get a b": a, "m.movable a": slots.Unknown, "m.keyless a": slots.NoKeys, "incomplete a": slots.Unknown,
		"nostep a": slots.Unknown, "negative a": slots.Unknown, "object new a": a, "object freq a": a,
		"legacy.mset a 1 {a}b 2": a, "legacy.mset a 1 b 2": slots.Several, "legacy.movable a": slots.Unknown,
	} {
		require.Equal(t, want, c.Find(split(text)).Slot(split(text)), text)
	}
	require.Equal(t, ReadOnly|Module, c.Find(split("json.get")).Flags)
	require.Equal(t, Keyless|ConnectionState|Newer, c.Find(split("mode")).Flags)
	require.Nil(t, Builtin().Find(split("json.get")), "Merge must not change its receiver")
}

// Rule: P-47.
func TestMergeOfDifferentVersions(t *testing.T) {
	zrank := func(arity int, flag string) resp.Value {
		return commandEntry("zrank", arity, array(flag), array(), rangeSpec(1, 0, 1))
	}
	args := split("ZRANK a b WITHSCORE")
	old := merged(t, Builtin(), zrank(3, "readonly"))
	require.False(t, old.Find(args).Fits(args))
	mixed := merged(t, merged(t, old, zrank(-3, "write")), zrank(3, "readonly"))
	require.True(t, mixed.Find(args).Fits(args))
	require.False(t, mixed.Find(args).Fits(args[:2]))
	require.Zero(t, mixed.Find(args).Flags&ReadOnly)
}

func TestMergeRejectsMalformedReplies(t *testing.T) {
	for _, v := range []resp.Value{{}, {Kind: resp.Error, Str: "NOPERM"}, array("get"), array(array("get", 2)), array(array("get", "2", array(), 1, 1, 1))} {
		_, err := Builtin().Merge(v)
		require.ErrorContains(t, err, "reply to COMMAND")
	}
}

// COMMAND hides the may_replicate flag since Redis 7.0, so this test observes what a pause blocks.
//
// Rule: P-47.
func TestMayReplicateIsWhatAPauseBlocks(t *testing.T) {
	eachServer(t, func(t *testing.T, server *testbed.Redis) {
		all := described(t, server)
		_, err := server.Do("CLIENT", "PAUSE", "600000", "WRITE")
		require.NoError(t, err)
		client, err := server.Dial()
		require.NoError(t, err)
		defer client.Close()
		var replicating [][]string
		for _, d := range all {
			words := sampleRequests(d)[0]
			c := Builtin().Find(request(words...))
			switch {
			case c == nil || c.Flags&ReadOnly == 0 || c.Flags&Blocking != 0:
			case c.Flags&MayReplicate != 0:
				replicating = append(replicating, words)
			default:
				if _, err := client.Do(words...); err != nil {
					require.ErrorAs(t, err, new(testbed.ReplyError), "%q got no reply", words)
				}
			}
		}
		require.Len(t, replicating, 1)
		require.NoError(t, client.Send(replicating[0]...))
		require.NoError(t, testbed.Until(30*time.Second, func() error {
			info, err := server.Do("INFO", "clients")
			if err == nil && reply.InfoFields(info.Str)["blocked_clients"] != "1" {
				err = testbed.ReplyError(replicating[0][0] + " is not blocked")
			}
			return err
		}))
	})
}

func BenchmarkFindAndSlot(b *testing.B) {
	args := split("SET key:000001 value")
	for b.Loop() {
		Builtin().Find(args).Slot(args)
	}
}

// Rule: P-47.
func TestOnlyAServersOwnUnlistedCommandsAreNewer(t *testing.T) {
	none := array()
	reply := []any{
		commandEntry("fresh", -2, none, none), commandEntry("fresh|set", -2, none, none), commandEntry("fresh|help", 2, none, none),
		commandEntry("object|fresh", 3, none, none), commandEntry("get", 2, none, none), commandEntry("ofmodule", 2, array("module"), none),
		array("legacy", 2, none, 1, 1, 1, none),
	}
	c := merged(t, merged(t, Builtin(), reply...), reply...)
	for text, want := range map[string]bool{
		"fresh set": true, "object fresh": true, "fresh help": false, "object freq": false, "get": false, "ofmodule": false, "legacy": false,
	} {
		require.Equal(t, want, c.Find(split(text)).Flags&Newer != 0, text)
	}
}
