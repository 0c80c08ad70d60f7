package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/sentinel"
)

// configChange is one call of config set.
//
// Rule: O-111.
type configChange struct {
	*session
	global, dryRun, force bool
	yes                   bool
	names                 []string // the master or cluster; none with --global
	assignments           []assignment
}

func (w *world) configSet() *cobra.Command {
	var o configChange
	c := &cobra.Command{
		Use:   "set MASTER|--global OPTION VALUE...",
		Short: "Change settings on all Sentinels",
		Long: "Validates options of a master or cluster, sets them on every Sentinel, and\n" +
			"reports the result for each. If a Sentinel is unreachable, the others are still\n" +
			"changed; repeat the command when it is back.\n\n" +
			"Times and sizes can have units, as in 5s or 1mb. OPTION=VALUE also works, and\n" +
			"the gosentinel- prefix and the -milliseconds suffix are optional. Give - as a\n" +
			"password to read it from standard input.\n\n" +
			"A time without a unit is in milliseconds. An implausible time causes a warning\n" +
			"and, in a terminal, a prompt.",
		Example: `  # Change two options
  gosentinel config set mymaster down-after 5s failover-timeout 1m

  # Show what would change
  gosentinel config set mymaster max-lag=1mb --dry-run

  # Read a password from standard input
  gosentinel config set mymaster auth-pass -

  # Change a setting that belongs to no master
  gosentinel config set --global resolve-hostnames yes`,
		Args: func(c *cobra.Command, args []string) (err error) {
			if !o.global {
				if len(args) == 0 {
					return errors.New("missing argument MASTER (or --global)")
				}
				o.names, args = args[:1], args[1:]
			}
			o.assignments, err = parseAssignments(c, args, o.global)
			if err != nil && !o.global && isOptionName(o.names[0]) {
				// The error would show the option's value, which can be a password.
				return errors.New("missing argument MASTER (or --global) before the option")
			}
			return err
		},
	}
	f := c.Flags()
	f.BoolVar(&o.global, "global", false, "change settings that belong to no master")
	f.BoolVar(&o.dryRun, "dry-run", false, "validate and show the changes without applying them")
	f.BoolVar(&o.force, "force", false, "accept a quorum above the number of Sentinels, or a password that is rejected now")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not prompt before setting an implausible time")
	w.command(c, func(ctx context.Context, s *session, _ []string) error {
		o.session = s
		return o.run(ctx)
	})
	completeOptions(c, &o.global)
	return c
}

func (o *configChange) key(option string) settingKey {
	if o.global {
		return settingKey{"", option}
	}
	return settingKey{o.names[0], option}
}

func (o *configChange) run(ctx context.Context) error {
	g, err := o.groupClient().OpenGroup(ctx, admin.Query{Names: o.names})
	if err != nil {
		return err
	}
	results := make([]admin.Result, len(g))
	before := make([]*memberSettings, len(g))
	for i, m := range g {
		results[i] = admin.Result{Address: m.Address, Result: admin.NotApplied, Detail: m.Unusable(o.names...)}
		if results[i].Detail != "" {
			continue
		}
		if before[i], err = o.readSettings(ctx, m, !o.global, o.global); err != nil {
			before[i], results[i].Detail = nil, survey.Reason(err)
		} else if err := o.validate(before[i]); err != nil {
			return err
		}
	}
	err = o.confirmDurations(before)
	if err != nil {
		return err
	}
	note, err := o.tryPassword(ctx, g, before)
	if err != nil {
		return err
	}
	accepted, rejectedBy := false, ""
	for i, m := range before {
		if m == nil {
			continue
		}
		var rejected bool
		results[i], rejected = o.apply(ctx, m, rejectedBy)
		// If the first Sentinel rejects the change, going on could only make the group differ.
		if rejected && !accepted {
			rejectedBy = m.Address
		}
		accepted = accepted || results[i].Result == admin.Changed || results[i].Result == admin.Unchanged
	}
	if o.dryRun {
		return o.report(results, note, "Dry run: nothing was changed.")
	}
	if k, ok := o.syncReplicas(); ok && accepted {
		return o.report(results, note, o.client().AwaitSync(ctx, g, o.names[0], func(s *sentinel.SyncStatus) bool { return s.Replicas == k && s.State != sentinel.SyncActivating }))
	}
	return o.report(results, note)
}

