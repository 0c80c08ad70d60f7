package conf

import (
	"slices"
	"strings"
)

// Merged returns one config file with the effective configuration and state of a report
// without errors: includes are expanded and the state file is merged in. ACL rules for
// subcommands that the target does not have are left out; the zero target keeps them all.
//
// Rule: R-23.
func (r *Report) Merged(target Original) []byte {
	cfg, state := r.Config, r.Config.State
	var old []string
	for _, p := range r.lines {
		text := p.text()
		first, second, _ := firstWords(text)
		switch {
		case state.StateFile != "" && p.file == state.StateFile:
		case lower(first) == "include", lower(first) == "sentinel" && lower(second) == "state-config-file":
		default:
			old = append(old, text)
		}
	}
	values := cfg.Values
	if values.sources().sources["dir"] == "" {
		// It is the directory of this process, and not that of the Sentinel.
		values.vals = slices.Clone(values.vals)
		values.vals[index["dir"]].text = ""
	}
	users := cfg.userLines()
	for i, line := range users {
		users[i] = withoutUnknownRules(line, target)
	}
	state.StateFile = ""
	return Rewrite([]byte(strings.Join(old, "\n")), values, users, withVotes(state))
}

// withVotes writes out what a missing leader-epoch line means, as the core would (E-21).
func withVotes(s State) State {
	s.Masters = slices.Clone(s.Masters)
	for i, m := range s.Masters {
		if !m.HasLeaderEpoch {
			voted := *m
			voted.LeaderEpoch, s.Masters[i] = s.CurrentEpoch, &voted
		}
	}
	return s
}

// withoutUnknownRules drops the rules for SENTINEL subcommands that the target would reject.
func withoutUnknownRules(userLine string, target Original) string {
	words := slices.DeleteFunc(strings.Split(userLine, " "), func(rule string) bool {
		isSubcommand := strings.HasPrefix(rule, "+sentinel|") || strings.HasPrefix(rule, "-sentinel|")
		return isSubcommand && ruleUnknownTo(rule)&target != 0
	})
	return strings.Join(words, " ")
}
