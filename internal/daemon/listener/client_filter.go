package listener

import (
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// clientFilter selects clients for CLIENT KILL and CLIENT LIST. It has one test per
// filter name, so a repeated filter replaces the earlier one.
//
// Rule: K-6.5.
type clientFilter map[string]clientTest

type clientTest func(*client) bool

func (f clientFilter) matches(c *client) bool {
	for _, test := range f { // all must hold, in any order
		if !test(c) {
			return false
		}
	}
	return true
}

// filterArg is one filter of a request.
type filterArg struct {
	caller  *client
	name    string // lower case, without `not-`
	negated bool
	value   []byte
}

// filterKind describes a filter that takes one value.
type filterKind struct {
	negatable bool // it has a NOT- form
	parse     func(a filterArg) (test clientTest, problem string)
}

var filterKinds = map[string]filterKind{
	"type":     {true, typeFilter},
	"user":     {true, userFilter},
	"addr":     {true, textFilter(func(c *client) string { return c.addr })},
	"laddr":    {true, textFilter(func(c *client) string { return c.laddr })},
	"ip":       {true, textFilter((*client).ip)},
	"name":     {true, textFilter(func(c *client) string { return c.identity().name })},
	"lib-name": {true, textFilter(func(c *client) string { return c.identity().libName })},
	"lib-ver":  {true, textFilter(func(c *client) string { return c.identity().libVer })},
	"flags":    {true, flagsFilter},
	"capa":     {true, capaFilter},
	"db":       {true, dbFilter},
	"maxage":   {false, secondsFilter(func(c *client) time.Duration { return c.born })},
	"idle":     {false, secondsFilter(func(c *client) time.Duration { return time.Duration(c.active.Load()) })},
	"skipme":   {false, skipMeFilter},
}

const (
	filterSyntaxText = "ERR syntax error"
	clientIDText     = "ERR client-id should be greater than 0"
)

func isFilterName(word []byte) bool {
	name := strings.TrimPrefix(strings.ToLower(string(word)), "not-")
	_, known := filterKinds[name]
	return known || name == "id"
}

// parseFilter reads the filters of a request. skipMe is the default of SKIPME.
// problem is the error reply, or "".
func (c *client) parseFilter(args [][]byte, skipMe bool) (filter clientFilter, problem string) {
	filter = clientFilter{}
	if skipMe {
		filter["skipme"] = func(other *client) bool { return other != c }
	}
	ids := map[bool]map[uint64]bool{false: {}, true: {}} // by negation; repeated ID filters add up
	for len(args) > 0 {
		key := strings.ToLower(string(args[0]))
		name, negated := strings.CutPrefix(key, "not-")
		kind, known := filterKinds[name]
		var test clientTest
		switch {
		case len(args) < 2:
			return nil, filterSyntaxText
		case name == "id":
			args, problem = readIDs(args[1:], ids[negated], negated)
			test = func(other *client) bool { return ids[negated][other.id] }
		case !known || negated && !kind.negatable:
			return nil, filterSyntaxText
		default:
			test, problem = kind.parse(filterArg{c, name, negated, args[1]})
			args = args[2:]
		}
		if problem != "" {
			return nil, problem
		}
		filter[key] = func(other *client) bool { return test(other) != negated }
	}
	return filter, ""
}

// readIDs adds the leading numbers of args to ids and returns the other arguments.
func readIDs(args [][]byte, ids map[uint64]bool, negated bool) (rest [][]byte, problem string) {
	for i, arg := range args {
		id, ok := resp.ParseInt(arg)
		switch {
		case !ok && i > 0:
			return args[i:], ""
		case !ok && negated:
			return nil, filterSyntaxText
		case !ok || id < 1:
			return nil, clientIDText
		}
		ids[uint64(id)] = true
	}
	return nil, ""
}

func (c *client) identity() identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.info
}

