package conf

import (
	"slices"
	"strings"
)

// codeIgnored marks a #gosentinel line in a check for a rollback.
const codeIgnored = "ignored-by-original"

// learnedLines hold what a Sentinel has learned. An operator loses no setting with them.
var learnedLines = []string{"adopted-from", "data-history", "failback-hold", "former-masters", "lost-writes", "sync-record", "shard", "cluster-seed"}

// IgnoredBy adds the settings that another Sentinel reads as comments. Those whose loss locks
// clients out or ends a guarantee are errors. Unlike those of For, they do not prevent its start.
//
// Rule: O-76.
func (r *Report) IgnoredBy(o Original) {
	v := &reviewer{Report: r, state: &r.Config.State}
	for _, p := range slices.Concat(r.lines, r.aclLines) {
		if isDefaultUserWithoutPassword(strings.Fields(p.text())) {
			v.warn(p, word(1), codeIgnored, "append # and the password's SHA-256 hash to this line, which overrides requirepass", "%s would reject every password of the default user", o)
			r.Problems[len(r.Problems)-1].Severity = IsError
		}
		words := ownWords(p.text())
		if len(words) == 0 || slices.Contains(learnedLines, words[0]) {
			continue
		}
		consequence, hint := lossWithout(words)
		if consequence == "" {
			v.warn(p, word(wordSub), codeIgnored, "", "%s ignores '%s'", o, Redact(ownPrefix+" "+words[0]))
			continue
		}
		v.warn(p, word(wordSub), codeIgnored, hint, "%s ignores '%s %s', so %s", o, ownPrefix, words[0], consequence)
		r.Problems[len(r.Problems)-1].Severity = IsError
	}
}

// lossWithout returns what breaks if a #gosentinel line is ignored and how to prevent that, or "".
func lossWithout(words []string) (consequence, hint string) {
	name, value := words[0], lower(words[len(words)-1])
	switch {
	case name == HelloSecretFile, name == HelloPasswordFile:
		return "", "" // only hello-auth require depends on it
	case slices.Contains(secretFileSettings, name):
		return "it would run without that password", "set the password inline, and remove this line"
	case name == "hello-auth" && value == AuthRequire:
		return "Sentinels that keep this setting would ignore its hellos", "change it to watch on every Sentinel first"
	case ownOption+name == SyncReplicasOption && value != "0":
		return "a failover could lose acknowledged writes", "turn synchronous mode off first"
	case name == ownProxy && len(words) > 2 && strings.HasSuffix(lower(words[2]), "listen"):
		return "the proxy's clients could not connect", "move them to a standalone proxy, and remove this proxy's lines"
	}
	return "", ""
}

// isDefaultUserWithoutPassword recognizes the line that a rewrite leaves if the password is in a file.
func isDefaultUserWithoutPassword(words []string) bool {
	if len(words) < 3 || lower(words[0]) != "user" || words[1] != "default" || !slices.Contains(words, "on") {
		return false
	}
	return !slices.ContainsFunc(words[2:], func(rule string) bool {
		rule = strings.TrimLeft(rule, `"'`)
		return lower(rule) == "nopass" || strings.HasPrefix(rule, ">") || strings.HasPrefix(rule, "#")
	})
}
