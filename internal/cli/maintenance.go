package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/quorum"
)

const (
	maxMaintenance       = 24 * time.Hour
	noMaintenanceSupport = "Redis Sentinel does not support maintenance mode"
)

func (w *world) maintenance() *cobra.Command {
	return parentCommand(&cobra.Command{
		Use:   "maintenance on|off|status",
		Short: "Suspend or resume automatic failover on all Sentinels",
		Long: "Maintenance mode suspends automatic failover of a master or cluster for a\n" +
			"limited time. Manual failovers still work.",
		Example: "  gosentinel maintenance on mymaster --for 15m\n  gosentinel maintenance off mymaster",
	}, w.maintenanceOn(), w.maintenanceOff(), w.maintenanceStatus())
}

func (w *world) maintenanceOn() *cobra.Command {
	var o maintenanceChange
	c := &cobra.Command{
		Use:   "on MASTER|CLUSTER|--all",
		Short: "Suspend automatic failover",
		Long: "Suspends automatic failover on every Sentinel until the time is up or you run\n" +
			"'maintenance off'. Repeating the command restarts the period. Redis Sentinel\n" +
			"ignores maintenance mode, so the command is refused if Redis Sentinels could\n" +
			"fail over without the other Sentinels.",
		Example: "  gosentinel maintenance on mymaster\n  gosentinel maintenance on --all --for 2h",
	}
	c.Flags().DurationVar(&o.period, "for", 30*time.Minute, "end maintenance after this `duration`, at most 24h")
	c.Flags().BoolVar(&o.force, "force", false, "continue even if Redis Sentinels could still fail over")
	c.Args = cobra.MatchAll(nameOrAll(c), func(*cobra.Command, []string) error {
		if o.period < time.Second || o.period > maxMaintenance {
			return fmt.Errorf("--for must be between 1s and 24h, not %s", admin.ShortDuration(o.period))
		}
		return nil
	})
	return w.command(c, o.run)
}

func (w *world) maintenanceOff() *cobra.Command {
	c := &cobra.Command{
		Use:     "off MASTER|CLUSTER|--all",
		Short:   "Resume automatic failover",
		Long:    "Ends maintenance mode on every Sentinel. If the master is down, a failover\nstarts immediately.",
		Example: "  gosentinel maintenance off mymaster\n  gosentinel maintenance off --all",
	}
	c.Args = nameOrAll(c)
	return w.command(c, (&maintenanceChange{}).run)
}

// nameOrAll adds --all to c, and accepts either that flag or a name before the other
// required arguments. The name * is refused because the Sentinels read it as "all".
func nameOrAll(c *cobra.Command, rest ...string) cobra.PositionalArgs {
	all := c.Flags().Bool("all", false, "apply to every master and cluster")
	return func(c *cobra.Command, args []string) error {
		switch {
		case *all && len(args) > len(rest):
			return errors.New("give either a name or --all, not both")
		case *all:
			return arguments(0, rest...)(c, args)
		case len(args) > 0 && args[0] == "*":
			return errors.New("use --all instead of *")
		}
		return arguments(0, append([]string{"MASTER (or --all)"}, rest...)...)(c, args)
	}
}

// maintenanceState is the maintenance mode of one master or cluster on one Sentinel.
type maintenanceState struct {
	Name        string `json:"name"`
	Sentinel    string `json:"sentinel"`
	Supported   bool   `json:"supported"`
	On          bool   `json:"maintenance"`
	RemainingMS int64  `json:"remaining_ms"`
	Effective   bool   `json:"effective"` // the Sentinels outside maintenance are too few to fail over
}

func (s *session) readMaintenance(ctx context.Context, m *admin.Member) ([]maintenanceState, error) {
	var states []maintenanceState
	var commands [][]string
	for _, name := range m.Owners() {
		states = append(states, maintenanceState{Name: name, Sentinel: m.Address, Supported: m.Kind() == survey.Ours})
		commands = append(commands, []string{"SENTINEL", "MAINTENANCE", name})
	}
	if m.Kind() != survey.Ours {
		return states, nil
	}
	for i, answer := range s.AskAll(ctx, m.Address, commands) {
		if answer.Err != nil {
			return nil, answer.Err
		}
		f := survey.FieldsOf(answer.Value)
		states[i].On, states[i].RemainingMS, states[i].Effective = f["maintenance"] == "yes", f.Number("remaining-ms"), f["effective"] == "yes"
	}
	return states, nil
}

// maintenanceChange is one call of maintenance on, or of maintenance off if period is 0.
//
// Rule: O-112.
type maintenanceChange struct {
	*session
	period  time.Duration
	force   bool
	names   []string  // none means all
	started time.Time // when the first command was sent
}

func (o *maintenanceChange) run(ctx context.Context, s *session, names []string) error {
	o.session, o.names = s, names
	g, err := s.groupClient().OpenGroup(ctx, admin.Query{Names: names})
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(g, func(m *admin.Member) bool { return len(m.Masters) > 0 }) {
		return admin.Refuse("%s has no master or shard to put in or out of maintenance", s.first)
	}
	// The Sentinels forward the change, so all are read before the first one is changed.
	wasOn := admin.Concurrently(g, func(m *admin.Member) bool {
		states, _ := s.readMaintenance(ctx, m)
		return slices.ContainsFunc(states, func(x maintenanceState) bool { return x.On })
	})
	results := make([]admin.Result, len(g))
	for i, m := range g {
		if results[i], err = o.apply(ctx, m, wasOn[i]); err != nil {
			return err
		}
	}
	return s.report(results, o.effect(ctx, g))
}

