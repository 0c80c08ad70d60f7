package slots

import (
	"bytes"
	_ "embed" // the table
	"math"
	"strconv"
	"strings"

	"gosentinel/internal/resp"
)

// table has a line for each command of Redis 7.0: name, arity, flags, and where its keys
// are. TestTable makes it of what a server tells.
//
//	3          argument 3
//	3:-1       from argument 3 to the last one; 3:-1,2 every second of these
//	3#         argument 3 is how many keys follow it
//	STORE@6    the one behind the word STORE, which stands at 6 or later
//	WORD@1:/2  the first half of all behind WORD
//	?          known to this package
//
//go:embed commands.txt
var table string

// Flags of a command.
type Flags uint8

// They are those of COMMAND, but for Reads, which is also told of what has no keys and
// changes nothing.
const (
	Writes  Flags = 1 << iota
	Reads         // it may be carried out again
	Blocks        // it may wait at the server for somebody else
	Admin         // it is about one server
	NoMulti       // it is not allowed in MULTI
)

// flagLetters are the flags in the table, in the order of the constants.
const flagLetters = "wrban"

// Command is what is known of one command, or of one sub-command.
type Command struct {
	Name  string // `get`, `config|get`
	Arity int    // how many words it has, itself included; -n = n at least
	Flags Flags
	Way   Way
	Merge Merge

	keys []place
	subs map[string]*Command
}

// place is where keys are.
type place struct {
	from        int
	word        string // from is where the search for it begins; "" = from is the place
	last        int    // the last one, relative to the first, or if negative to the end
	step, limit int
	counted     bool // there is a number in front
	sort        bool // STORE of SORT, whose options have values
}

// maxName is longer than the name of any command.
const maxName = 32

var commands = func() map[string]*Command {
	all := map[string]*Command{}
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		c := &Command{Name: words[0]}
		c.Arity, _ = strconv.Atoi(words[1])
		for i, letter := range flagLetters {
			if strings.ContainsRune(words[2], letter) {
				c.Flags |= 1 << i
			}
		}
		for _, text := range words[3:] {
			c.keys = append(c.keys, placeOf(text))
		}
		c.Way, c.Merge = wayOf(c)
		if group, sub, ok := strings.Cut(c.Name, "|"); ok {
			if all[group].subs == nil {
				all[group].subs = map[string]*Command{}
			}
			all[group].subs[sub] = c
		} else {
			all[c.Name] = c
		}
	}
	return all
}()

// placeOf reads one word of the table.
func placeOf(text string) place {
	p := place{step: 1, limit: 1}
	if text == "?" {
		return place{sort: true}
	}
	if word, rest, ok := strings.Cut(text, "@"); ok {
		p.word, text = word, rest
	}
	text, p.counted = strings.CutSuffix(text, "#")
	text, last, ranges := strings.Cut(text, ":")
	p.from, _ = strconv.Atoi(text)
	if last, limit, ok := strings.Cut(last, "/"); ok {
		p.limit, _ = strconv.Atoi(limit)
		p.last = -1
		_ = last
	} else if ranges {
		last, step, ok := strings.Cut(last, ",")
		p.last, _ = strconv.Atoi(last)
		if ok {
			p.step, _ = strconv.Atoi(step)
		}
	}
	return p
}

// Find is the command of a request, or nil if it is none of the table: then its keys are not
// known. Of a group of sub-commands it is the group if the second word is none of them.
func Find(args [][]byte) *Command {
	c := find(commands, args[0])
	if c != nil && c.subs != nil && len(args) > 1 {
		if sub := find(c.subs, args[1]); sub != nil {
			return sub
		}
	}
	return c
}

func find(among map[string]*Command, word []byte) *Command {
	var lower [maxName]byte
	if len(word) > maxName {
		return nil
	}
	name := lower[:copy(lower[:], word)]
	for i, ch := range name {
		if 'A' <= ch && ch <= 'Z' {
			name[i] = ch + 'a' - 'A'
		}
	}
	return among[string(name)]
}

// IsGroup reports whether c stands for the sub-commands of a name.
func (c *Command) IsGroup() bool { return c.subs != nil }

// Fits reports whether a request has as many words as the command takes.
func (c *Command) Fits(args [][]byte) bool {
	return len(args) == c.Arity || c.Arity < 0 && len(args) >= -c.Arity
}

// Slot is that of all keys of a request, NoKeys or Several.
func (c *Command) Slot(args [][]byte) int {
	slot := NoKeys
	for i := range c.keys {
		first, last, step := c.keys[i].find(args)
		for k := first; k <= last; k += step {
			switch s := int(Of(args[k])); {
			case slot == NoKeys:
				slot = s
			case slot != s:
				return Several
			}
		}
	}
	return slot
}

// Keys are the places of the keys of a request among its words.
func (c *Command) Keys(args [][]byte) (all []int) {
	for i := range c.keys {
		first, last, step := c.keys[i].find(args)
		for k := first; k <= last; k += step {
			all = append(all, k)
		}
	}
	return all
}

// find gives the keys of a place: none if last is before first.
func (p *place) find(args [][]byte) (first, last, step int) {
	const none = 0
	first = p.from
	switch {
	case p.sort:
		if k := storeOfSort(args); k > 0 {
			return k, k, 1
		}
		return 1, none, 1
	case p.word != "":
		for first < len(args) && !bytes.EqualFold(args[first], []byte(p.word)) {
			first++
		}
		first++
	}
	if first >= len(args) {
		return 1, none, 1
	}
	switch {
	case p.counted:
		n, ok := resp.ParseInt(args[first])
		if !ok || n < 1 || n > math.MaxInt32 || first+int(n) >= len(args) {
			return 1, none, 1
		}
		return first + 1, first + int(n), 1
	case p.limit > 1:
		last = first + (len(args)-first)/p.limit - 1
	case p.last < 0:
		last = len(args) + p.last
	default:
		last = first + p.last
	}
	return first, min(last, len(args)-1), p.step
}

// storeOfSort is the place behind the last STORE of a SORT, or 0.
func storeOfSort(args [][]byte) (at int) {
	for i := 2; i < len(args); i++ {
		switch word := strings.ToLower(string(args[i][:min(len(args[i]), maxName)])); word {
		case "limit":
			i += 2
		case "get", "by":
			i++
		case "store":
			if i+1 < len(args) {
				at = i + 1
			}
			i++
		}
	}
	return at
}

// TimeoutOf is the word behind BLOCK in a request to XREAD or XREADGROUP; nil = the server answers at once. A group, or who
// reads in it, may be called like an option.
func TimeoutOf(args [][]byte) (timeout []byte) {
	option := func(word []byte, name string) bool { return bytes.EqualFold(word, []byte(name)) }
	for i := 1; i+1 < len(args); i++ {
		switch word := args[i]; {
		case option(word, "streams"):
			return timeout
		case option(word, "group"):
			i += 2
		case option(word, "count"):
			i++
		case option(word, "block"):
			i++
			timeout = args[i]
		}
	}
	return timeout
}

// Group gives the names of all sub-commands of a command, as in Command.Name, sorted.
func Group(name string) (all []string) {
	for line := range strings.Lines(table) {
		if strings.HasPrefix(line, name+"|") {
			all = append(all, strings.Fields(line)[0])
		}
	}
	return all
}
