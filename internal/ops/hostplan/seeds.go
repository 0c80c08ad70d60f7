package hostplan

import (
	"slices"
	"strings"
)

// WithoutSeeds returns the result of Describe without the addresses through which a new Sentinel finds its
// group. They say nothing about the present master, and begin with a removed host until that host has left.
//
// Rule: M-121.
func WithoutSeeds(changes []string) (shown []string) {
	const summary = "  update the list of hosts"
	for _, line := range changes {
		sign, directive, _ := strings.Cut(strings.TrimSpace(line), " ")
		opposite := map[string]string{"+": "-", "-": "+"}[sign]
		if opposite == "" {
			shown = append(shown, line)
			continue
		}
		// A monitor line that is only added or only removed is the operator's, and keeps its address.
		isSeed := seedLine.MatchString(directive) || slices.ContainsFunc(changes, func(other string) bool {
			counterpart, isOpposite := strings.CutPrefix(other, "  "+opposite+" ")
			return isOpposite && counterpart != directive && withoutAddress(counterpart) == withoutAddress(directive)
		})
		switch {
		case !isSeed:
			shown = append(shown, line)
		case len(shown) == 0 || shown[len(shown)-1] != summary:
			shown = append(shown, summary)
		}
	}
	return shown
}

func withoutAddress(directive string) string {
	return monitorAddress.ReplaceAllString(directive, "$1$2")
}
