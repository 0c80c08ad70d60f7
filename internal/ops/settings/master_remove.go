package settings

import (
	"context"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/syntax"
)

// Removal describes one call of RemoveMaster.
type Removal struct {
	Name          string
	DryRun, Force bool
}

type removal struct {
	*admin.Client
	Removal
}

// RemoveMaster checks that nothing depends on a master, and then makes every Sentinel stop monitoring it.
//
// Rule: O-116.
func RemoveMaster(ctx context.Context, client *admin.Client, r Removal) (*admin.Report, error) {
	o := &removal{client, r}
	g := o.FindGroup(ctx, admin.Query{Names: []string{o.Name}, Detail: true, Scope: admin.Possible})
	if g[0].Err != nil {
		return nil, admin.NoSentinel(g[0].Err)
	}
	err := o.RequirePeers(g)
	if err != nil {
		return nil, err
	}
	members, err := readAll(ctx, client, g)
	if err != nil {
		return nil, err
	}
	members = slices.DeleteFunc(members, func(m *memberSettings) bool { return !m.Monitors(o.Name) })
	for _, m := range members {
		err = o.check(ctx, m)
		if err != nil {
			return nil, err
		}
	}
	results := make([]admin.Result, len(g))
	for i, m := range g {
		results[i] = o.remove(ctx, m)
	}
	if len(members) == 0 { // not an error, so that the command can be repeated
		return admin.NewReport(results, "No Sentinel monitors a master named "+o.Name+", so there was nothing to remove."), nil
	}
	return admin.NewReport(results, o.note(members)), nil
}

func (o *removal) check(ctx context.Context, m *memberSettings) error {
	if cluster := m.Owner(o.Name); slices.Contains(m.Clusters, cluster) {
		return admin.Refuse("%s belongs to a Redis Cluster, which this command does not support; run SENTINEL REMOVE %s on each Sentinel", o.Name, syntax.RedisWord(cluster))
	}
	x := m.Master(o.Name)
	switch {
	case m.declaredIn(o.Name) == conf.SourceCommandLine:
		return admin.Refuse("the command line of %s declares %s, so a restart would undo the removal. Remove it there", m.Address, o.Name)
	case x.State() == "failing_over":
		return admin.Refuse("a failover of %s is in progress. Try again when it has ended", o.Name)
	case survey.SyncOf(x) != nil && !o.Force:
		return admin.Refuse("%s is in synchronous mode, which needs the Sentinels. Turn it off with '%s config set %s sync-replicas 0%s', or add --force",
			o.Name, o.Program, syntax.ShellWord(o.Name), o.Options)
	}
	return o.checkProxies(ctx, m)
}

// checkProxies refuses while a proxy relies on m to find the master.
func (o *removal) checkProxies(ctx context.Context, m *memberSettings) error {
	if m.Kind() == survey.Ours {
		embedded, err := o.Ask(ctx, m.Address, "SENTINEL", "PROXY")
		if err != nil && !o.Force {
			return admin.Refuse("cannot list the embedded proxies of %s. Add --force if none routes to %s", err, o.Name)
		}
		// --force does not apply, because the Sentinel's configuration would name a master that it no longer has.
		if slices.ContainsFunc(survey.ListOf(embedded), func(f survey.Fields) bool { return f["name"] == o.Name }) {
			return admin.Refuse("an embedded proxy of %s routes to %s. Remove its '#gosentinel proxy' lines and restart that Sentinel first", m.Address, o.Name)
		}
	}
	if o.Force {
		return nil
	}
	proxies, _, err := admin.ConnectedProxies(ctx, o.Asker, []string{m.Address})
	if err != nil {
		return admin.Refuse("cannot list the proxies that use %s. Add --force if none routes to %s", err, o.Name)
	}
	for _, p := range proxies {
		if p.Master == o.Name && len(p.Sentinels) > 0 {
			return admin.Refuse("a proxy on %s routes to %s, and needs the Sentinels to find the master. Stop it first, or add --force", p.Host, o.Name)
		}
	}
	return nil
}

func (o *removal) remove(ctx context.Context, m *admin.Member) admin.Result {
	r := m.Excused(o.Name)
	if r.Detail != "" {
		return r
	}
	r.Result, r.Detail = admin.Planned, "stop monitoring "+m.Master(o.Name).Fields.Address()
	if o.DryRun {
		return r
	}
	_, err := o.Ask(ctx, m.Address, "SENTINEL", "REMOVE", o.Name)
	switch {
	case err == nil:
		r.Result = admin.Changed
	case strings.Contains(err.Error(), "Failed to save"):
		r.Result, r.Detail, r.Partly = admin.NotApplied, "removed only until its restart, because it cannot save its file; fix that, and run SENTINEL FLUSHCONFIG there", true
	default:
		r.Result, r.Detail, r.Partly = admin.NotApplied, admin.SendFailure(err), survey.Code(err) == ""
	}
	return r
}

func (o *removal) note(members []*memberSettings) string {
	if o.DryRun {
		return dryRunNote
	}
	for _, m := range members {
		if m.stateFile != "" && m.declaredIn(o.Name) == conf.SourceFile {
			return "The state files record the removal. Also delete the lines of " + o.Name + " from sentinel.conf, or a Sentinel with a new state file will monitor it again."
		}
	}
	return ""
}
