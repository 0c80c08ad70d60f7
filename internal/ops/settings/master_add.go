package settings

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/quorum"
)

// meetPoll is how often AddMaster checks whether the Sentinels have met.
const meetPoll = 200 * time.Millisecond

// Addition describes one call of AddMaster. Names has the master's name.
type Addition struct {
	Change
	Address admin.Endpoint
	Timeout time.Duration // of the wait until the Sentinels have met through the master
}

type addition struct {
	change
	name    string
	address admin.Endpoint
	timeout time.Duration
	// deferred is sync-replicas, which a Sentinel accepts only once it knows the replicas.
	deferred []Assignment
	replicas int // the value of deferred
}

// AddMaster checks a master and every Sentinel, and then makes all of them monitor it.
//
// Rule: O-115.
func AddMaster(ctx context.Context, client *admin.Client, a Addition) (*admin.Report, error) {
	o := &addition{change: change{client, a.Change}, name: a.Names[0], address: a.Address, timeout: a.Timeout}
	o.Assignments = slices.Clone(o.Assignments)
	g := o.FindGroup(ctx, admin.Query{Names: o.Names, Scope: admin.Everyone})
	if g[0].Err != nil {
		return nil, admin.NoSentinel(g[0].Err)
	}
	members, err := readAll(ctx, client, g)
	if err != nil {
		return nil, err
	}
	err = o.check(ctx, members)
	if err != nil {
		return nil, err
	}
	results := o.addToAll(ctx, members)
	if o.DryRun {
		return admin.NewReport(results, dryRunNote), nil
	}
	if report := admin.NewReport(results); report.Err != nil {
		return report, nil
	}
	o.awaitMeeting(ctx, g, results)
	if report := admin.NewReport(results); report.Err != nil || len(o.deferred) == 0 {
		return report, nil
	}
	return o.setDeferred(ctx, results), nil
}

// check refuses whatever can be known to fail, and completes the assignments.
func (o *addition) check(ctx context.Context, members []*memberSettings) error {
	var known []string
	for _, m := range members {
		for _, x := range m.Masters {
			known = append(known, x.Fields.Address())
		}
	}
	o.address.Resolve(ctx, known)
	for _, m := range members {
		err := cmp.Or(o.checkName(m), o.checkOptions(m))
		if err != nil {
			return err
		}
	}
	err := o.chooseQuorum(members)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(o.Assignments, func(a Assignment) bool { return a.name == conf.SyncReplicasOption }); i >= 0 {
		o.replicas, _ = o.syncReplicas()
		o.deferred = []Assignment{o.Assignments[i]}
		o.Assignments = slices.Delete(o.Assignments, i, i+1)
	}
	err = o.checkServer(ctx)
	if err != nil {
		return err
	}
	return o.confirmDurations(members)
}

// checkName requires that the name and the address are both free on m, or belong to each other.
func (o *addition) checkName(m *memberSettings) error {
	if slices.Contains(m.Clusters, m.Owner(o.name)) {
		return admin.Refuse("%s already monitors a Redis Cluster named %s. Choose another name", m.Address, m.Owner(o.name))
	}
	for _, x := range m.Masters {
		switch isSameServer := o.address.Matches(x.Fields.Address()); {
		case x.Name == o.name && !isSameServer:
			return admin.Refuse("%s already monitors %s at %s. Choose another name or, if that master has failed over, give its current address",
				m.Address, o.name, x.Fields.Address())
		case x.Name != o.name && isSameServer && !o.Force:
			return admin.Refuse("%s already monitors %s as %s, and two names for one master fail over independently. Add --force to add the name anyway",
				m.Address, o.address.Typed, x.Name)
		}
	}
	host, _, _ := net.SplitHostPort(o.address.Typed)
	if _, isIP := conf.CanonicalIP(host); !isIP && m.values[settingKey{"", "resolve-hostnames"}].value == "no" {
		return admin.Refuse("%s does not resolve host names. Give an IP address, or first run '%s config set --global resolve-hostnames yes%s'", m.Address, o.Program, o.Options)
	}
	return nil
}

func (o *addition) checkOptions(m *memberSettings) error {
	for _, a := range o.Assignments {
		switch now, reported := m.values[o.key(a.name)]; {
		case !a.option.IsOf(conf.OfMasters):
			return admin.Refuse("%s does not apply to a master", a.name)
		case m.Kind() != survey.Ours && strings.HasPrefix(a.name, ownOptionPrefix):
			return admin.Refuse("%s runs %s, which does not support %s. Add the master without that option", m.Address, m.Product(), a.name)
		case reported && !now.settable && !o.satisfies(m, a):
			return admin.Refuse("%s cannot be changed at run time on %s; edit the file that it comes from", a.name, m.Address)
		}
	}
	return nil
}

