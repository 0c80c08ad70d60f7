package maintenance

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/quorum"
)

const unsupported = "Redis Sentinel does not support maintenance mode"

// State is the maintenance mode of one master or cluster on one Sentinel.
type State struct {
	Name        string `json:"name"`
	Sentinel    string `json:"sentinel"`
	Supported   bool   `json:"supported"`
	On          bool   `json:"maintenance"`
	RemainingMS int64  `json:"remaining_ms"`
	Effective   bool   `json:"effective"` // the Sentinels outside maintenance are too few to fail over

	restartErasesData bool
}

// Status is the maintenance mode of a group.
type Status struct {
	States []State        `json:"maintenance"`
	Unread []admin.Unread `json:"not_queried,omitempty"`
	Total  int            `json:"-"` // Sentinels in the group
	Notes  []string       `json:"notes,omitempty"`
}

// Read returns the states of the named masters and clusters, or of all, sorted by name.
func Read(ctx context.Context, client *admin.Client, names []string) (*Status, error) {
	g, err := client.OpenGroup(ctx, admin.Query{Names: names, Scope: admin.Possible})
	if err != nil {
		return nil, err
	}
	status := &Status{States: []State{}, Total: len(g)}
	for _, m := range g {
		if why := m.Unusable(); why != "" {
			status.Unread = append(status.Unread, admin.Unread{Address: m.Address, Error: why})
		} else if states, err := readStates(ctx, client, m); err != nil {
			status.Unread = append(status.Unread, admin.Unread{Address: m.Address, Error: survey.Reason(err)})
		} else {
			status.States = append(status.States, states...)
		}
	}
	if note := client.UncertainNote(g); note != "" {
		status.Notes = []string{note}
	}
	slices.SortStableFunc(status.States, func(a, b State) int { return strings.Compare(a.Name, b.Name) })
	return status, nil
}

func readStates(ctx context.Context, client *admin.Client, m *admin.Member) ([]State, error) {
	var states []State
	var commands [][]string
	for _, name := range m.Owners() {
		states = append(states, State{Name: name, Sentinel: m.Address, Supported: m.Kind() == survey.Ours})
		commands = append(commands, []string{"SENTINEL", "MAINTENANCE", name})
	}
	if m.Kind() != survey.Ours {
		return states, nil
	}
	for i, answer := range client.AskAll(ctx, m.Address, commands) {
		if answer.Err != nil {
			return nil, answer.Err
		}
		f := survey.FieldsOf(answer.Value)
		states[i].On, states[i].RemainingMS, states[i].Effective = f["maintenance"] == "yes", f.Number("remaining-ms"), f["effective"] == "yes"
		states[i].restartErasesData = f["restart-erases-data"] == "yes"
	}
	return states, nil
}

// Change describes one call of Set.
type Change struct {
	Names  []string      // one master or cluster; none means all
	Period time.Duration // 0 ends maintenance
	Force  bool          // continue even if Redis Sentinels could still fail over, or a restart would erase the data
	// FormatTime formats the end of the period for the report.
	FormatTime func(time.Time) string
}

type change struct {
	*admin.Client
	Change
	started time.Time // when the first command was sent
}

// Set starts or ends maintenance mode on every Sentinel of the group.
//
// Rule: O-112.
func Set(ctx context.Context, client *admin.Client, c Change) (*admin.Report, error) {
	o := &change{Client: client, Change: c}
	g, err := client.OpenGroup(ctx, admin.Query{Names: c.Names, Scope: admin.Possible})
	if err != nil {
		return nil, err
	}
	err = client.RequirePeers(g)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(g, func(m *admin.Member) bool { return len(m.Masters) > 0 }) {
		return nil, admin.Refuse("%s has no master or shard to put in or out of maintenance", client.First)
	}
	// The Sentinels forward the change, so all are read before the first one is changed.
	before := admin.Concurrently(g, func(m *admin.Member) []State {
		states, _ := readStates(ctx, client, m)
		return states
	})
	err = c.checkPersistence(slices.Concat(before...))
	if err != nil {
		return nil, err
	}
	results := make([]admin.Result, len(g))
	for i, m := range g {
		wasOn := slices.ContainsFunc(before[i], func(x State) bool { return x.On })
		if results[i], err = o.apply(ctx, m, wasOn); err != nil {
			return nil, err
		}
	}
	return admin.NewReport(results, o.effect(ctx, g), o.UncertainNote(g)), nil
}

