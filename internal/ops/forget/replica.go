package forget

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/status"
)

// Replica removes a stopped replica, or a node of a Redis Cluster, from every Sentinel. typed is
// the text that address was parsed from, which can also be a node ID.
func Replica(ctx context.Context, client *admin.Client, options Options, address admin.Endpoint, typed string) (*admin.Report, error) {
	o := &removal{client, options}
	t := replicaTarget{removal: o, Endpoint: address}
	g, err := o.OpenGroup(ctx, o.query())
	if err != nil {
		return nil, err
	}
	for _, m := range g {
		if cluster := m.Owner(o.Names[0]); m.Err == nil && slices.Contains(m.Clusters, cluster) {
			return t.forgetNode(ctx, g, cluster, typed)
		}
	}
	known := g.KnownReplicas()
	_ = g.EachMaster(func(_ *admin.Member, x *survey.Master) error {
		known = append(known, x.Fields.Address())
		return nil
	})
	t.Resolve(ctx, known)
	t.settle = func() string { return o.AwaitSync(ctx, g, o.Names[0], t.hasLeft) }
	t.started = time.Now()
	return o.run(ctx, g, &t)
}

type replicaTarget struct {
	*removal
	admin.Endpoint
	settle func() string // waits until a synchronous group has dropped the replica, and describes the group
	// started precedes the first check. waited runs from then to the previous check, and so to
	// before the Sentinels were last queried.
	started time.Time
	waited  time.Duration
}

func (t *replicaTarget) is(*admin.Member) bool { return false }

func (t *replicaTarget) departure() string { return "the master to stop listing " + t.Typed }

// isRunning decides about a replica that a Sentinel shows as connected. A stopped one looks the same
// during each reconnection attempt, so only a reply during this command or the timeout settles it.
func (t *replicaTarget) isRunning(f survey.Fields) bool {
	return f.Millis("last-ok-ping-reply") < t.waited || time.Since(t.started) >= t.Timeout
}

func (t *replicaTarget) check(g admin.Group) (waitFor string, err error) {
	err = g.EachMaster(func(m *admin.Member, x *survey.Master) error {
		if t.Matches(x.Fields.Address()) {
			return admin.Refuse("%s is the master of %s. Move the master with '%s failover', and stop the server", t.Typed, x.Name, t.Program)
		}
		for _, at := range survey.KnownReplicas(x) {
			f := survey.ReplicaFields(x, at)
			replicating := survey.SeemsResponsive(f) && f["role-reported"] == "slave" && survey.FollowsMaster(f, x)
			switch {
			case !t.Matches(at):
			case x.State() == "failing_over":
				return admin.Refuse("a failover of %s is in progress. Try again when it has ended", x.Name)
			case replicating && t.isRunning(f):
				return admin.Refuse("%s is still a running replica of %s, so the Sentinels would discover it again. Stop it first", t.Typed, x.Name)
			case replicating:
				waitFor = t.departure()
			case t.refuseMember(x) != nil:
				return t.refuseMember(x)
			case x.Fields.Down() && !t.Force:
				return admin.Refuse("%s cannot reach the master of %s, and a failover may need %s. Try again when the master is up, or add --force", m.Address, x.Name, t.Typed)
			}
		}
		return nil
	})
	t.waited = time.Since(t.started)
	return waitFor, err
}

func (t *replicaTarget) hasLeft(s *status.SyncStatus) bool {
	return !slices.ContainsFunc(s.Members, func(m status.SyncMember) bool { return t.Matches(m.Address) })
}

