package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"gosentinel/internal/survey"
	"gosentinel/sentinel"
)

// How status and explain show why clients cannot write.
//
// Rule: O-114, O-132.

// causeCodes are the reasons of an explanation that status prints in full.
var causeCodes = []string{"connection", "replica_link", "server"}

// addCauses keeps what a Sentinel's explanation says about connections and replication links.
func (m *standing) addCauses(e *sentinel.Explanation) {
	if e == nil {
		return
	}
	m.ConnectionErrors, m.supervised = e.ConnectionErrors, e.Supervised
	for _, r := range e.Reasons {
		if slices.Contains(causeCodes, r.Code) {
			m.causes = append(m.causes, r)
		}
	}
}

// causeNotes follow the tables, because a terminal truncates their last column. Each cause has its
// consequences and its fix below it. One that several masters share, such as a peer, appears once.
func causeNotes(masters []standing, proxies []proxyEndpoint) (notes []string) {
	seen := map[string]bool{}
	for i := range masters {
		for _, r := range masters[i].causes {
			if seen[r.Text] || masters[i].hasFindingFor(r) {
				continue
			}
			seen[r.Text] = true
			notes = append(notes, masters[i].Name+": "+r.Text)
			for _, sub := range r.Sub {
				notes = append(notes, "    "+sub.Text)
			}
		}
	}
	for i := range proxies {
		e := &proxies[i]
		if e.failsCommands() {
			notes = append(notes, e.Name+": "+e.failure())
		}
	}
	return notes
}

// failsCommands reports whether the endpoint needs the master and cannot reach it.
func (e *proxyEndpoint) failsCommands() bool {
	return e.MasterError != "" && e.Kind == "read-write"
}

func (e *proxyEndpoint) failure() string {
	return "the proxy on " + e.Address + " refuses commands: " + e.MasterError
}

// addFailingProxies completes a picture without members with the endpoints that are not healthy. It does
// not send SENTINEL PROXY, which would leave a denial in the ACL LOG each time a read-only user runs status.
func (s *session) addFailingProxies(ctx context.Context, p *picture) {
	connected, queried, _ := connectedProxies(ctx, s.Asker, p.reachable()) // status with names reports the error
	for _, c := range connected {
		if !slices.ContainsFunc(p.Masters, func(m standing) bool { return m.Name == c.Master }) {
			continue
		}
		for _, e := range c.endpoints(queried) {
			condition, _ := e.condition()
			if condition != fine {
				p.Proxies = append(p.Proxies, e)
			}
		}
	}
}

// reachable returns the Sentinels that have replied.
func (p *picture) reachable() []watcher {
	return slices.DeleteFunc(slices.Clone(p.Sentinels), func(w watcher) bool { return w.Error != "" })
}

// explainProxies prints a line for each proxy that one Sentinel knows to refuse commands.
func (s *session) explainProxies(ctx context.Context, out io.Writer, one *survey.Sentinel) error {
	p := &picture{Sentinels: []watcher{watcherOf(one)}}
	for i := range one.Masters {
		p.Masters = append(p.Masters, standing{Overview: sentinel.Overview{Name: one.Masters[i].Name}})
	}
	s.addFailingProxies(ctx, p)
	var lines strings.Builder
	for _, note := range causeNotes(nil, p.Proxies) {
		fmt.Fprintln(&lines, printable(note))
	}
	_, err := io.WriteString(out, lines.String())
	return err
}
