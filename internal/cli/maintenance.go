package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/maintenance"
)

const maxMaintenance = 24 * time.Hour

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
	var o maintenance.Change
	c := &cobra.Command{
		Use:   "on MASTER|CLUSTER|--all",
		Short: "Suspend automatic failover",
		Long: "Suspends automatic failover on every Sentinel until the time is up or you run\n" +
			"'maintenance off'. Repeating the command restarts the period. Redis Sentinel\n" +
			"ignores maintenance mode, so the command is refused if Redis Sentinels could\n" +
			"fail over without the other Sentinels. It is also refused for a master without\n" +
			"persistence, whose replicas would lose their data if it restarted.",
		Example: "  gosentinel maintenance on mymaster\n  gosentinel maintenance on --all --for 2h",
	}
	c.Flags().DurationVar(&o.Period, "for", 30*time.Minute, "end maintenance after this `duration`, at most 24h")
	c.Flags().BoolVar(&o.Force, "force", false, "continue even if Redis Sentinels could still fail over, or the master has no persistence")
	c.Args = cobra.MatchAll(nameOrAll(c), func(*cobra.Command, []string) error {
		if o.Period < time.Second || o.Period > maxMaintenance {
			return fmt.Errorf("--for must be between 1s and 24h, not %s", admin.ShortDuration(o.Period))
		}
		return nil
	})
	return w.groupCommand(c, setMaintenance(&o))
}

func (w *world) maintenanceOff() *cobra.Command {
	c := &cobra.Command{
		Use:     "off MASTER|CLUSTER|--all",
		Short:   "Resume automatic failover",
		Long:    "Ends maintenance mode on every Sentinel. If the master is down, a failover\nstarts immediately.",
		Example: "  gosentinel maintenance off mymaster\n  gosentinel maintenance off --all",
	}
	c.Args = nameOrAll(c)
	return w.groupCommand(c, setMaintenance(&maintenance.Change{}))
}

// Rule: O-112.
func setMaintenance(o *maintenance.Change) func(context.Context, *session, []string) error {
	return func(ctx context.Context, s *session, names []string) error {
		o.Names = names
		o.FormatTime = func(t time.Time) string { return s.form.clock(t, "2006-01-02 15:04:05 MST") }
		return s.printReport(maintenance.Set(ctx, s.groupClient(), *o))
	}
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

func (w *world) maintenanceStatus() *cobra.Command {
	return w.groupCommand(&cobra.Command{
		Use:   "status [MASTER|CLUSTER...]",
		Short: "Show maintenance mode on each Sentinel",
		Long: "Shows whether each Sentinel is in maintenance mode, and for how much longer.\n" +
			"Maintenance is effective if the Sentinels outside it are too few to fail over.",
		Example: "  gosentinel maintenance status\n  gosentinel maintenance status mymaster --json",
		Args:    cobra.ArbitraryArgs,
	}, showMaintenance)
}

func showMaintenance(ctx context.Context, s *session, names []string) error {
	document, err := maintenance.Read(ctx, s.groupClient(), names)
	if err != nil {
		return err
	}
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
	if err := s.print(document, t, document.Notes); err != nil {
		return err
	}
	return admin.IncompleteRead(document.Unread, document.Total)
}