// chooseQuorum checks the quorum. The default is the one that the master already has, or else a majority.
func (o *addition) chooseQuorum(members []*memberSettings) error {
	if len(members) == 1 && !o.Only {
		return admin.Refuse("found only the Sentinel %s; Sentinels discover each other only through a master. %s", members[0].Address, admin.ListSentinels)
	}
	typed, isGiven := o.assigned("quorum")
	monitoring := slices.IndexFunc(members, func(m *memberSettings) bool { return m.Monitors(o.name) })
	switch {
	case isGiven:
		if n, _ := strconv.Atoi(typed); n > len(members) && !o.Only && !o.Force {
			return admin.Refuse("quorum %d would prevent every failover, because there are only %d Sentinels. Add --force to set it anyway", n, len(members))
		}
		return nil
	case monitoring >= 0:
		typed = members[monitoring].Master(o.name).Fields["quorum"]
	case o.Only:
		return admin.Refuse("with --only, the number of Sentinels is unknown: give the quorum, as in 'quorum 2'")
	default:
		typed = strconv.Itoa(quorum.Majority(len(members)))
	}
	o.Assignments = append(o.Assignments, Assignment{name: "quorum", values: []string{typed}, option: conf.FindOption("quorum")})
	return nil
}

// checkServer logs in as the Sentinels will, and requires a master outside a Redis Cluster.
func (o *addition) checkServer(ctx context.Context) error {
	user, _ := o.assigned("auth-user")
	password, _ := o.assigned("auth-pass")
	if user != "" && password == "" {
		return admin.Refuse("auth-user needs a password: add 'auth-pass -', and give the password on standard input")
	}
	infoCommand := "INFO"
	for _, a := range o.Assignments {
		if a.name == "rename-command" && strings.EqualFold(a.values[0], "INFO") {
			infoCommand = a.values[1]
		}
	}
	asker := o.As(user, password)
	defer asker.Close()
	at := o.address.Typed
	answer, err := asker.Ask(ctx, at, infoCommand)
	text, _ := answer.(string)
	switch info := survey.Fields(reply.InfoFields(text)); {
	case err != nil && survey.Code(err) == "" && o.Force:
		o.Warn("The master was not checked: " + err.Error() + ".")
	case err != nil && survey.Code(err) == "":
		return admin.Refuse("cannot connect to %s. If only the Sentinels can connect to it, add --force", err)
	case survey.Code(err) == "NOAUTH":
		return admin.Refuse("%s requires a password: add 'auth-pass -', and give the password on standard input", at)
	case err != nil:
		return admin.Refuse("%s rejects the login or INFO for user %s: %s", at, cmp.Or(user, "default"), strings.TrimSuffix(survey.Reason(err), "."))
	case info["cluster_enabled"] == "1":
		return admin.Refuse("%s is a node of a Redis Cluster; see the cluster guide for how to monitor one", at)
	case info["role"] == "slave":
		return admin.Refuse("%s is a replica of %s. Give the master's address", at, reply.Join(info["master_host"], info["master_port"]))
	case info["role"] != "master":
		return admin.Refuse("%s is not a Redis or Valkey master", at)
	case info.Number("connected_slaves") < int64(o.replicas):
		return admin.Refuse("sync-replicas %d would block all writes, because %s has only %s", o.replicas, at, plural.Count(int(info.Number("connected_slaves")), "replica"))
	}
	return nil
}

func (o *addition) addToAll(ctx context.Context, members []*memberSettings) []admin.Result {
	results := make([]admin.Result, len(members))
	stop := ""
	for i, m := range members {
		if ctx.Err() != nil {
			stop = "the command was interrupted"
		}
		switch {
		case stop != "":
			results[i] = admin.Result{Address: m.Address, Result: admin.Skipped, Detail: "not attempted, because " + stop}
		case m.Monitors(o.name):
			results[i], _ = o.apply(ctx, m, "")
		case o.DryRun:
			results[i] = admin.Result{Address: m.Address, Result: admin.Planned, Detail: o.summary(slices.Concat(o.Assignments, o.deferred))}
		default:
			// An interruption must not leave a Sentinel with the master but without its login.
			results[i] = o.monitor(context.WithoutCancel(ctx), m)
		}
		// If the first Sentinel rejects the master, continuing could only make the group differ.
		if i == 0 && results[i].Result == admin.NotApplied {
			stop = "it failed on " + m.Address
		}
	}
	return results
}

