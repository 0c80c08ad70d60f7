package hostplan

import (
	"regexp"
	"slices"
	"strings"

	"gosentinel/conf"
)

// monitorSeed matches the name and the address in the line that starts the monitoring of a group or cluster.
var monitorSeed = regexp.MustCompile(`^  [-+] ((?:sentinel monitor|#gosentinel cluster) \S+ )\S+`)

// WithoutSeeds returns the result of Describe without the addresses through which a new Sentinel finds its
// group. They say nothing about the present master, and begin with a removed host until that host has left.
//
// Rule: M-121.
func WithoutSeeds(changes []string) (shown []string) {
	const summary = "  update the list of hosts"
	hasSummary := false // in the current file
	for _, line := range changes {
		if !strings.HasPrefix(line, "  ") {
			shown, hasSummary = append(shown, line), false
			continue
		}
		text, isSeed := withoutSeed(line, changes)
		switch {
		case !isSeed:
			shown = append(shown, text)
		case !hasSummary:
			shown, hasSummary = append(shown, summary), true
		}
	}
	return shown
}

// withoutSeed hides the address of a changed monitor line, and reports whether only a seed has changed.
func withoutSeed(line string, changes []string) (text string, isSeed bool) {
	sign, directive, _ := strings.Cut(strings.TrimSpace(line), " ")
	own := monitorSeed.FindStringSubmatch(line)
	if own == nil {
		return line, conf.IsSeed(directive) || supervisorSeed.MatchString(directive)
	}
	k := slices.IndexFunc(changes, func(other string) bool {
		match := monitorSeed.FindStringSubmatch(other)
		return match != nil && match[1] == own[1] && !strings.HasPrefix(other, "  "+sign)
	})
	if k < 0 {
		return line, false // the operator has added or removed this master
	}
	hide := func(line string) string { return monitorSeed.ReplaceAllString(line, "$1...") }
	return "  " + sign + " " + hide(line), hide(line) == hide(changes[k])
}
