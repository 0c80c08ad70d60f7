package catalog

import (
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

// keySpec locates some of a command's keys, as a key specification in the reply to COMMAND does.
type keySpec struct {
	begin   int    // the position of the specification's first argument
	keyword string // if set, the first argument follows this word, which is searched from begin
	step    int

	// A range of keys. last is relative to the first key, or to the end if it is negative. A limit
	// of n keeps the first nth of the remaining arguments.
	last, limit int

	// Keys that an argument counts. Both positions are relative to the first argument.
	counted          bool
	countAt, firstAt int

	// parse replaces all of the above except step.
	parse func(args [][]byte) (first, last int)
}

// specialKeys covers the commands whose specifications are incomplete, or find a keyword in what is
// really an option's value, or are missing.
var specialKeys = map[string][]keySpec{
	"sort":               {firstArgument, {step: 1, parse: sortDestination}},
	"sort_ro":            {firstArgument},
	"georadius":          {firstArgument, {step: 1, parse: geoDestination(6)}},
	"georadiusbymember":  {firstArgument, {step: 1, parse: geoDestination(5)}},
	"migrate":            {{step: 1, parse: migrateKeys}},
	"xread":              {{step: 1, parse: streamKeys}},
	"xreadgroup":         {{step: 1, parse: streamKeys}},
	"exec":               {}, // the proxy never routes by the keys of its conditions (P-122)
	"pubsub|shardnumsub": {{begin: 2, last: -1, step: 1}},
}

var firstArgument = keySpec{begin: 1, step: 1}

// Slot returns the hash slot of a request's keys and shard channels, or slots.NoKeys, slots.Several
// or slots.Unknown. A malformed request may have no keys; any server can then reject it. Slot accepts
// any arguments and does not allocate.
//
// Rule: P-71.
func (c *Command) Slot(args [][]byte) int {
	if c.Flags&UnknownKeys != 0 || c.Flags&Container != 0 && len(args) > 1 {
		return slots.Unknown
	}
	slot := slots.NoKeys
	for i := range c.keys {
		spec := &c.keys[i]
		first, last := spec.locate(args)
		for k := first; k <= last && k < len(args); k += spec.step {
			of := int(slots.Of(args[k]))
			if slot != slots.NoKeys && slot != of {
				return slots.Several
			}
			slot = of
		}
	}
	return slot
}

// Keys returns a request's keys and shard channels.
func (c *Command) Keys(args [][]byte) (keys [][]byte) {
	for _, spec := range c.keys {
		first, last := spec.locate(args)
		for k := first; k <= last && k < len(args); k += spec.step {
			keys = append(keys, args[k])
		}
	}
	return keys
}

func noKeys() (first, last int) { return 0, -1 }

// locate returns the positions of the first and the last key. They may lie past the end of args.
func (s *keySpec) locate(args [][]byte) (first, last int) {
	if s.parse != nil {
		return s.parse(args)
	}
	first = s.begin
	if s.keyword != "" {
		for first < len(args) && !is(args[first], s.keyword) {
			first++
		}
		first++
	}
	switch {
	case s.counted:
		if first+s.countAt >= len(args) {
			return noKeys()
		}
		count, ok := resp.ParseInt(args[first+s.countAt])
		if first += s.firstAt; !ok || count < 1 || count > int64(len(args)) || int64(first)+(count-1)*int64(s.step) >= int64(len(args)) {
			return noKeys()
		}
		return first, first + (int(count)-1)*s.step
	case s.last >= 0:
		return first, first + s.last
	case s.limit > 1:
		return first, first + (len(args)-first)/s.limit + s.last
	}
	return first, len(args) + s.last
}

// sortDestination finds the last STORE. A server checks the BY and GET patterns itself.
func sortDestination(args [][]byte) (first, last int) {
	first, last = noKeys()
	for i := 2; i+1 < len(args); i++ {
		switch word := args[i]; {
		case is(word, "limit"):
			i += 2
		case is(word, "get"), is(word, "by"):
			i++
		case is(word, "store"):
			i++
			first, last = i, i
		}
	}
	return first, last
}

// geoDestination finds the last STORE or STOREDIST among the options.
func geoDestination(firstOption int) func([][]byte) (first, last int) {
	return func(args [][]byte) (first, last int) {
		first, last = noKeys()
		for i := firstOption; i+1 < len(args); i++ {
			if is(args[i], "store") || is(args[i], "storedist") {
				i++
				first, last = i, i
			}
		}
		return first, last
	}
}

func migrateKeys(args [][]byte) (first, last int) {
	for i := 6; i < len(args); i++ {
		switch word := args[i]; {
		case is(word, "auth"):
			i++
		case is(word, "auth2"):
			i += 2
		case is(word, "keys"):
			return i + 1, len(args) - 1
		}
	}
	return 3, 3
}

func streamKeys(args [][]byte) (first, last int) {
	_, first = streamOptions(args)
	return first, first + (len(args)-first)/2 - 1
}

// StreamTimeout returns the value of BLOCK in XREAD or XREADGROUP, or nil if the request does not block.
func StreamTimeout(args [][]byte) []byte {
	timeout, _ := streamOptions(args)
	return timeout
}

// streamOptions reads up to STREAMS. A group or a consumer may have the name of an option.
func streamOptions(args [][]byte) (timeout []byte, firstKey int) {
	for i := 1; i+1 < len(args); i++ {
		switch word := args[i]; {
		case is(word, "streams"):
			return timeout, i + 1
		case is(word, "group"):
			i += 2
		case is(word, "count"):
			i++
		case is(word, "block"):
			i++
			timeout = args[i]
		}
	}
	return timeout, len(args)
}
