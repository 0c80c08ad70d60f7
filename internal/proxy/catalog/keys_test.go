package catalog

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/testkit/testbed"
)

func request(words ...string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

func split(text string) [][]byte { return request(strings.Split(text, " ")...) }

func slotOfKeys(keys ...string) int {
	slot := slots.NoKeys
	for _, key := range keys {
		of := int(slots.Of([]byte(key)))
		if slot != slots.NoKeys && slot != of {
			return slots.Several
		}
		slot = of
	}
	return slot
}

func keysOf(c *Command, args [][]byte) (keys []string) {
	for _, spec := range c.keys {
		first, last := spec.locate(args)
		for k := first; k <= last && k < len(args); k += spec.step {
			keys = append(keys, string(args[k]))
		}
	}
	return keys
}

// Rule: P-71.
func TestKeysOfIrregularCommands(t *testing.T) {
	for text, keys := range map[string]string{
		"SORT a BY store LIMIT 0 1 GET store":                  "a",
		"SORT a STORE b store c":                               "a c",
		"SORT_RO a BY w* GET #":                                "a",
		"GEORADIUS a 0 0 1 m STORE store":                      "a store",
		"GEORADIUS a 0 0 1 m STORE b STOREDIST c":              "a c",
		"GEORADIUSBYMEMBER a store 1 m":                        "a",
		"MIGRATE host 1 a 0 5 AUTH keys REPLACE":               "a",
		"MIGRATE host 1  0 5 AUTH2 keys keys KEYS keys b":      "keys b",
		"XREAD COUNT 1 STREAMS streams b 0 0":                  "streams b",
		"XREADGROUP COUNT 1 GROUP streams streams STREAMS a >": "a",
		"MSETEX 2 a 1 b 2 EX 5":                                "a b",
		"EVAL script 0 a":                                      "",
		"EVAL script 2 a":                                      "",
		"EVAL script 9223372036854775807 a":                    "",
		"SPUBLISH a message":                                   "a",
		"SSUBSCRIBE a b":                                       "a b",
		"SUNSUBSCRIBE a":                                       "a",
		"SUNSUBSCRIBE":                                         "",
		"PUBSUB SHARDNUMSUB a b":                               "a b",
		"PUBLISH a message":                                    "",
	} {
		args := split(text)
		c := Builtin().Find(args)
		require.Equal(t, keys, strings.Join(keysOf(c, args), " "), text)
		require.Equal(t, slotOfKeys(strings.Fields(keys)...), c.Slot(args), text)
	}
	require.Equal(t, slots.Unknown, (&Command{Arity: -1, Flags: UnknownKeys}).Slot(split("NEW a")))
	require.Equal(t, slots.Unknown, Builtin().Find(split("OBJECT NEW a")).Slot(split("OBJECT NEW a")))
}

// sampleRequests returns requests of a fitting length. Keywords appear only where they are valid,
// because COMMAND GETKEYS is not exact otherwise; TestKeysOfIrregularCommands has those cases.
func sampleRequests(d description) (all [][]string) {
	if texts, ok := map[string][]string{
		"sort":              {"sort a", "sort a by x limit 0 1 get y store b"},
		"georadius":         {"georadius a 0 0 1 m", "georadius a 0 0 1 m count 1 store b", "georadius a 0 0 1 m storedist {a}b"},
		"georadiusbymember": {"georadiusbymember a x 1 m", "georadiusbymember a x 1 m store b"},
		"migrate":           {"migrate host 1 a 0 5", "migrate host 1  0 5 copy auth x keys a b"},
		"xread":             {"xread streams a 0", "xread count 1 block 0 streams a b 0 0"},
		"xreadgroup":        {"xreadgroup group g c streams a >", "xreadgroup group g c noack streams a b > >"},
	}[d.name]; ok {
		for _, text := range texts {
			all = append(all, strings.Split(text, " "))
		}
		return all
	}
	words := []string{"1", "1", "2", "a", "{1}b"}
	source, count := rng.New(1), 2
	if d.has("movablekeys") { // most samples have no valid key count
		count = 20
	}
	for range count {
		args := strings.Split(d.name, "|")
		for n := max(d.arity, -d.arity+source.IntN(5)); len(args) < n; {
			args = append(args, words[source.IntN(len(words))])
		}
		all = append(all, args)
	}
	return all
}

// The built-in catalogue, and one merged with the server's reply, find the keys that the server finds.
//
// Rule: P-47, P-71.
func TestKeysMatchGetKeys(t *testing.T) {
	eachServer(t, func(t *testing.T, server *testbed.Redis) {
		merged, err := Builtin().Merge(commandReply(t, server))
		require.NoError(t, err)
		client, err := server.Dial()
		require.NoError(t, err)
		defer client.Close()
		for _, d := range described(t, server) {
			c := merged.Find(request(strings.Split(d.name, "|")...))
			if d.name == "stralgo" {
				require.NotZero(t, c.Flags&UnknownKeys)
				continue
			}
			require.Zero(t, c.Flags&UnknownKeys, d.name)
			notKeys := slices.Contains([]string{"spublish", "ssubscribe", "sunsubscribe", "pubsub|shardnumsub", "clusterscan", "exec"}, d.name)
			if c.Flags&Container != 0 || notKeys || d.legacy && d.name == "pfdebug" { // its arity and key differ in Redis 6.2
				continue
			}
			compared := false
			for _, words := range sampleRequests(d) {
				reply, err := client.Do(append([]string{"COMMAND", "GETKEYS"}, words...)...)
				if err != nil {
					require.ErrorAs(t, err, new(testbed.ReplyError))
					continue
				}
				compared = true
				args, want := request(words...), testbed.Texts(reply)
				for _, catalog := range []*Catalog{Builtin(), merged} {
					require.ElementsMatch(t, want, keysOf(catalog.Find(args), args), "%q", words)
					require.Equal(t, slotOfKeys(want...), catalog.Find(args).Slot(args), "%q", words)
				}
			}
			require.Equal(t, c.Flags&Keyless == 0, compared, "whether %s has keys", d.name)
		}
	})
}

// Rule: P-47.
func TestSlotAcceptsAnyArguments(t *testing.T) {
	words := strings.Split("0 1 2 3 -1 9223372036854775807  STORE streams KEYS AUTH2 GROUP BLOCK LIMIT GET a", " ")
	source := rng.New(1)
	for _, name := range slices.Sorted(maps.Keys(Builtin().descriptions)) {
		args := request(strings.Split(name, "|")...)
		c := Builtin().Find(args)
		require.Equal(t, name, c.Name)
		for range 200 {
			args = args[:min(len(args), source.IntN(12))]
			for range source.IntN(6) {
				args = append(args, []byte(words[source.IntN(len(words))]))
			}
			if slot := c.Slot(args); slot < slots.Unknown || slot >= slots.Count {
				t.Fatalf("%s %q has slot %d", name, args, slot)
			}
		}
	}
}

// No request makes the lookup panic, and the slot is that of the keys.
func FuzzRequest(f *testing.F) {
	for _, text := range []string{"MSET a b c d", "EVAL x 3 a b c", "sort a limit store 1 get store store",
		"XREADGROUP GROUP g c STREAMS a b 0 0", "georadius a 1 2 3 m store b storedist c"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		args := split(text)
		if c := Builtin().Find(args); c != nil && c.Slot(args) != slots.Unknown {
			require.Equal(t, slotOfKeys(keysOf(c, args)...), c.Slot(args))
		}
	})
}

func TestStreamTimeout(t *testing.T) {
	for text, want := range map[string]string{
		"XREAD block 5 STREAMS a $":                      "5",
		"XREAD BLOCK 5 COUNT 1 BLOCK 0 STREAMS a $":      "0",
		"XREAD STREAMS block 5":                          "",
		"XREADGROUP GROUP block block STREAMS a >":       "",
		"XREADGROUP GROUP streams c BLOCK 7 STREAMS a >": "7",
		"XREAD BLOCK": "",
	} {
		timeout := StreamTimeout(split(text))
		require.Equal(t, want, string(timeout), text)
		require.Equal(t, want == "", timeout == nil, text)
	}
}