// monitor adds the master to one Sentinel, with its settings or not at all.
func (o *addition) monitor(ctx context.Context, m *memberSettings) admin.Result {
	host, port, _ := net.SplitHostPort(o.address.Typed)
	size, _ := o.assigned("quorum")
	// One pipeline carries both commands, so the Sentinel has the login before it can consider the master down.
	answers := o.AskAll(ctx, m.Address, append([][]string{{"SENTINEL", "MONITOR", o.name, host, port, size}}, o.commands(m, o.Assignments)...))
	err := cmp.Or(answers[0].Err, answers[1].Err)
	if err == nil {
		return admin.Result{Address: m.Address, Result: admin.Changed, Detail: o.summary(o.Assignments)}
	}
	r := admin.Result{Address: m.Address, Result: admin.NotApplied, Detail: admin.SendFailure(err), Partly: survey.Code(err) == ""}
	// A Sentinel that cannot save its file replies with an error, but has added the master.
	wasAdded := answers[0].Err == nil || strings.Contains(answers[0].Err.Error(), "Failed to save")
	if r.Partly || !wasAdded {
		return r
	}
	_, err = o.Ask(ctx, m.Address, "SENTINEL", "REMOVE", o.name)
	if err != nil && !strings.Contains(err.Error(), "Failed to save") {
		r.Detail, r.Partly = r.Detail+"; it still monitors the master, because SENTINEL REMOVE failed: "+survey.Reason(err), true
	}
	return r
}

func (o *addition) summary(assignments []Assignment) string {
	parts := []string{"monitor " + o.address.Typed}
	for _, a := range assignments {
		parts = append(parts, a.name+" "+a.display(a.text()))
	}
	return strings.Join(parts, "; ")
}

// awaitMeeting waits until every Sentinel could take part in a failover, and marks the others as failed.
// That also tests what this host cannot: each Sentinel's route to the master, and the login's permissions.
func (o *addition) awaitMeeting(ctx context.Context, g admin.Group, results []admin.Result) {
	o.Progress("Waiting for the Sentinels to connect to " + o.name + " and discover each other...")
	deadline := time.Now().Add(o.timeout)
	for {
		obstacles := admin.Concurrently(g, func(m *admin.Member) string {
			return o.obstacle(o.Sentinel(ctx, m.Address, survey.Query{Masters: o.Names}), len(g))
		})
		if cmp.Or(obstacles...) != "" && time.Now().Before(deadline) && admin.Sleep(ctx, meetPoll) == nil {
			continue
		}
		for i, why := range obstacles {
			if why != "" {
				results[i].Result, results[i].Detail, results[i].Partly = admin.NotApplied, results[i].Detail+"; but "+why, true
			}
		}
		return
	}
}

// obstacle returns why a Sentinel is not ready, or "".
func (o *addition) obstacle(s survey.Sentinel, sentinels int) string {
	x := s.Master(o.name)
	switch {
	case s.Err != nil:
		return "it could not be queried afterwards: " + survey.Reason(s.Err)
	case x == nil:
		return "it no longer monitors the master"
	case x.Fields["runid"] == "" || x.Fields.Down():
		return "it gets no reply from the master; check its route, login and TLS settings"
	case x.Fields.Number("num-other-sentinels") < int64(sentinels-1):
		return fmt.Sprintf("it has discovered only %s of %d peers; check that the login may publish and subscribe to __sentinel__:hello", x.Fields["num-other-sentinels"], sentinels-1)
	case x.Fields.Number("num-slaves") < int64(o.replicas):
		return "it knows too few replicas for sync-replicas"
	}
	return ""
}

// setDeferred sets sync-replicas as config set does, and adds the outcome to results.
func (o *addition) setDeferred(ctx context.Context, results []admin.Result) *admin.Report {
	c := o.Change
	c.Assignments = o.deferred
	later, err := Set(ctx, o.Client, c)
	if err != nil {
		report := admin.NewReport(results)
		report.Result, report.Err = "partial", admin.Errorf(admin.Partial, "the Sentinels monitor %s, but setting sync-replicas failed: %w", o.name, err)
		return report
	}
	for _, r := range later.Sentinels {
		i := slices.IndexFunc(results, func(x admin.Result) bool { return x.Address == r.Address })
		switch {
		case i < 0:
			results = append(results, r)
		case r.Result != admin.Unchanged:
			results[i].Result, results[i].Detail, results[i].Partly = r.Result, results[i].Detail+"; "+r.Detail, true
		}
	}
	return admin.NewReport(results, later.Notes...)
}
