package forget

import (
	"context"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// pollPeriod is how often forget queries the Sentinels while it waits.
const pollPeriod = 500 * time.Millisecond

// target is a replica or a Sentinel that is to be removed.
type target interface {
	// check inspects the group before anything is changed. It returns an error to refuse,
	// or a description of what the command must wait for.
	check(g admin.Group) (waitFor string, err error)
	// commands returns what removes it from m; none if m does not know it.
	commands(m *admin.Member) [][]string
	// departure describes what a Sentinel waits for before it accepts the commands.
	departure() string
	// is reports whether m is the Sentinel that is being removed.
	is(m *admin.Member) bool
	// notes returns advice for the operator, given the group before the change.
	notes(g admin.Group) []string
}

// Options apply to the removal of both replicas and Sentinels.
type Options struct {
	Names   []string // one master or cluster; for a Sentinel, none means all
	Force   bool
	Timeout time.Duration // of the wait until the Sentinels accept the removal
}

// removal is one call of Replica or Sentinel.
//
// Rule: O-113.
type removal struct {
	*admin.Client
	Options
}

func (o *removal) query() admin.Query { return admin.Query{Names: o.Names, Detail: true} }

func (o *removal) run(ctx context.Context, g admin.Group, t target) (*admin.Report, error) {
	deadline, reported := time.Now().Add(o.Timeout), ""
	for {
		waitFor, err := t.check(g)
		if err != nil {
			return nil, err
		}
		if waitFor == "" {
			results, err := o.remove(ctx, g, t)
			if err != nil {
				return nil, err
			}
			if results != nil {
				return admin.NewReport(results, t.notes(g)...), nil
			}
			waitFor = t.departure()
		}
		if !time.Now().Before(deadline) {
			return nil, admin.Errorf(admin.TimedOut, "timed out after %s waiting for %s. Nothing was changed", admin.ShortDuration(o.Timeout), waitFor)
		}
		if waitFor != reported {
			o.Progress("Waiting for " + waitFor + "...")
			reported = waitFor
		}
		if admin.Sleep(ctx, pollPeriod) != nil {
			return nil, admin.Refuse("interrupted")
		}
		if g = o.FindGroup(ctx, o.query()); g[0].Err != nil {
			return nil, admin.NoSentinel(g[0].Err)
		}
	}
}

// remove sends the commands to every Sentinel that knows the target. It returns no results
// if the first Sentinel considers it too early, in which case nothing has changed.
func (o *removal) remove(ctx context.Context, g admin.Group, t target) ([]admin.Result, error) {
	results, changed := []admin.Result{}, false
	deadline := time.Now().Add(o.Timeout)
	for _, m := range g {
		if t.is(m) {
			continue
		}
		r := admin.Result{Address: m.Address, Result: admin.NotApplied, Detail: m.Unusable()}
		switch commands := t.commands(m); {
		case r.Detail != "":
		case len(commands) == 0:
			r.Result, r.Detail = admin.Unchanged, "does not know it"
		case m.Kind() != survey.Ours:
			r.Result, r.Detail = admin.Skipped, "Redis Sentinel has no FORGET; while the master is up, run SENTINEL RESET there, on one Sentinel at a time"
		default:
			err := o.send(ctx, m, commands)
			// Each Sentinel polls on its own schedule, so this one may notice a little later.
			for changed && tooEarly(err) && time.Now().Before(deadline) && admin.Sleep(ctx, pollPeriod) == nil {
				err = o.send(ctx, m, commands)
			}
			switch {
			case err == nil:
				r.Result, r.Detail, changed = admin.Changed, "removed", true
			case !changed && tooEarly(err):
				return nil, nil
			case !changed && survey.Code(err) == "NOQUORUM":
				return nil, admin.Refuse("%s: %s", m.Address, strings.TrimPrefix(admin.SendFailure(err), "NOQUORUM "))
			default:
				r.Detail = admin.SendFailure(err)
			}
		}
		results = append(results, r)
	}
	return results, nil
}

// send returns nil if m no longer knows the target afterwards.
func (o *removal) send(ctx context.Context, m *admin.Member, commands [][]string) error {
	for _, command := range commands {
		if o.Force {
			command = append(slices.Clone(command), "FORCE")
		}
		// A peer may have forwarded the command already, and the peers that m could not
		// reach get their own rows.
		_, err := o.Ask(ctx, m.Address, command...)
		if err != nil && !errorContains(err, "No such replica", "No such Sentinel", "Applied on this Sentinel") {
			return err
		}
	}
	return nil
}

func tooEarly(err error) bool {
	return err != nil && errorContains(err, "is still a replica", "is still running")
}

func errorContains(err error, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(err.Error(), p) })
}
