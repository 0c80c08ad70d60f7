package slots

import "strings"

// Way is how a request reaches the nodes of a cluster.
//
// Rule: P-73.
type Way uint8

const (
	// OneNode is for what goes to the node that has the slot of its keys. Without keys any master can answer it.
	OneNode Way = iota
	// Script is the same, but without keys for the node that has slot 0: it may use keys that it does not name.
	Script
	// EachKey is for what may have keys of several slots, and is then a request for each key.
	EachKey
	// AllMasters is for what goes to each master.
	AllMasters
	// Refused is for what is about one server, or would cost more than it is worth.
	Refused
)

var ways = func() map[string]Way {
	all := map[string]Way{}
	for way, names := range map[Way]string{ // in any order: no name is there twice
		EachKey: "del exists mget mset touch unlink",
		AllMasters: `dbsize flushall flushdb function|delete function|flush function|kill function|load function|restore keys randomkey
			script|exists script|flush script|kill script|load`,
		OneNode: "config|get", // though it is for administrators
		Script:  "eval eval_ro evalsha evalsha_ro fcall fcall_ro",
		Refused: `client|caching client|getredir client|reply client|tracking client|trackinginfo migrate script|debug
			spublish ssubscribe sunsubscribe wait waitaof`,
	} {
		for _, name := range strings.Fields(names) {
			all[name] = way
		}
	}
	return all
}()

var merges = map[string]Merge{
	"del": Sum, "exists": Sum, "touch": Sum, "unlink": Sum, "dbsize": Sum, "mget": Join, "keys": Join,
	"script|exists": Least, "script|kill": Any, "function|kill": Any, "randomkey": Any,
}

func wayOf(c *Command) (Way, Merge) {
	way, told := ways[c.Name]
	if !told && c.Flags&Admin != 0 {
		way = Refused
	}
	return way, merges[c.Name]
}

// Alone is Standalone under the name that package router uses.
func Alone(answer []byte) []byte { return Standalone(answer) }