// checkPersistence refuses to suspend the only protection of a master without persistence.
// A period that has already begun can be extended.
func (c Change) checkPersistence(states []State) error {
	if c.Period == 0 || c.Force {
		return nil
	}
	for _, x := range states {
		if x.restartErasesData && !x.On {
			return admin.Refuse("the master of %s has no persistence: if it restarted during maintenance, its replicas would copy its empty data set. "+
				"To restart it, run 'gosentinel failover' first, without maintenance. Add --force if it will keep running, or if the data may be lost", x.Name)
		}
	}
	return nil
}

// apply brings one Sentinel to the requested state. An error ends the whole command.
func (o *change) apply(ctx context.Context, m *admin.Member, wasOn bool) (admin.Result, error) {
	r := m.Excused(o.Names...)
	switch {
	case r.Detail != "":
		return r, nil
	case m.Kind() != survey.Ours && o.Period == 0:
		r.Result, r.Detail = admin.Unchanged, unsupported
		return r, nil
	case m.Kind() != survey.Ours:
		r.Result, r.Detail = admin.Skipped, unsupported
		return r, nil
	}
	// The first Sentinel always gets the command: it keeps resending the new state to
	// peers that are unreachable now.
	first := o.started.IsZero()
	if first || !o.reached(ctx, m) {
		at := time.Now()
		_, err := o.Ask(ctx, m.Address, o.command()...)
		if first && err != nil && strings.Contains(err.Error(), "would not be effective") {
			return r, admin.Refuse("%s", admin.WithForceFlag(survey.Reason(err)))
		}
		// An error that names unacknowledged peers means that this Sentinel did change.
		if err != nil && !strings.Contains(err.Error(), "not acknowledged by") {
			r.Detail = admin.SendFailure(err)
			return r, nil
		}
		if first {
			o.started = at
		}
	}
	switch {
	case o.Period > 0 && wasOn:
		r.Result, r.Detail = admin.Changed, "maintenance was already on; it now ends in "+admin.ShortDuration(o.Period)
	case o.Period > 0:
		r.Result, r.Detail = admin.Changed, "maintenance is on for "+admin.ShortDuration(o.Period)
	case wasOn:
		r.Result, r.Detail = admin.Changed, "maintenance is off"
	default:
		r.Result, r.Detail = admin.Unchanged, "maintenance was already off"
	}
	return r, nil
}

func (o *change) command() []string {
	words := []string{"SENTINEL", "MAINTENANCE", "*"}
	if len(o.Names) > 0 {
		words[2] = o.Names[0]
	}
	if o.Period == 0 {
		return append(words, "OFF")
	}
	words = append(words, "ON", strconv.FormatInt(int64(o.Period.Round(time.Second)/time.Second), 10))
	if o.Force {
		words = append(words, "FORCE")
	}
	return words
}

// reached reports whether a peer has already forwarded the new state to m. An earlier
// maintenance period with another end does not count.
func (o *change) reached(ctx context.Context, m *admin.Member) bool {
	states, err := readStates(ctx, o.Client, m)
	return err == nil && !slices.ContainsFunc(states, func(x State) bool {
		left := time.Duration(x.RemainingMS) * time.Millisecond
		return x.On != (o.Period > 0) || x.On && (left > o.Period+time.Second || left < o.Period-time.Since(o.started)-time.Second)
	})
}

// effect says whether the Sentinels outside maintenance could still fail over.
func (o *change) effect(ctx context.Context, g admin.Group) string {
	if o.Period == 0 || o.started.IsZero() {
		return ""
	}
	outside, needed := map[string]int{}, map[string]int{}
	for _, m := range g {
		if m.Err != nil {
			continue
		}
		for _, x := range m.Masters {
			name, voters := m.Owner(x.Name), len(x.Sentinels)+1
			outside[name], needed[name] = max(outside[name], voters), max(needed[name], quorum.Need(voters, int(x.Fields.Number("quorum"))))
		}
	}
	for _, m := range g {
		states, _ := readStates(ctx, o.Client, m)
		for _, x := range states {
			if x.On {
				outside[x.Name]--
			}
		}
	}
	var exposed []string
	for name := range outside {
		if outside[name] >= needed[name] {
			exposed = append(exposed, name)
		}
	}
	if slices.Sort(exposed); len(exposed) > 0 {
		return "Warning: the Sentinels outside maintenance can still fail over " + strings.Join(exposed, ", ") + "."
	}
	return "Automatic failover is suspended until " + o.FormatTime(o.started.Add(o.Period)) + "."
}
