package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/survey"
)

// groupReplyTimeout covers a disk write and the 1.5 s for which a Sentinel waits for its
// peers' acknowledgements.
const groupReplyTimeout = 5 * time.Second

// groupMember is one Sentinel of the group that a command addresses. Its Masters are
// only those that the command is about.
type groupMember struct {
	survey.Sentinel
	clusters []string // the Redis Clusters that it monitors
}

// group is every Sentinel that monitors some masters, or that a peer lists for them.
//
// Rule: O-110.
type group []*groupMember

// groupQuery selects the masters of a group and what is read about them.
type groupQuery struct {
	names  []string // masters, shards or clusters; none means all
	detail bool     // also read replicas and explanations
}

// openGroup is findGroup for a command's first query. It fails if a name is unknown.
func (s *session) openGroup(ctx context.Context, q groupQuery) (group, error) {
	impatient := s.Asker
	s.Asker = impatient.Patient(groupReplyTimeout)
	impatient.Close()
	g := s.findGroup(ctx, q)
	if g[0].Err != nil {
		return nil, nobody(g[0].Err)
	}
	for _, name := range q.names {
		if !slices.ContainsFunc(g, func(m *groupMember) bool { return m.monitors(name) }) {
			return nil, s.unknownMaster(name)
		}
	}
	return g, nil
}

// findGroup queries the first Sentinel and then peers of peers, because a Sentinel that
// was added or reset recently may be known to only some of the others.
func (s *session) findGroup(ctx context.Context, q groupQuery) group {
	var g group
	seen := map[string]bool{s.first: true}
	for next := []string{s.first}; len(next) > 0; {
		found := concurrently(next, func(address string) *groupMember { return s.queryMember(ctx, address, q) })
		next = nil
		for _, m := range found {
			if m.RunID != "" && slices.ContainsFunc(g, func(other *groupMember) bool { return other.RunID == m.RunID }) {
				continue // the same Sentinel at a second address
			}
			g = append(g, m)
			for _, peer := range m.peers() {
				// Port 0 marks an entry whose address another Sentinel has taken over.
				at, isFirst := peer.Address(), peer["runid"] != "" && peer["runid"] == g[0].RunID
				if !seen[at] && !isFirst && peer["port"] != "0" && !s.reach.only {
					seen[at] = true
					next = append(next, at)
				}
			}
		}
	}
	slices.SortFunc(g[1:], func(a, b *groupMember) int { return strings.Compare(a.Address, b.Address) })
	return g
}

func (s *session) queryMember(ctx context.Context, address string, q groupQuery) *groupMember {
	m := &groupMember{Sentinel: s.Sentinel(ctx, address, survey.Query{})}
	if m.Err != nil {
		return m
	}
	if m.Kind() == survey.Ours {
		reply, _ := s.Ask(ctx, address, "SENTINEL", "CLUSTERS") // a user without this permission sees only shards
		m.clusters = textsOf(reply)
	}
	if len(q.names) > 0 {
		m.Masters = slices.DeleteFunc(m.Masters, func(x survey.Master) bool {
			return !slices.Contains(q.names, x.Name) && !slices.Contains(q.names, m.owner(x.Name))
		})
	}
	if len(m.Masters) == 0 {
		return m
	}
	var names []string
	var commands [][]string
	for _, x := range m.Masters {
		names, commands = append(names, x.Name), append(commands, []string{"SENTINEL", "SENTINELS", x.Name})
	}
	if q.detail {
		m.Sentinel = s.Sentinel(ctx, address, survey.Query{Masters: names, Deep: true, Explain: true})
		return m
	}
	for i, answer := range s.AskAll(ctx, address, commands) {
		m.Masters[i].Sentinels = survey.ListOf(answer.Value)
		if answer.Err != nil && !s.reach.only {
			m.Err = answer.Err // without its peers, the group would look complete when it is not
		}
	}
	return m
}

// owner returns the name under which a master is configured: for a shard, its cluster's.
func (m *groupMember) owner(master string) string {
	if cluster, _, isShard := strings.Cut(master, "/"); isShard && slices.Contains(m.clusters, cluster) {
		return cluster
	}
	return master
}

func (m *groupMember) monitors(name string) bool {
	return m.Master(name) != nil || slices.Contains(m.clusters, name)
}

// owners lists the masters and clusters that the member's Masters belong to.
func (m *groupMember) owners() []string {
	var names []string
	for _, x := range m.Masters {
		names = append(names, m.owner(x.Name))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (m *groupMember) peers() (all []survey.Fields) {
	for _, x := range m.Masters {
		all = append(all, x.Sentinels...)
	}
	return all
}

// unusable explains why a command about names cannot be sent to m, or returns "".
func (m *groupMember) unusable(names ...string) string {
	switch {
	case m.Err != nil && survey.Code(m.Err) == "":
		return "unreachable: " + survey.Reason(m.Err)
	case m.Err != nil:
		return survey.Reason(m.Err)
	case len(names) > 0 && !slices.ContainsFunc(names, m.monitors):
		return "does not monitor " + strings.Join(names, " or ")
	}
	return ""
}

// concurrently maps f over items, so that unresponsive Sentinels time out together.
func concurrently[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { results[i] = f(item) })
	}
	wg.Wait()
	return results
}

