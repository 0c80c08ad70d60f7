package restart

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/drain"
	"gosentinel/internal/survey"
	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// pollPeriod keeps the delay that waiting adds to each step of a rolling restart small.
const pollPeriod = 200 * time.Millisecond

// Wait returns nil once the group of a master can do without one of its replicas. It changes
// nothing. With a timeout of 0, it checks once.
//
// Rule: O-125.
func Wait(ctx context.Context, client *admin.Client, master string, replica admin.Endpoint, timeout time.Duration) error {
	return (&waiter{client, replica, master, timeout}).run(ctx)
}

type waiter struct {
	*admin.Client
	admin.Endpoint
	name    string
	timeout time.Duration
}

func (o *waiter) run(ctx context.Context) error {
	query := admin.Query{Names: []string{o.name}, Detail: true}
	g, err := o.OpenGroup(ctx, query)
	if err != nil {
		return err
	}
	err = o.find(ctx, g)
	if err != nil {
		return err
	}
	deadline, reported := time.Now().Add(o.timeout), ""
	for {
		obstacle, err := o.obstacle(g)
		switch {
		case err != nil:
			return err
		case obstacle == "":
			return nil
		case !time.Now().Before(deadline):
			return admin.Errorf(admin.TimedOut, "%s cannot be restarted safely after %s: %s", o.Typed, admin.ShortDuration(o.timeout), obstacle)
		case obstacle != reported:
			o.Progress("Waiting, because " + obstacle + "...")
			reported = obstacle
		}
		if admin.Sleep(ctx, pollPeriod) != nil {
			return admin.Errorf(admin.Failed, "interrupted while %s", obstacle)
		}
		g = o.FindGroup(ctx, query)
	}
}

// find resolves the server's address. An unknown one is an error, because a typing mistake must not
// approve the restart of another server.
func (o *waiter) find(ctx context.Context, g admin.Group) error {
	known := g.KnownReplicas()
	for _, m := range g {
		if slices.Contains(m.Clusters, m.Owner(o.name)) {
			return admin.Errorf(admin.Failed, "%s belongs to a Redis Cluster, which this command does not support", o.name)
		}
		x := m.Master(o.name)
		if x != nil {
			known = append(known, x.Fields.Address())
		}
	}
	o.Resolve(ctx, known)
	if !slices.ContainsFunc(known, o.Matches) {
		return admin.Errorf(admin.Failed, "No Sentinel that responded knows %s. %s", o.Typed, admin.ListKnown("server", known))
	}
	return nil
}

// obstacle returns what any Sentinel that responds has against the restart, or "".
func (o *waiter) obstacle(g admin.Group) (string, error) {
	var views []*survey.Master
	for _, m := range g {
		if m.Unusable(o.name) == "" {
			views = append(views, m.Master(o.name))
		}
	}
	if len(views) < quorum.Majority(len(g)) {
		return fmt.Sprintf("only %d of %s respond", len(views), plural.Count(len(g), "Sentinel")), nil
	}
	isMaster := func(x *survey.Master) bool { return o.Matches(x.Fields.Address()) && x.State() == "up" }
	if !slices.ContainsFunc(views, func(x *survey.Master) bool { return !isMaster(x) }) {
		return "", admin.Errorf(admin.Failed, "%s is the master of %s. Move the master with '%s failover' first", o.Typed, o.name, o.Program)
	}
	for _, x := range views {
		restart := o.describe(x, views[0])
		why := restart.Obstacle()
		if why != "" {
			return why, nil
		}
	}
	return "", nil
}

func (o *waiter) describe(x, first *survey.Master) drain.Restart {
	var restart drain.Restart
	mode := survey.SyncOf(x)
	switch {
	case x.State() == "failing_over" || x.Fields.Number("config-epoch") != first.Fields.Number("config-epoch"):
		restart.Trouble = "a failover or a change of members is in progress"
	case x.State() != "up" || x.Fields.Has("disconnected"):
		restart.Trouble = "the master is down"
	case o.Matches(x.Fields.Address()): // Sentinels that were configured differently can disagree within one epoch
		restart.Trouble = "the Sentinels disagree on whether it is the master"
	case mode != nil && mode.State != status.SyncActive:
		restart.Trouble = "synchronous mode is " + mode.Summary()
	case mode != nil:
		restart.SyncReplicas = mode.Replicas
	}
	for _, f := range x.Replicas {
		if !o.Matches(f.Address()) {
			restart.Others = append(restart.Others, peerOf(f, x))
		}
	}
	return restart
}

func peerOf(f survey.Fields, x *survey.Master) drain.Peer {
	connected := survey.SeemsResponsive(f) && f["master-link-status"] == "ok" && survey.FollowsMaster(f, x)
	if x.Explanation != nil {
		isBehind := func(p status.ServerProblem) bool {
			return p.Address == f.Address() && (p.Code == status.ProblemLagging || p.Code == status.ProblemSyncLoop)
		}
		connected = connected && !slices.ContainsFunc(x.Explanation.ServerProblems, isBehind)
	}
	p := drain.Peer{Address: f.Address(), InSync: connected, Needed: f["slave-priority"] != "0"}
	mode := survey.SyncOf(x)
	if mode == nil {
		return p
	}
	k := slices.IndexFunc(mode.Members, func(m status.SyncMember) bool { return m.Address == p.Address || m.RunID == f["runid"] })
	p.Needed = k >= 0
	p.InSync = connected && p.Needed && mode.Members[k].Valid()
	return p
}