// validate checks the assignments against one Sentinel's present state.
func (o *configChange) validate(m *memberSettings) error {
	kind, scope := "master", conf.OfMasters
	if !o.global {
		switch owner := m.Owner(o.names[0]); {
		case owner != o.names[0]:
			return admin.Refuse("%s is a shard, and all shards share their cluster's options: give the name %s", o.names[0], owner)
		case slices.Contains(m.Clusters, owner):
			kind, scope = "cluster", conf.OfClusters
		}
	}
	sentinels, replicas := 0, 0
	for _, x := range m.Masters {
		sentinels, replicas = max(sentinels, len(x.Sentinels)+1), int(x.Fields.Number("num-slaves"))
	}
	for _, a := range o.assignments {
		quorum, _ := strconv.Atoi(a.values[0])
		switch now, reported := m.values[o.key(a.name)]; {
		case a.option != nil && !a.option.IsOf(scope):
			return admin.Refuse("%s does not apply to a %s", a.name, kind)
		case a.global != nil && a.global.local && a.values[0] != "" && a.values[0] != "0" && !o.reach.only:
			return admin.Refuse("%s identifies one Sentinel, so it must not be set on all: add --only", a.name)
		case reported && !now.settable:
			return admin.Refuse("%s cannot be changed at run time on %s; edit the file that it comes from", a.name, m.Address)
		case a.name == conf.SyncReplicasOption && o.dryRun && quorum > replicas: // otherwise the Sentinel refuses it
			return admin.Refuse("sync-replicas %d would block all writes, because %s knows only %s", quorum, m.Address, plural.Count(replicas, "replica"))
		case a.name == "quorum" && sentinels > 0 && quorum > sentinels && !o.force:
			return admin.Refuse("quorum %d would prevent every failover, because %s knows only %s. Add --force to set it anyway",
				quorum, m.Address, plural.Count(sentinels, "Sentinel"))
		}
	}
	return nil
}

// confirmDurations warns about implausible durations. In a terminal, it also prompts if one of
// them would change a Sentinel.
//
// Rule: O-111, C-163.
func (o *configChange) confirmDurations(before []*memberSettings) error {
	wouldChange := false
	for _, a := range o.assignments {
		if a.warning == "" {
			continue
		}
		o.cmd.PrintErrln("Warning: " + a.warning)
		wouldChange = wouldChange || slices.ContainsFunc(before, func(m *memberSettings) bool { return m != nil && !o.satisfies(m, a) })
	}
	skipsPrompt := o.yes || o.force || o.dryRun || o.form.output == "json"
	if !wouldChange || skipsPrompt || !isInteractive(o.cmd) {
		return nil
	}
	confirmed := askYes(o.cmd, "Apply this change anyway?")
	if !confirmed {
		return admin.Refuse("canceled")
	}
	return nil
}

// assigned returns the new value of an option, if the command has one.
func (o *configChange) assigned(name string) (value string, ok bool) {
	i := slices.IndexFunc(o.assignments, func(a assignment) bool { return a.name == name })
	if i < 0 {
		return "", false
	}
	return o.assignments[i].text(), true
}

// tryPassword logs in with a new password where the Sentinels would use it. With a wrong
// one, they would all lose their connections to the servers or to each other at once.
func (o *configChange) tryPassword(ctx context.Context, g admin.Group, before []*memberSettings) (note string, err error) {
	passOption, userOption := "auth-pass", "auth-user"
	if o.global {
		passOption, userOption = "sentinel-pass", "sentinel-user"
	}
	password, _ := o.assigned(passOption)
	if password == "" || o.force {
		return "", nil
	}
	user, known := o.assigned(userOption)
	for _, m := range before {
		if m != nil && !known {
			var v settingValue
			v, known = m.values[o.key(userOption)]
			user = v.value
		}
	}
	var addresses []string
	for _, m := range g {
		if o.global && m.Err == nil {
			addresses = append(addresses, m.Address)
		}
		for _, x := range m.Masters {
			if !o.global && !slices.Contains(addresses, x.Fields.Address()) {
				addresses = append(addresses, x.Fields.Address())
			}
		}
	}
	if !known {
		return "The password was not tested, because no Sentinel reports " + userOption + ".", nil
	}
	asker := o.As(user, password)
	defer asker.Close()
	for i, err := range admin.Concurrently(addresses, func(at string) error { _, err := asker.Ask(ctx, at, "PING"); return err }) {
		switch {
		case survey.Code(err) == "WRONGPASS":
			return "", admin.Refuse("%s rejects the new %s for user %s. Add the password there first, or add --force", addresses[i], passOption, cmp.Or(user, "default"))
		case err != nil && survey.Code(err) == "":
			note = "The password was not tested on " + err.Error() + "."
		}
	}
	return note, nil
}

// satisfies reports whether m is known to have a's value already.
func (o *configChange) satisfies(m *memberSettings, a assignment) bool {
	now, reported := m.values[o.key(a.name)]
	if a.isList() {
		return slices.Contains(strings.Split(now.value, ", "), a.text())
	}
	return reported && now.value == comparableValue(a.text(), a.secret)
}

