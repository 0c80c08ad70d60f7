package catalog

import (
	"maps"
	"math/bits"
	"strings"

	"gosentinel/internal/wire/resp"
)

// Command is a command or a subcommand. Callers must not change one that a Catalog returns.
type Command struct {
	Name  string // lowercase: "get", "client|list"
	Arity int    // the number of words including the name; -n means at least n
	Flags Flags

	keys        []keySpec
	subcommands index
}

// Fits reports whether a request has a number of words that the command accepts.
func (c *Command) Fits(args [][]byte) bool {
	return len(args) == c.Arity || c.Arity < 0 && len(args) >= -c.Arity
}

// Catalog is an immutable set of commands, safe for concurrent use.
//
// Rule: P-47.
type Catalog struct {
	descriptions map[string]description
	commands     index
}

var builtin = build(parseTable(table))

// Builtin returns the commands of the supported server versions.
func Builtin() *Catalog { return builtin }

// Find returns the command of a request, or nil if it is unknown. It returns the container, such as
// CLIENT, if the subcommand is missing or unknown. It does not allocate.
func (c *Catalog) Find(args [][]byte) *Command {
	if len(args) == 0 {
		return nil
	}
	command := c.commands.find(args[0])
	if command != nil && command.subcommands != nil && len(args) > 1 {
		if sub := command.subcommands.find(args[1]); sub != nil {
			return sub
		}
	}
	return command
}

// Merge returns a catalogue that also has what a server replied to COMMAND. No command is removed,
// because the proxy may be in front of servers of different versions.
func (c *Catalog) Merge(commandReply resp.Value) (*Catalog, error) {
	reported, err := parseReply(commandReply)
	if err != nil {
		return nil, err
	}
	all := maps.Clone(c.descriptions)
	for _, d := range reported {
		// Redis 6.2 does not flag modules' commands, and has none of its own that is newer than the table.
		_, isBuiltin := builtin.descriptions[d.name]
		d.newer = !isBuiltin && !d.legacy && !d.has("module")
		if old, known := all[d.name]; known {
			d = old.updatedBy(d)
		}
		d.reported = true
		all[d.name] = d
	}
	return build(all), nil
}

// updatedBy combines a description with a server's. Where two servers disagree, the result accepts
// the requests of both, and is read-only only if both say so.
func (d description) updatedBy(next description) description {
	if d.reported {
		next.arity = widerArity(d.arity, next.arity)
	}
	// Redis 6.2 gives one set of flags for all subcommands, and no positions for movable keys.
	if next.legacy && !d.legacy && !next.has("module") {
		d.arity = next.arity
		return d
	}
	if d.reported && !d.has("readonly") {
		next.flags = next.without("readonly")
	}
	return next
}

func widerArity(a, b int) int {
	if a == b {
		return a
	}
	return -min(max(a, -a), max(b, -b))
}

func build(descriptions map[string]description) *Catalog {
	byContainer := map[string][]entry{} // "" holds the top level
	for name, d := range descriptions { // the order affects only the places in the hash tables
		container, word, isSubcommand := strings.Cut(name, "|")
		if !isSubcommand {
			container, word = "", name
		}
		byContainer[container] = append(byContainer[container], entry{word, d.command()})
	}
	for _, e := range byContainer[""] {
		if subcommands := byContainer[e.word]; subcommands != nil {
			e.command.subcommands = newIndex(subcommands)
			e.command.Flags |= Container
		}
	}
	return &Catalog{descriptions, newIndex(byContainer[""])}
}

// index is a case-insensitive hash table with open addressing. A Go map would need a lowercase copy
// of the name for every request.
type index []entry

type entry struct {
	word    string // lowercase
	command *Command
}

func newIndex(entries []entry) index {
	x := make(index, 4<<bits.Len(uint(len(entries))))
	for _, e := range entries {
		at := x.home([]byte(e.word))
		for x[at].command != nil {
			at = (at + 1) & (len(x) - 1)
		}
		x[at] = e
	}
	return x
}

// home hashes a word with FNV-1a, ignoring the bit that distinguishes the cases.
func (x index) home(word []byte) int {
	hash := uint32(2166136261)
	for _, b := range word {
		hash = (hash ^ uint32(b|0x20)) * 16777619
	}
	return int(hash>>8) & (len(x) - 1)
}

func (x index) find(word []byte) *Command {
	at := x.home(word)
	for x[at].command != nil && !is(word, x[at].word) {
		at = (at + 1) & (len(x) - 1)
	}
	return x[at].command
}

// is compares a word with a lowercase one. Like a server, it folds ASCII letters only.
func is(word []byte, lowercase string) bool {
	if len(word) != len(lowercase) {
		return false
	}
	for i, b := range word {
		if lower(b) != lowercase[i] {
			return false
		}
	}
	return true
}

func lower(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}

func toLower(text string) string {
	b := []byte(text)
	for i := range b {
		b[i] = lower(b[i])
	}
	return string(b)
}
