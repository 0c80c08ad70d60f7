package blocked

import (
	"slices"
	"strings"
)

// ProxyName is the client name of the connections on which a proxy runs blocking commands.
const ProxyName = "gosentinel-proxy"

// MaxListed is the largest number of clients for which a Sentinel requests CLIENT LIST. A line
// has about 500 bytes, so the reply stays at half of the 12 MB that a Sentinel accepts.
const MaxListed = 12000

// MaxSearched bounds the product of the clients that a Sentinel disconnects by ID and of all clients, which
// the master searches for each ID. Over twice as much has outlasted the 2 s pause of its writers.
const MaxSearched = 4000 * 4000

// Commands returns the commands that can wait at a server, as CLIENT LIST spells them.
func Commands() []string {
	return []string{"blmove", "blmovem", "blmpop", "blpop", "brpop", "brpoplpush", "bzmove", "bzmpop", "bzpopmax", "bzpopmin", "wait", "waitaof", "xread", "xreadgroup"}
}

// Select returns the IDs of the clients to disconnect, given the CLIENT LIST of a master whose writes are paused.
//
// Rule: G-38.
func Select(list string) (ids []string) {
	commands := Commands()
	for line := range strings.Lines(list) {
		if !strings.Contains(field(line, "flags"), "b") {
			continue
		}
		// A write that the pause has postponed has the same flag. It gets no error, and its
		// client should stay until the Sentinels report the new master.
		if !slices.Contains(commands, field(line, "cmd")) {
			continue
		}
		// A proxy needs the error, which proves that a pop had no effect and can be repeated.
		if field(line, "name") == ProxyName {
			continue
		}
		ids = append(ids, field(line, "id"))
	}
	return ids
}

// field returns the value of a field in a line of CLIENT LIST. Servers reject spaces in the values that clients choose.
func field(line, name string) string {
	for pair := range strings.FieldsSeq(line) {
		if key, value, _ := strings.Cut(pair, "="); key == name {
			return value
		}
	}
	return ""
}