// apply changes one Sentinel. rejected means that it replied with an error and is as before.
func (o *configChange) apply(ctx context.Context, m *memberSettings, rejectedBy string) (r admin.Result, rejected bool) {
	var pending []assignment
	var unsupported []string
	for _, a := range o.assignments {
		switch {
		case m.Kind() != survey.Ours && strings.HasPrefix(a.name, ownOptionPrefix):
			unsupported = append(unsupported, a.name)
		// After a failed save, the value is only in memory; setting it again retries the save.
		case !o.satisfies(m, a) || m.Info["gosentinel_save_error"] != "":
			pending = append(pending, a)
		}
	}
	r = admin.Result{Address: m.Address, Result: admin.Unchanged, Detail: "already set"}
	switch {
	case len(pending) == 0:
	case o.dryRun:
		r.Result, r.Detail = admin.Planned, o.describe(pending, m, nil)
	case rejectedBy != "":
		r.Result, r.Detail = admin.Skipped, "not attempted, because "+rejectedBy+" rejected the change"
		return r, false
	default:
		if r, rejected = o.send(ctx, m, pending); r.Result == admin.NotApplied {
			return r, rejected
		}
	}
	if len(unsupported) > 0 {
		why := "Redis Sentinel does not support " + strings.Join(unsupported, ", ")
		if r.Partly = r.Result != admin.Unchanged; r.Partly {
			why = r.Detail + "; " + why
		}
		r.Result, r.Detail = admin.Skipped, why
	}
	return r, false
}

// send sets the options and reads them back, so that the result states what happened.
func (o *configChange) send(ctx context.Context, m *memberSettings, pending []assignment) (r admin.Result, rejected bool) {
	var refused error
	for _, command := range o.commands(m, pending) {
		if _, refused = o.Ask(ctx, m.Address, command...); refused != nil {
			break
		}
	}
	var after *memberSettings
	if fresh := o.client().QueryMember(ctx, m.Address, admin.Query{Names: o.names}); fresh.Err == nil {
		if read, err := o.readSettings(ctx, fresh, !o.global, o.global); err == nil {
			after = read
		}
	}
	changed := slices.DeleteFunc(slices.Clone(pending), func(a assignment) bool {
		was, reported := m.values[o.key(a.name)]
		if !reported || after == nil {
			return refused != nil
		}
		return after.values[o.key(a.name)].value == was.value
	})
	r = admin.Result{Address: m.Address, Result: admin.Changed, Detail: o.describe(changed, m, after)}
	switch {
	case refused != nil && len(changed) > 0:
		r.Result, r.Detail, r.Partly = admin.NotApplied, r.Detail+"; "+admin.SendFailure(refused), true
	case refused != nil:
		r.Result, r.Detail = admin.NotApplied, admin.SendFailure(refused)
		return r, survey.Code(refused) == "ERR" && m.limited == "" && m.Info["gosentinel_save_error"] == ""
	case len(changed) == 0:
		r.Result, r.Detail = admin.Unchanged, "already set"
	}
	return r, false
}

func (o *configChange) commands(m *memberSettings, pending []assignment) (all [][]string) {
	prefix := []string{"SENTINEL", "CONFIG", "SET"}
	if !o.global {
		prefix = []string{"SENTINEL", "SET", o.names[0]}
	}
	// SENTINEL SET keeps what precedes a rejected option. Only the Sentinel can check a
	// script's path, so scripts go first.
	var scripts, others []assignment
	for _, a := range pending {
		if a.option != nil && a.option.Script != "" {
			scripts = append(scripts, a)
		} else {
			others = append(others, a)
		}
	}
	for _, a := range append(scripts, others...) {
		// Before Redis 7.2, SENTINEL CONFIG SET takes one setting.
		if len(all) == 0 || o.global && m.Kind() != survey.Ours {
			all = append(all, slices.Clone(prefix))
		}
		all[len(all)-1] = append(append(all[len(all)-1], a.name), a.values...)
	}
	return all
}

// describe lists changes as "option: old -> new". Without after, new is the requested value.
func (o *configChange) describe(changes []assignment, before, after *memberSettings) string {
	var parts []string
	for _, a := range changes {
		was, reported := before.values[o.key(a.name)]
		from, to := a.display(was.value), a.display(a.text())
		if !reported {
			from = "(unknown)"
		} else if after != nil {
			to = a.display(after.values[o.key(a.name)].value)
		} else if a.isList() {
			parts = append(parts, a.name+" "+to)
			continue
		}
		parts = append(parts, a.name+": "+from+" -> "+to)
	}
	return strings.Join(slices.Compact(parts), "; ")
}
