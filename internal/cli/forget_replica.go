package cli

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

func (w *world) forgetReplica() *cobra.Command {
	var o removal
	target := replicaTarget{removal: &o}
	c := &cobra.Command{
		Use:   "replica MASTER|CLUSTER HOST:PORT",
		Short: "Remove a stopped replica",
		Long: "Removes a replica from every Sentinel. Stop it first; the command waits until\n" +
			"the master no longer lists it. It refuses the master itself, a replica that is\n" +
			"still replicating, and any replica during a failover or while the master is\n" +
			"down. For a Redis Cluster, it sends CLUSTER FORGET to all nodes, and also\n" +
			"accepts a node ID.",
		Example:     "  gosentinel forget replica mymaster 10.0.0.3:6379",
		Annotations: map[string]string{completesFrom: "REPLICAS"},
		Args: cobra.MatchAll(arguments(0, "MASTER", "HOST:PORT"), func(_ *cobra.Command, args []string) (err error) {
			target.Endpoint, err = admin.ParseEndpoint(args[1], 6379)
			return err
		}),
	}
	o.register(c, "continue even if the master, or another cluster node, is down")
	return w.command(c, func(ctx context.Context, s *session, args []string) error {
		o.session, o.names = s, args[:1]
		g, err := s.groupClient().OpenGroup(ctx, o.query())
		if err != nil {
			return err
		}
		for _, m := range g {
			if cluster := m.Owner(args[0]); m.Err == nil && slices.Contains(m.Clusters, cluster) {
				return target.forgetNode(ctx, g, cluster, args[1])
			}
		}
		known := g.KnownReplicas()
		_ = g.EachMaster(func(_ *admin.Member, x *survey.Master) error {
			known = append(known, x.Fields.Address())
			return nil
		})
		target.Resolve(ctx, known)
		target.settle = func() string { return s.client().AwaitSync(ctx, g, args[0], target.hasLeft) }
		target.started = time.Now()
		return o.run(ctx, g, &target)
	})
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
	return f.Millis("last-ok-ping-reply") < t.waited || time.Since(t.started) >= t.timeout
}

func (t *replicaTarget) check(g admin.Group) (waitFor string, err error) {
	err = g.EachMaster(func(m *admin.Member, x *survey.Master) error {
		if t.Matches(x.Fields.Address()) {
			return admin.Refuse("%s is the master of %s. Move the master with '%s failover', and stop the server", t.Typed, x.Name, t.cmd.Root().Name())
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
			case x.Fields.Down() && !t.force:
				return admin.Refuse("%s cannot reach the master of %s, and a failover may need %s. Try again when the master is up, or add --force", m.Address, x.Name, t.Typed)
			}
		}
		return nil
	})
	t.waited = time.Since(t.started)
	return waitFor, err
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
		return []string{"Warning: " + t.names[0] + " has no other replica, so it cannot fail over."}
	case g.Synchronous(t.names[0]):
		return []string{t.settle()}
	}
	return nil
}

// clusterNodes returns the nodes of a cluster as one Sentinel sees them.
func (s *session) clusterNodes(ctx context.Context, address, cluster string) ([]survey.Fields, error) {
	reply, err := s.Ask(ctx, address, "SENTINEL", "CLUSTER", cluster)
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
func (t *replicaTarget) forgetNode(ctx context.Context, g admin.Group, cluster, typed string) error {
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
			return &failure{statusNotSo, errors.New(m.Address + ": " + admin.SendFailure(err))}
		default:
			results[i].Result, results[i].Detail = admin.NotApplied, admin.SendFailure(err)
		}
	}
	return t.report(results, note)
}