// apply brings one Sentinel to the requested state. An error ends the whole command.
func (o *maintenanceChange) apply(ctx context.Context, m *admin.Member, wasOn bool) (admin.Result, error) {
	r := admin.Result{Address: m.Address, Result: admin.NotApplied, Detail: m.Unusable(o.names...)}
	switch {
	case r.Detail != "":
		return r, nil
	case m.Kind() != survey.Ours && o.period == 0:
		r.Result, r.Detail = admin.Unchanged, noMaintenanceSupport
		return r, nil
	case m.Kind() != survey.Ours:
		r.Result, r.Detail = admin.Skipped, noMaintenanceSupport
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
	case o.period > 0 && wasOn:
		r.Result, r.Detail = admin.Changed, "maintenance was already on; it now ends in "+admin.ShortDuration(o.period)
	case o.period > 0:
		r.Result, r.Detail = admin.Changed, "maintenance is on for "+admin.ShortDuration(o.period)
	case wasOn:
		r.Result, r.Detail = admin.Changed, "maintenance is off"
	default:
		r.Result, r.Detail = admin.Unchanged, "maintenance was already off"
	}
	return r, nil
}

func (o *maintenanceChange) command() []string {
	words := []string{"SENTINEL", "MAINTENANCE", "*"}
	if len(o.names) > 0 {
		words[2] = o.names[0]
	}
	if o.period == 0 {
		return append(words, "OFF")
	}
	words = append(words, "ON", strconv.FormatInt(int64(o.period.Round(time.Second)/time.Second), 10))
	if o.force {
		words = append(words, "FORCE")
	}
	return words
}

// reached reports whether a peer has already forwarded the new state to m. An earlier
// maintenance period with another end does not count.
func (o *maintenanceChange) reached(ctx context.Context, m *admin.Member) bool {
	states, err := o.readMaintenance(ctx, m)
	return err == nil && !slices.ContainsFunc(states, func(x maintenanceState) bool {
		left := time.Duration(x.RemainingMS) * time.Millisecond
		return x.On != (o.period > 0) || x.On && (left > o.period+time.Second || left < o.period-time.Since(o.started)-time.Second)
	})
}

// effect says whether the Sentinels outside maintenance could still fail over.
func (o *maintenanceChange) effect(ctx context.Context, g admin.Group) string {
	if o.period == 0 || o.started.IsZero() {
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
		states, _ := o.readMaintenance(ctx, m)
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
	return "Automatic failover is suspended until " + o.form.clock(o.started.Add(o.period), "2006-01-02 15:04:05 MST") + "."
}

func (w *world) maintenanceStatus() *cobra.Command {
	return w.command(&cobra.Command{
		Use:   "status [MASTER|CLUSTER...]",
		Short: "Show maintenance mode on each Sentinel",
		Long: "Shows whether each Sentinel is in maintenance mode, and for how much longer.\n" +
			"Maintenance is effective if the Sentinels outside it are too few to fail over.",
		Example: "  gosentinel maintenance status\n  gosentinel maintenance status mymaster --json",
		Args:    cobra.ArbitraryArgs,
	}, showMaintenance)
}

func showMaintenance(ctx context.Context, s *session, names []string) error {
	g, err := s.groupClient().OpenGroup(ctx, admin.Query{Names: names})
	if err != nil {
		return err
	}
	document := struct {
		States []maintenanceState `json:"maintenance"`
		Unread []admin.Unread     `json:"not_queried,omitempty"`
	}{States: []maintenanceState{}}
	for _, m := range g {
		if why := m.Unusable(names...); why != "" {
			document.Unread = append(document.Unread, admin.Unread{Address: m.Address, Error: why})
		} else if states, err := s.readMaintenance(ctx, m); err != nil {
			document.Unread = append(document.Unread, admin.Unread{Address: m.Address, Error: survey.Reason(err)})
		} else {
			document.States = append(document.States, states...)
		}
	}
	slices.SortStableFunc(document.States, func(a, b maintenanceState) int { return strings.Compare(a.Name, b.Name) })
	t := &table{names: []string{"NAME", "SENTINEL", "MAINTENANCE", "REMAINING", "EFFECTIVE"}}
	for _, x := range document.States {
		left := admin.ShortDuration((time.Duration(x.RemainingMS) * time.Millisecond).Round(time.Second))
		switch {
		case !x.Supported:
			t.add(fine, x.Name, x.Sentinel, "unsupported", "-", "-")
		case !x.On:
			t.add(fine, x.Name, x.Sentinel, "off", "-", "-")
		case x.Effective:
			t.add(busy, x.Name, x.Sentinel, "on", left, "yes")
		default:
			t.add(warning, x.Name, x.Sentinel, "on", left, "no")
		}
	}
	if err := s.print(document, t, nil); err != nil {
		return err
	}
	return admin.IncompleteRead(document.Unread, len(g))
}
