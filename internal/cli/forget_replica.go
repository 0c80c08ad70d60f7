package cli

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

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
			target.endpoint, err = parseEndpoint(args[1], 6379)
			return err
		}),
	}
	o.register(c, "continue even if the master, or another cluster node, is down")
	return w.command(c, func(ctx context.Context, s *session, args []string) error {
		o.session, o.names = s, args[:1]
		g, err := s.openGroup(ctx, o.query())
		if err != nil {
			return err
		}
		for _, m := range g {
			if cluster := m.owner(args[0]); m.Err == nil && slices.Contains(m.clusters, cluster) {
				return target.forgetNode(ctx, g, cluster, args[1])
			}
		}
		known := knownReplicasOf(g)
		_ = g.eachMaster(func(_ *groupMember, x *survey.Master) error {
			known = append(known, x.Fields.Address())
			return nil
		})
		target.resolve(ctx, known)
		target.settle = func() string { return s.awaitSync(ctx, g, args[0], target.hasLeft) }
		target.started = time.Now()
		return o.run(ctx, g, &target)
	})
}

type replicaTarget struct {
	*removal
	endpoint
	settle func() string // waits until a synchronous group has dropped the replica, and describes the group
	// started precedes the first check. waited runs from then to the previous check, and so to
	// before the Sentinels were last queried.
	started time.Time
	waited  time.Duration
}

func knownReplicasOf(g group) (all []string) {
	for _, m := range g {
		for i := range m.Masters {
			all = append(all, knownReplicas(&m.Masters[i])...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (t *replicaTarget) is(*groupMember) bool { return false }

func (t *replicaTarget) departure() string { return "the master to stop listing " + t.typed }

// isRunning decides about a replica that a Sentinel shows as connected. A stopped one looks the same
// during each reconnection attempt, so only a reply during this command or the timeout settles it.
func (t *replicaTarget) isRunning(f survey.Fields) bool {
	return f.Millis("last-ok-ping-reply") < t.waited || time.Since(t.started) >= t.timeout
}

// seemsResponsive reports whether a Sentinel has noticed no failure of a server, even before SDOWN.
func seemsResponsive(f survey.Fields) bool {
	return f != nil && !f.Down() && f.Millis("last-ping-sent") < 2*time.Second
}

func (t *replicaTarget) check(g group) (waitFor string, err error) {
	err = g.eachMaster(func(m *groupMember, x *survey.Master) error {
		if t.matches(x.Fields.Address()) {
			return refuse("%s is the master of %s. Move the master with '%s failover', and stop the server", t.typed, x.Name, t.cmd.Root().Name())
		}
		for _, at := range knownReplicas(x) {
			f := replicaFields(x, at)
			replicating := seemsResponsive(f) && f["role-reported"] == "slave" && followsMaster(f, x)
			switch {
			case !t.matches(at):
			case x.State() == "failing_over":
				return refuse("a failover of %s is in progress. Try again when it has ended", x.Name)
			case replicating && t.isRunning(f):
				return refuse("%s is still a running replica of %s, so the Sentinels would discover it again. Stop it first", t.typed, x.Name)
			case replicating:
				waitFor = t.departure()
			case t.refuseMember(x) != nil:
				return t.refuseMember(x)
			case x.Fields.Down() && !t.force:
				return refuse("%s cannot reach the master of %s, and a failover may need %s. Try again when the master is up, or add --force", m.Address, x.Name, t.typed)
			}
		}
		return nil
	})
	t.waited = time.Since(t.started)
	return waitFor, err
}

func (t *replicaTarget) commands(m *groupMember) (all [][]string) {
	for i := range m.Masters {
		for _, at := range knownReplicas(&m.Masters[i]) {
			if host, port, err := net.SplitHostPort(at); err == nil && t.matches(at) {
				all = append(all, []string{"SENTINEL", "FORGET", m.Masters[i].Name, "REPLICA", host, port})
			}
		}
	}
	return all
}

func (t *replicaTarget) notes(g group) []string {
	known := knownReplicasOf(g)
	switch others := slices.DeleteFunc(slices.Clone(known), t.matches); {
	case len(others) == len(known):
		return []string{notKnown(t.typed, "replica", known)}
	case len(others) == 0:
		return []string{"Warning: " + t.names[0] + " has no other replica, so it cannot fail over."}
	case g.synchronous(t.names[0]):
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
func (t *replicaTarget) forgetNode(ctx context.Context, g group, cluster, typed string) error {
	results, nodes := make([]sentinelResult, len(g)), make([][]survey.Fields, len(g))
	var known []string
	for i, m := range g {
		results[i] = sentinelResult{Address: m.Address, Result: resultFailed, Detail: m.unusable()}
		if results[i].Detail != "" {
			continue
		}
		var err error
		if nodes[i], err = t.clusterNodes(ctx, m.Address, cluster); err != nil {
			results[i].Detail = survey.Reason(err)
			continue
		}
		results[i].Result, results[i].Detail = resultUnchanged, "does not know it"
		for _, n := range nodes[i] {
			known = append(known, n["address"])
		}
	}
	t.resolve(ctx, known)
	note := notKnown(typed, "node", known)
	for i, m := range g {
		id := ""
		if j := slices.IndexFunc(nodes[i], func(n survey.Fields) bool { return t.matches(n["address"]) }); j >= 0 {
			id = nodes[i][j]["id"]
		} else if results[i].Result == resultUnchanged && isRunID(typed) {
			id = strings.ToLower(typed) // a node without an address is not listed
		}
		if id == "" {
			continue
		}
		switch err := t.send(ctx, m, [][]string{{"SENTINEL", "CLUSTER", cluster, "FORGET", id}}); {
		case err == nil, errorContains(err, "Unknown node") && note == "":
			results[i].Result, results[i].Detail, note = resultChanged, "removed", ""
		case errorContains(err, "Unknown node"):
		case note != "": // nothing has been changed yet
			return &failure{statusNotSo, errors.New(m.Address + ": " + sendFailure(err))}
		default:
			results[i].Result, results[i].Detail = resultFailed, sendFailure(err)
		}
	}
	return t.report(results, note)
}
