package doctor

import (
	"fmt"
	"strings"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// journals calls visit for each live server that has reported a journal.
func (g *group) journals(visit func(address string, summary timeline.Summary)) {
	seen := map[string]bool{}
	for _, v := range g.views {
		for _, server := range append([]reply.Fields{v.Fields}, v.Replicas...) {
			summary, found := timeline.ParseSummary(server[timeline.SummaryField])
			if found && !server.Down() && !seen[server.Address()] {
				seen[server.Address()] = true
				visit(server.Address(), summary)
			}
		}
	}
}

// Rule: M-85.
func (l *look) journal() {
	for _, g := range l.groups {
		g.journals(func(address string, summary timeline.Summary) {
			const turnOff = ", or remove the supervisor's option journal"
			switch {
			case summary.Unsupported:
				l.find(Info, address, "the journal is not recording: "+summary.Problem, note("upgrade the server"+turnOff))
			case summary.Problem != "":
				l.find(Warning, address, "the journal is not recording: "+summary.Problem, note("correct that"+turnOff))
			case summary.LimitedBy == timeline.BySpace:
				l.find(Warning, address, "the journal has lost its oldest files early, because disk space was low", note("free disk space, or lower journal-size; this finding then ends when the journal has regained its reach"))
			}
		})
	}
}

// JournalReach says for each group how far back its journals reach. That is no finding.
func JournalReach(f *Facts) (lines []string) {
	for _, g := range newLook(f).groups {
		var hosts []string
		g.journals(func(address string, summary timeline.Summary) {
			if len(summary.Exact) == 0 {
				return
			}
			text := fmt.Sprintf("%s on %s", summary.Exact[0][0], address)
			if summary.LimitedBy != "" {
				text += " (limited by " + string(summary.LimitedBy) + ")"
			}
			hosts = append(hosts, text)
		})
		if len(hosts) > 0 {
			lines = append(lines, fmt.Sprintf("The journal of %s reaches back to %s. For details, run as root on one of these hosts: gosentinel journal %s", g.name, strings.Join(hosts, ", "), syntax.ShellWord(g.name)))
		}
	}
	return lines
}
