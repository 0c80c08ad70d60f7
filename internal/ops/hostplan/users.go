package hostplan

import (
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// UserWarnings names the users in server.conf whose blocking pops a proxy cannot move to a new
// master. A server of unknown version counts as Redis 7.0 or later.
//
// Rule: M-39.
func (f Files) UserWarnings(server replication.Version) (warnings []string) {
	hasProxy := slices.ContainsFunc(Directives(f["sentinel.conf"]), func(line string) bool {
		words := strings.Fields(strings.ToLower(line))
		return len(words) > 2 && words[0] == "#gosentinel" && words[1] == "proxy"
	})
	if !hasProxy {
		return nil
	}
	var lines [][]string
	for _, line := range Directives(f["server.conf"]) {
		words, _ := syntax.Words(line) // the host's check reports unbalanced quotes
		lines = append(lines, words)
	}
	rules := acl.ServerRules(lines)
	for _, words := range lines {
		if len(words) < 3 || !strings.EqualFold(words[0], "user") || words[1] == f.Option("server.conf", "masteruser ") {
			continue
		}
		missing := acl.MissingForBlockingPops(rules[words[1]], server)
		if len(missing) > 0 {
			warnings = append(warnings, fmt.Sprintf("the user %s may run blocking pops such as BLPOP, but a switchover can close those connections to the proxy; "+
				"if it runs none, append -@blocking to its line in server.conf, which also removes XREAD, XREADGROUP, WAIT and WAITAOF unless you allow them again, or else append %s, with which it can also interrupt the blocking commands of other users", words[1], strings.Join(missing, " ")))
		}
	}
	return warnings
}
