package acl

import (
	"maps"
	"slices"
	"strings"
)

// blockingPops are the commands that the proxy ends with CLIENT UNBLOCK, each with its categories on a server.
var blockingPops = map[string]string{
	"blpop":      "write list slow blocking",
	"brpop":      "write list slow blocking",
	"brpoplpush": "write list slow blocking",
	"blmove":     "write list slow blocking",
	"blmpop":     "write list slow blocking",
	"bzpopmin":   "write sortedset fast blocking",
	"bzpopmax":   "write sortedset fast blocking",
	"bzmpop":     "write sortedset slow blocking",
	"xreadgroup": "write stream slow blocking",
}

// blockingMoves are the further ones of Redis after 8.8.
var blockingMoves = map[string]string{
	"blmovem": "write list slow blocking",
	"bzmove":  "write sortedset slow blocking",
}

// ServerVersion has the fields of replication.Version. The zero value counts as Redis 7.0.
type ServerVersion = struct {
	Valkey       bool
	Major, Minor int
}

// MissingForBlockingPops returns the rules that a server's user needs before the proxy can move its
// blocking pops to a new master. It returns none for a user that is disabled or may run no such
// command. rules follow the name in a "user" line or in ACL LIST.
//
// Rule: M-39.
func MissingForBlockingPops(rules []string, server ServerVersion) (missing []string) {
	if !ReadServerUser(rules).enabled {
		return nil
	}
	selectors := splitSelectors(rules)
	pops := maps.Clone(blockingPops)
	idCategories, unblockCategories := "slow connection", "slow connection admin dangerous"
	if !server.Valkey && (server.Major > 8 || server.Major == 8 && server.Minor > 8) {
		maps.Copy(pops, blockingMoves)
	}
	if server.Major == 6 {
		idCategories = unblockCategories // it has one set of categories for all of CLIENT
		delete(pops, "blmpop")
		delete(pops, "bzmpop")
	}
	if !slices.ContainsFunc(selectors, func(s serverRules) bool { return s.permitsAnyOnKeys(pops) }) {
		return nil
	}
	for _, needed := range [][2]string{{"client|id", idCategories}, {"client|unblock", unblockCategories}} {
		if !slices.ContainsFunc(selectors, func(s serverRules) bool { return s.permits(needed[0], needed[1]) }) {
			missing = append(missing, "+"+needed[0])
		}
	}
	return missing
}

// serverRules are the rules of one selector, or those outside all selectors, in lower case.
type serverRules []string

func splitSelectors(rules []string) []serverRules {
	all, current := []serverRules{nil}, 0
	for _, rule := range rules {
		rule = strings.ToLower(rule)
		if rest, opens := strings.CutPrefix(rule, "("); opens {
			all, current, rule = append(all, nil), len(all), rest
		}
		if current == 0 {
			all[0] = append(all[0], rule)
			continue
		}
		rule, closes := strings.CutSuffix(rule, ")")
		all[current] = append(all[current], strings.Fields(rule)...) // a file can quote a whole selector
		if closes {
			current = 0
		}
	}
	return all
}

// permits applies the last rule that names the command, its parent or one of its categories.
func (rules serverRules) permits(command, categories string) bool {
	parent, _, _ := strings.Cut(command, "|")
	names := []string{command, parent, "@all"}
	for category := range strings.FieldsSeq(categories) {
		names = append(names, "@"+category)
	}
	for _, rule := range slices.Backward(rules) {
		switch {
		case rule == "allcommands":
			return true
		case rule == "nocommands", rule == "reset":
			return false
		case strings.HasPrefix(rule, "+") && slices.Contains(names, rule[1:]):
			return true
		case strings.HasPrefix(rule, "-") && slices.Contains(names, rule[1:]):
			return false
		}
	}
	return false
}

// permitsAnyOnKeys reports whether the rules permit one of the commands, and reading and writing some key.
func (rules serverRules) permitsAnyOnKeys(commands map[string]string) bool {
	writesKeys := false
	for _, rule := range rules {
		access, _, isPattern := strings.Cut(rule, "~")
		switch {
		case rule == "resetkeys", rule == "reset":
			writesKeys = false
		case rule == "allkeys", isPattern && slices.Contains([]string{"", "%rw", "%wr"}, access):
			writesKeys = true
		}
	}
	for command, categories := range commands { // in any order: any match gives the same result
		if writesKeys && rules.permits(command, categories) {
			return true
		}
	}
	return false
}