// refuseMember anticipates the Sentinels' refusals, which --force does not override.
func (t *replicaTarget) refuseMember(x *survey.Master) error {
	switch s := survey.SyncOf(x); {
	case s == nil || t.hasLeft(s):
	case x.Fields.Down():
		return admin.Refuse("%s is a member of the synchronous group of %s, which cannot change while the master is down. Bring a missing member back, or accept the loss of writes with `%s failover %s --force%s`",
			t.Typed, x.Name, t.Program, syntax.ShellWord(x.Name), t.Options)
	case len(s.Members) <= s.Replicas+1:
		return admin.Refuse("synchronous mode of %s needs %s, and %s is one of the last. Add a replica or lower sync-replicas first",
			x.Name, plural.Count(s.Replicas, "member replica"), t.Typed)
	}
	return nil
}

func (t *replicaTarget) commands(m *admin.Member) (all [][]string) {
	for i := range m.Masters {
		for _, at := range survey.KnownReplicas(&m.Masters[i]) {
			if host, port, err := net.SplitHostPort(at); err == nil && t.Matches(at) {
				all = append(all, []string{"SENTINEL", "FORGET", m.Masters[i].Name, "REPLICA", host, port})
			}
		}
	}
	return all
}

func (t *replicaTarget) notes(g admin.Group) []string {
	known := g.KnownReplicas()
	switch others := slices.DeleteFunc(slices.Clone(known), t.Matches); {
	case len(others) == len(known):
		return []string{admin.NotKnown(t.Typed, "replica", known)}
	case len(others) == 0:
		return []string{"Warning: " + t.Names[0] + " has no other replica, so it cannot fail over."}
	case g.Synchronous(t.Names[0]):
		return []string{t.settle()}
	}
	return nil
}

// clusterNodes returns the nodes of a cluster as one Sentinel sees them.
func (t *replicaTarget) clusterNodes(ctx context.Context, address, cluster string) ([]survey.Fields, error) {
	reply, err := t.Ask(ctx, address, "SENTINEL", "CLUSTER", cluster)
	list, _ := reply.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		if list[i] == "nodes" {
			return survey.ListOf(list[i+1]), nil
		}
	}
	return nil, err
}

// forgetNode removes a node from a Redis Cluster. The first Sentinel sends CLUSTER FORGET to
// all nodes. The others need the command too, because each keeps the dead node's last report.
func (t *replicaTarget) forgetNode(ctx context.Context, g admin.Group, cluster, typed string) (*admin.Report, error) {
	results, nodes := make([]admin.Result, len(g)), make([][]survey.Fields, len(g))
	var known []string
	for i, m := range g {
		results[i] = admin.Result{Address: m.Address, Result: admin.NotApplied, Detail: m.Unusable()}
		if results[i].Detail != "" {
			continue
		}
		var err error
		if nodes[i], err = t.clusterNodes(ctx, m.Address, cluster); err != nil {
			results[i].Detail = survey.Reason(err)
			continue
		}
		results[i].Result, results[i].Detail = admin.Unchanged, "does not know it"
		for _, n := range nodes[i] {
			known = append(known, n["address"])
		}
	}
	t.Resolve(ctx, known)
	note := admin.NotKnown(typed, "node", known)
	for i, m := range g {
		id := ""
		if j := slices.IndexFunc(nodes[i], func(n survey.Fields) bool { return t.Matches(n["address"]) }); j >= 0 {
			id = nodes[i][j]["id"]
		} else if results[i].Result == admin.Unchanged && isRunID(typed) {
			id = strings.ToLower(typed) // a node without an address is not listed
		}
		if id == "" {
			continue
		}
		switch err := t.send(ctx, m, [][]string{{"SENTINEL", "CLUSTER", cluster, "FORGET", id}}); {
		case err == nil, errorContains(err, "Unknown node") && note == "":
			results[i].Result, results[i].Detail, note = admin.Changed, "removed", ""
		case errorContains(err, "Unknown node"):
		case note != "": // nothing has been changed yet
			return nil, admin.Errorf(admin.Failed, "%s: %s", m.Address, admin.SendFailure(err))
		default:
			results[i].Result, results[i].Detail = admin.NotApplied, admin.SendFailure(err)
		}
	}
	return admin.NewReport(results, note), nil
}
