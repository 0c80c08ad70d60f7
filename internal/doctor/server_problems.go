package doctor

import "slices"

// ServerProblem is what a Sentinel reports about a server that responds.
type ServerProblem struct {
	Address, Code string
	Text          string // completes a sentence that starts with the address
}

// relayProblems reports each server for which any Sentinel has a problem with that code.
func (l *look) relayProblems(code string, severity Severity, fix string) {
	for _, g := range l.groups {
		var reported []string
		for _, v := range g.views {
			for _, p := range v.ServerProblems {
				if p.Code != code || slices.Contains(reported, p.Address) {
					continue
				}
				reported = append(reported, p.Address)
				l.find(severity, p.Address, "this server of "+g.name+" "+p.Text, note(fix), quote(v.at.Address, "SENTINEL EXPLAIN "+g.name, p.Address+" "+code))
			}
		}
	}
}

func (l *look) syncLoop() {
	l.relayProblems("sync-loop", Error, "remove that cause; the replica then rejoins automatically")
}