// ip is "" for a client on the Unix socket.
func (c *client) ip() string {
	if c.unix {
		return ""
	}
	host, _, _ := net.SplitHostPort(c.addr)
	return host
}

// textFilter compares a field exactly. An unset field matches nothing, so an empty
// shell variable in `CLIENT KILL NAME "$x"` closes no connection.
func textFilter(field func(*client) string) func(filterArg) (clientTest, string) {
	return func(a filterArg) (clientTest, string) {
		return func(c *client) bool { return len(a.value) > 0 && field(c) == string(a.value) }, ""
	}
}

// secondsFilter matches if at least the given number of seconds have passed since
// an event.
func secondsFilter(since func(*client) time.Duration) func(filterArg) (clientTest, string) {
	return func(a filterArg) (clientTest, string) {
		seconds, ok := resp.ParseInt(a.value)
		switch {
		case !ok:
			return nil, "ERR " + a.name + " is not an integer or out of range"
		case seconds < 1:
			return nil, "ERR " + a.name + " should be greater than 0"
		}
		return func(c *client) bool { return int64((c.s.uptime()-since(c))/time.Second) >= seconds }, ""
	}
}

func typeFilter(a filterArg) (clientTest, string) {
	kind, ok := parseKind(a.value)
	if !ok {
		return nil, "ERR Unknown client type '" + string(a.value) + "'"
	}
	return func(c *client) bool { return c.is(kind) }, ""
}

func userFilter(a filterArg) (clientTest, string) {
	s := a.caller.s
	s.usersMu.RLock()
	user := s.o.Users.User(string(a.value))
	s.usersMu.RUnlock()
	if user == nil {
		return nil, "ERR No such user '" + string(a.value) + "'"
	}
	return func(c *client) bool { return c.user.Load().User == user }, ""
}

func skipMeFilter(a filterArg) (clientTest, string) {
	skip := is(a.value, "yes")
	if !skip && !is(a.value, "no") {
		return nil, filterSyntaxText
	}
	return func(c *client) bool { return !skip || c != a.caller }, ""
}

// flagsFilter matches clients that have all the given flags.
func flagsFilter(a filterArg) (clientTest, string) {
	const known = "ABEIMNOPRSTUbcdeirtux" // Valkey's; a Sentinel's clients have few of them
	if problem := a.checkLetters(known); problem != "" {
		return nil, problem
	}
	var wanted []rune // each once, however long the argument is
	for _, flag := range known {
		if strings.ContainsRune(string(a.value), flag) {
			wanted = append(wanted, flag)
		}
	}
	return func(c *client) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		flags := c.flags()
		for _, flag := range wanted {
			if !strings.ContainsRune(flags, flag) {
				return false
			}
		}
		return true
	}, ""
}

// capaFilter matches only the empty list: a Sentinel has no CLIENT CAPA.
func capaFilter(a filterArg) (clientTest, string) {
	return func(*client) bool { return len(a.value) == 0 }, a.checkLetters("r")
}

func (a filterArg) checkLetters(known string) (problem string) {
	if strings.Trim(string(a.value), known) == "" {
		return ""
	}
	which := "provided"
	if a.negated {
		which = "NOT-" + strings.ToUpper(a.name)
	}
	return "ERR Unknown " + a.name + " found in the " + which + " filter: " + string(a.value)
}

// dbFilter relies on every client of a Sentinel being in database 0.
func dbFilter(a filterArg) (clientTest, string) {
	const databases = 16 // the default of `databases`
	name := "DB"
	if a.negated {
		name = "NOT-DB"
	}
	db, ok := resp.ParseInt(a.value)
	switch {
	case !ok || db < math.MinInt32 || db > math.MaxInt32:
		return nil, "ERR " + name + " is not an integer or out of range"
	case db < 0 || db >= databases:
		return nil, "ERR " + name + " number should be between 0 and " + strconv.Itoa(databases-1)
	}
	return func(*client) bool { return db == 0 }, ""
}
