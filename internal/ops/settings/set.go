package settings

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/sentinel/status"
)

// Change describes one call of Set.
type Change struct {
	Names                 []string // the master or cluster; none if Global
	Assignments           []Assignment
	Global, DryRun, Force bool

	Warn    func(text string) // is called before anything is changed
	Confirm func() bool       // reports whether to set an implausible duration
}

// Set validates a change against every Sentinel of the group, and then applies it.
//
// Rule: O-111.
func Set(ctx context.Context, client *admin.Client, c Change) (*admin.Report, error) {
	return (&change{client, c}).run(ctx)
}

type change struct {
	*admin.Client
	Change
}

func (o *change) key(option string) settingKey {
	if o.Global {
		return settingKey{"", option}
	}
	return settingKey{o.Names[0], option}
}

func (o *change) run(ctx context.Context) (*admin.Report, error) {
	g, err := o.OpenGroup(ctx, admin.Query{Names: o.Names, Scope: admin.Possible})
	if err != nil {
		return nil, err
	}
	err = o.RequirePeers(g)
	if err != nil {
		return nil, err
	}
	results := make([]admin.Result, len(g))
	before := make([]*memberSettings, len(g))
	for i, m := range g {
		results[i] = m.Excused(o.Names...)
		if results[i].Detail != "" {
			continue
		}
		if before[i], err = readSettings(ctx, o.Client, m, selection{masters: !o.Global, global: o.Global, stateFile: true}); err != nil {
			before[i], results[i].Detail = nil, survey.Reason(err)
		} else if err := o.validate(before[i]); err != nil {
			return nil, err
		}
	}
	err = o.endFastFailover(before)
	if err != nil {
		return nil, err
	}
	err = o.checkManaged(before)
	if err != nil {
		return nil, err
	}
	err = o.confirmDurations(before)
	if err != nil {
		return nil, err
	}
	note, err := o.tryPassword(ctx, g, before)
	if err != nil {
		return nil, err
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
	if o.DryRun {
		return admin.NewReport(results, note, o.UncertainNote(g), dryRunNote), nil
	}
	if k, ok := o.syncReplicas(); ok && accepted {
		return admin.NewReport(results, note, o.UncertainNote(g), o.AwaitSync(ctx, g, o.Names[0], func(s *status.SyncStatus) bool { return s.Replicas == k && s.State != status.SyncActivating })), nil
	}
	return admin.NewReport(results, note, o.UncertainNote(g)), nil
}

// syncReplicas returns the new value of sync-replicas, if the command sets it.
func (o *change) syncReplicas() (k int, ok bool) {
	value, _ := o.assigned(conf.SyncReplicasOption)
	k, err := strconv.Atoi(value)
	return k, err == nil && !o.Global
}

// endFastFailover turns unreachable-after off together with synchronous mode, without which a failover after
// so short an outage loses writes. A value in the same command wins.
func (o *change) endFastFailover(before []*memberSettings) error {
	const option = "gosentinel-unreachable-after"
	replicas, setsMode := o.syncReplicas()
	_, isAssigned := o.assigned(option)
	if !setsMode || replicas > 0 || isAssigned {
		return nil
	}
	hasBoth := slices.ContainsFunc(before, func(m *memberSettings) bool {
		return m != nil && o.isOn(m, conf.SyncReplicasOption) && o.isOn(m, option)
	})
	if !hasBoth {
		return nil
	}
	off, err := ParseAssignments([]string{option, "0"}, false, nil)
	o.Assignments = slices.Concat(off, o.Assignments)
	return err
}

func (o *change) isOn(m *memberSettings, option string) bool {
	value := m.values[o.key(option)].value
	return value != "" && value != "0"
}

// validate checks the assignments against one Sentinel's present state.
func (o *change) validate(m *memberSettings) error {
	kind, scope := "master", conf.OfMasters
	if !o.Global {
		switch owner := m.Owner(o.Names[0]); {
		case owner != o.Names[0]:
			return admin.Refuse("%s is a shard, and all shards share their cluster's options: give the name %s", o.Names[0], owner)
		case slices.Contains(m.Clusters, owner):
			kind, scope = "cluster", conf.OfClusters
		}
	}
	sentinels, replicas := 0, 0
	for _, x := range m.Masters {
		sentinels, replicas = max(sentinels, len(x.Sentinels)+1), int(x.Fields.Number("num-slaves"))
	}
	for _, a := range o.Assignments {
		quorum, _ := strconv.Atoi(a.values[0])
		switch now, reported := m.values[o.key(a.name)]; {
		case a.option != nil && !a.option.IsOf(scope):
			return admin.Refuse("%s does not apply to a %s", a.name, kind)
		case a.global != nil && a.global.local && a.values[0] != "" && a.values[0] != "0" && !o.Only:
			return admin.Refuse("%s identifies one Sentinel, so it must not be set on all: add --only", a.name)
		case reported && !now.settable:
			return admin.Refuse("%s cannot be changed at run time on %s; edit the file that it comes from", a.name, m.Address)
		case a.name == conf.SyncReplicasOption && o.DryRun && quorum > replicas: // otherwise the Sentinel refuses it
			return admin.Refuse("sync-replicas %d would block all writes, because %s knows only %s", quorum, m.Address, plural.Count(replicas, "replica"))
		case a.name == "quorum" && sentinels > 0 && quorum > sentinels && !o.Force:
			return admin.Refuse("quorum %d would prevent every failover, because %s knows only %s. Add --force to set it anyway",
				quorum, m.Address, plural.Count(sentinels, "Sentinel"))
		}
	}
	return o.checkWait(m, scope == conf.OfClusters)
}

// checkManaged refuses to change a Sentinel that belongs to a group from init or the chart.
//
// Rule: O-111.
func (o *change) checkManaged(before []*memberSettings) error {
	for _, m := range before {
		if m == nil {
			continue
		}
		objection := m.managedObjection(o.Program)
		wouldChange := slices.ContainsFunc(o.Assignments, func(a Assignment) bool {
			return a.name != conf.AdoptSourceOption && !o.satisfies(m, a) // that option is needed only once
		})
		if objection == "" || !wouldChange {
			continue
		}
		if !o.Force {
			return admin.Refuse("%s. For a temporary change, add --force", objection)
		}
		o.Warn(objection + ". Until that setting changes there, the value from 'config set' overrides it.")
		return nil
	}
	return nil
}

// managedObjection says why a change of m at run time would not last and where to make it, or returns "".
func (m *memberSettings) managedObjection(program string) string {
	if name := m.appliedGroup(); name != "" {
		return fmt.Sprintf("'%[1]s apply' manages the group %[2]s, so a new or rebuilt host would not have the change. "+
			"Edit sentinel.conf in the group's directory and run '%[1]s apply DIRECTORY'", program, name)
	}
	if m.runsOnKubernetes() {
		return m.Address + " runs on Kubernetes, so a pod with a new volume would not have the change. Change the Helm chart's values, or the manifest"
	}
	return ""
}

// appliedGroup returns the name of the group from init that m belongs to, or "". A Sentinel shows that
// by where it keeps its state, which works from any machine and with any profile.
func (m *memberSettings) appliedGroup() string {
	name := path.Base(path.Dir(m.stateFile))
	if m.stateFile == path.Join(bootstrap.StateRoot, name, "state.conf") && m.Monitors(name) {
		return name
	}
	return ""
}

func (m *memberSettings) runsOnKubernetes() bool {
	return m.stateFile == podStateFile && slices.ContainsFunc(m.Masters, runsInPod)
}

// podStateFile is where the chart and the plain manifest keep a Sentinel's state.
const podStateFile = "/data/state.conf"

func runsInPod(m survey.Master) bool {
	_, _, isPod := membership.ParsePodName(m.Fields["ip"])
	return isPod
}

// confirmDurations passes the warnings about implausible durations to Warn. It also calls Confirm if
// one of those durations would change a Sentinel.
//
// Rule: O-111, C-163.
func (o *change) confirmDurations(before []*memberSettings) error {
	wouldChange := false
	for _, a := range o.Assignments {
		if a.warning == "" {
			continue
		}
		o.Warn(a.warning)
		wouldChange = wouldChange || slices.ContainsFunc(before, func(m *memberSettings) bool { return m != nil && !o.satisfies(m, a) })
	}
	if !wouldChange || o.Force || o.DryRun || o.Confirm() {
		return nil
	}
	return admin.Refuse("canceled")
}

// assigned returns the new value of an option, if the command has one.
func (o *change) assigned(name string) (value string, ok bool) {
	i := slices.IndexFunc(o.Assignments, func(a Assignment) bool { return a.name == name })
	if i < 0 {
		return "", false
	}
	return o.Assignments[i].text(), true
}

// tryPassword logs in with a new password where the Sentinels would use it. With a wrong
// one, they would all lose their connections to the servers or to each other at once.
func (o *change) tryPassword(ctx context.Context, g admin.Group, before []*memberSettings) (note string, err error) {
	passOption, userOption := "auth-pass", "auth-user"
	if o.Global {
		passOption, userOption = "sentinel-pass", "sentinel-user"
	}
	password, _ := o.assigned(passOption)
	if password == "" || o.Force {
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
		if o.Global && m.Err == nil {
			addresses = append(addresses, m.Address)
		}
		for _, x := range m.Masters {
			if !o.Global && !slices.Contains(addresses, x.Fields.Address()) {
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
func (o *change) satisfies(m *memberSettings, a Assignment) bool {
	now, reported := m.values[o.key(a.name)]
	if a.isList() {
		return slices.Contains(strings.Split(now.value, ", "), a.text())
	}
	return reported && now.value == comparableValue(a.text(), a.secret)
}

// apply changes one Sentinel. rejected means that it replied with an error and is as before.
func (o *change) apply(ctx context.Context, m *memberSettings, rejectedBy string) (r admin.Result, rejected bool) {
	var pending []Assignment
	var unsupported []string
	for _, a := range o.Assignments {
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
	case o.DryRun:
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
func (o *change) send(ctx context.Context, m *memberSettings, pending []Assignment) (r admin.Result, rejected bool) {
	var refused error
	for _, command := range o.commands(m, pending) {
		if _, refused = o.Ask(ctx, m.Address, command...); refused != nil {
			break
		}
	}
	var after *memberSettings
	if fresh := o.QueryMember(ctx, m.Address, admin.Query{Names: o.Names}); fresh.Err == nil {
		if read, err := readSettings(ctx, o.Client, fresh, selection{masters: !o.Global, global: o.Global}); err == nil {
			after = read
		}
	}
	changed := slices.DeleteFunc(slices.Clone(pending), func(a Assignment) bool {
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

func (o *change) commands(m *memberSettings, pending []Assignment) (all [][]string) {
	prefix := []string{"SENTINEL", "CONFIG", "SET"}
	if !o.Global {
		prefix = []string{"SENTINEL", "SET", o.Names[0]}
	}
	// SENTINEL SET keeps what precedes a rejected option. Only the Sentinel can check a
	// script's path, so scripts go first.
	var scripts, others []Assignment
	for _, a := range pending {
		if a.option != nil && a.option.Script != "" {
			scripts = append(scripts, a)
		} else {
			others = append(others, a)
		}
	}
	for _, a := range append(scripts, others...) {
		// Before Redis 7.2, SENTINEL CONFIG SET takes one setting.
		if len(all) == 0 || o.Global && m.Kind() != survey.Ours {
			all = append(all, slices.Clone(prefix))
		}
		all[len(all)-1] = append(append(all[len(all)-1], a.name), a.values...)
	}
	return all
}

// describe lists changes as "option: old -> new". Without after, new is the requested value.
func (o *change) describe(changes []Assignment, before, after *memberSettings) string {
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