// textsOf returns the strings of an array reply.
func textsOf(reply any) (texts []string) {
	list, _ := reply.([]any)
	for _, item := range list {
		if text, ok := item.(string); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// sendFailure describes the error of a command that changes something.
func sendFailure(err error) string {
	if survey.Code(err) == "" {
		return "no reply, so the outcome is unknown: " + survey.Reason(err)
	}
	return withForceFlag(survey.Reason(err))
}

// withForceFlag turns a Sentinel's advice about FORCE into advice for this command line.
func withForceFlag(reply string) string {
	return strings.Replace(strings.TrimPrefix(reply, "ERR "), "Add FORCE", "Add --force", 1)
}

// refuse ends a command before it has changed anything.
func refuse(format string, args ...any) error {
	return &failure{statusNotSo, fmt.Errorf(format+". Nothing was changed", args...)}
}

// What a command did on one Sentinel.
const (
	resultChanged   = "changed"
	resultUnchanged = "unchanged" // it was already in the requested state
	resultPlanned   = "planned"   // a dry run would change it
	resultSkipped   = "skipped"   // it does not support the change
	resultFailed    = "failed"
)

var resultMarks = map[string]mark{resultChanged: fine, resultUnchanged: fine, resultPlanned: busy, resultSkipped: warning, resultFailed: trouble}

type sentinelResult struct {
	Address string `json:"address"`
	Result  string `json:"result"`
	Detail  string `json:"detail,omitempty"`
	partly  bool   // it failed or was skipped, but part of the change was applied
}

// changeReport is the output of a command that changes the group.
//
// Rule: O-110.
type changeReport struct {
	Result    string           `json:"result"` // ok, partial or failed
	Sentinels []sentinelResult `json:"sentinels"`
	Notes     []string         `json:"notes,omitempty"`
}

// report prints one row per Sentinel and returns the exit status.
func (s *session) report(results []sentinelResult, notes ...string) error {
	r := changeReport{Result: "ok", Sentinels: results, Notes: slices.DeleteFunc(notes, func(n string) bool { return n == "" })}
	t := &table{names: []string{"SENTINEL", "RESULT", "DETAILS"}}
	var missed []string
	applied := false
	for _, x := range results {
		m := resultMarks[x.Result]
		t.add(m, x.Address, x.Result, x.Detail)
		if m == warning || m == trouble {
			missed = append(missed, x.Address)
		}
		applied = applied || x.partly || m == fine || m == busy
	}
	var outcome error
	switch {
	case len(missed) > 0 && applied:
		r.Result = "partial"
		outcome = &failure{statusPartial, fmt.Errorf("incomplete on %d of %s: %s. It is safe to repeat the command",
			len(missed), plural.Count(len(results), "Sentinel"), strings.Join(missed, ", "))}
	case len(missed) > 0:
		r.Result = "failed"
		outcome = &failure{statusNotSo, fmt.Errorf("failed on every Sentinel: %s", strings.Join(missed, ", "))}
	}
	if err := s.print(r, t, r.Notes); err != nil {
		return err
	}
	return outcome
}

// print writes document as JSON, or a table followed by notes. The table is never
// truncated, because its last column has the reason for a failure.
func (s *session) print(document any, t *table, notes []string) error {
	out := s.cmd.OutOrStdout()
	if s.form.output == "json" {
		return writeJSON(out, document)
	}
	if len(t.lines) > 0 {
		p := s.painter()
		p.width = 0
		if err := p.write(out, t); err != nil {
			return err
		}
	}
	for _, note := range notes {
		if _, err := fmt.Fprintln(out, printable(note)); err != nil {
			return err
		}
	}
	return nil
}

// unread is a Sentinel that a read-only command could not query.
type unread struct {
	Address string `json:"address"`
	Error   string `json:"error"`
}

// incompleteRead returns the exit status of a read-only command that missed Sentinels.
func incompleteRead(missed []unread, total int) error {
	if len(missed) == 0 {
		return nil
	}
	reasons := make([]string, len(missed))
	for i, m := range missed {
		reasons[i] = m.Address + " (" + m.Error + ")"
	}
	status := statusPartial
	if len(missed) == total {
		status = statusNobody
	}
	return &failure{status, fmt.Errorf("could not query %d of %s: %s", len(missed), plural.Count(total, "Sentinel"), strings.Join(reasons, ", "))}
}
