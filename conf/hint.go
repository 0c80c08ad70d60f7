package conf

import (
	"slices"
	"strings"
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

// hint says how to mend a rejected line, or "".
//
// Rule: O-75.
func (l *loader) hint(e *FatalError) string {
	words, ok := splitWords(e.Text)
	if !ok || len(words) == 0 {
		return hints[e.Message]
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
		best = nearest(words[3], subNames()) // of cluster-set
	case e.Message == msgUnrecognized && len(words) > 1:
		best = nearest(words[1], subNames())
	case e.Message == msgNoMaster && len(words) > 2 && l.clusters[words[2]] != nil:
		return "this name is a cluster; use `#gosentinel cluster-set " + words[2] + " " + words[1] + " ...`"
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
	names := []string{ownProxy}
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

// nearest asks whether the known name was meant that is at most one edit in four
// letters away; "" if there is none, or the word is itself one.
func nearest(word string, known []string) string {
	word = lower(word)
	best, least := "", len(word)/4+1
	if len(word) == 3 {
		least = 2
	}
	for _, name := range known {
		if len(name) > len(word)+least || len(word) > len(name)+least {
			continue
		}
		if d := edits(word, lower(name)); d < least {
			best, least = name, d
		}
	}
	if best == "" || least == 0 {
		return ""
	}
	return "did you mean '" + best + "'?"
}

// edits is how many bytes must be put in, taken out, replaced or exchanged with the next
// one to make b of a.
func edits(a, b string) int {
	before, row := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		next := make([]int, len(b)+1)
		next[0] = i + 1
		for j := range len(b) {
			change := row[j]
			if a[i] != b[j] {
				change++
			}
			next[j+1] = min(change, row[j+1]+1, next[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				next[j+1] = min(next[j+1], before[j-1]+1)
			}
		}
		before, row = row, next
	}
	return row[len(b)]
}
