package conf

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// hints say what to do about errors whose text does not.
var hints = map[string]string{
	msgUnbalanced:  "close each quote and follow it with a space; inside double quotes, write a quote as \\\"",
	msgHost:        "to use host names, add `sentinel resolve-hostnames yes` and check that the name resolves",
	msgMasterTwice: "keep one `sentinel monitor` line per master, counting included files",
	msgNoMaster:    "add `sentinel monitor <master> <ip> <port> <quorum>` anywhere in the file",
	msgPeerTwice:   "keep only the line with that Sentinel's current address",
	msgInclude:     "check that no file includes itself, directly or indirectly",
	msgMasterName:  "use a name without spaces, quotes or control characters",
	msgQuorum:      "the quorum is the number of Sentinels that must agree that the master is down",
	msgCluster:     "remove both lines; neither has any effect in a Sentinel",
	msgNoKey:       "add `#gosentinel hello-secret <secret>` with the same secret on every Sentinel",

	msgClusterTwice: "choose another name; masters and clusters share a namespace, and a cluster reserves all names that start with `<cluster>/`",
	msgClusterName:  "use a name without spaces, quotes, commas, slashes or control characters",
	msgNodeID:       "remove this generated line; gosentinel rediscovers the nodes",
	msgNoShard:      "remove this shard's generated lines; gosentinel rediscovers the shard",
}

// hint says how to fix a rejected line, or returns "".
//
// Rule: O-75.
func (l *loader) hint(e *FatalError) string {
	words, ok := splitWords(e.Text)
	if !ok || len(words) == 0 {
		return cmp.Or(e.Hint, hints[e.Message])
	}
	if strings.Contains(strings.Join(words[1:], " "), "#") && (e.Message == msgArgCount || e.Message == msgBadDirective || e.Message == msgUnrecognized) {
		return "move the comment to its own line"
	}
	best := ""
	switch {
	case e.Hint != "":
		return e.Hint
	case e.Message == msgBadDirective:
		best = nearest(words[0], directiveNames())
	case e.Message == msgUnrecognized && lower(words[0]) == ownPrefix && len(words) > 3:
		own := strings.TrimPrefix(lower(words[3]), ownOption)
		if lower(words[1]) == "cluster-set" && FindOption(ownOption+own) != nil {
			return "this option has its own line; use `#gosentinel " + own + " " + syntax.RedisWord(words[2]) + " ...`"
		}
		best = nearest(words[3], subNames()) // of cluster-set
	case e.Message == msgUnrecognized && len(words) > 1:
		best = nearest(words[1], subNames())
	case e.Message == msgNoMaster && len(words) > 2 && l.clusters[words[2]] != nil:
		return "this name is a cluster; use `#gosentinel cluster-set " + syntax.RedisWord(words[2]) + " " + words[1] + " ...`"
	case e.Message == msgNoMaster && len(words) > 2:
		var names []string
		for _, m := range l.cfg.State.Masters {
			names = append(names, m.Name)
		}
		best = nearest(words[2], names)
	case strings.HasPrefix(e.Message, msgEnum):
		best = nearest(words[len(words)-1], strings.Split(e.Message[len(msgEnum):], ", "))
	}
	if best == "" {
		return hints[e.Message]
	}
	return best
}

// directiveNames are all names that a line may begin with.
func directiveNames() []string {
	names := slices.Clone(specialDirectives)
	for name := range index { // in any order: sorted below
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// subNames are the names of `sentinel` lines.
func subNames() []string {
	var names []string
	for name := range subDirectives { // in any order: sorted below
		names = append(names, name)
	}
	for i := range options {
		if o := &options[i]; o.hasLine() {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	return names
}

// ownNames are the names of settings of our own.
func ownNames() []string {
	names := slices.Concat([]string{ownProxy}, slices.Collect(maps.Keys(ownProxyOptions)), secretFileSettings)
	for name := range ownSettings { // in any order: sorted below
		names = append(names, name)
	}
	for name := range clusterLines { // in any order too
		names = append(names, name)
	}
	for i := range options {
		if name, own := strings.CutPrefix(options[i].Name, ownOption); own {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// nearest suggests the known name that word resembles; "" if there is none, or the word is itself one.
func nearest(word string, known []string) string {
	if best := syntax.Nearest(word, known); best != "" && !strings.EqualFold(best, word) {
		return "did you mean '" + best + "'?"
	}
	return ""
}
