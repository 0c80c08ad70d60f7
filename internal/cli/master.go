package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/settings"
)

func (w *world) master() *cobra.Command {
	return parentCommand(&cobra.Command{
		Use:   "master add|remove",
		Short: "Start or stop monitoring a master on all Sentinels",
		Long: "Adds a master to every Sentinel, or removes it, in a group whose files you\n" +
			"maintain yourself. Both commands check first, and are safe to repeat.",
		Example: "  gosentinel master add orders 10.0.0.1:6379\n  gosentinel master remove orders",
	}, w.masterAdd(), w.masterRemove())
}

func (w *world) masterAdd() *cobra.Command {
	var o settings.Addition
	var yes bool
	c := &cobra.Command{
		Use:   "add NAME HOST:PORT [OPTION VALUE...]",
		Short: "Start monitoring a master",
		Long: "Makes every Sentinel monitor a master, and waits until they have discovered\n" +
			"each other through it. It changes nothing unless every Sentinel responds, the\n" +
			"name is free or already means this master, and the server is a master that\n" +
			"accepts the login.\n\n" +
			"The options are those of 'config set'. The quorum defaults to a majority. Give\n" +
			"- as the password, which is read from standard input. For the first master,\n" +
			"list all Sentinels with --sentinel, because they do not know each other yet.",
		Example: `  # Add a master that has a password
  gosentinel master add orders 10.0.0.1:6379 auth-pass - down-after 5s

  # Add the first master
  gosentinel master add orders 10.0.0.1:6379 --sentinel host1,host2,host3

  # Only check
  gosentinel master add orders 10.0.0.1:6379 quorum 2 --dry-run`,
		Args: func(c *cobra.Command, args []string) error { return parseAddition(c, args, &o) },
	}
	f := c.Flags()
	f.BoolVar(&o.DryRun, "dry-run", false, "check and show the changes without applying them")
	f.BoolVar(&o.Force, "force", false, "accept a master that this host cannot reach, a second name for a master, or a quorum above the number of Sentinels")
	f.DurationVar(&o.Timeout, "timeout", 30*time.Second, "stop waiting for the Sentinels to discover each other after this `duration`")
	f.BoolVarP(&yes, "yes", "y", false, "do not prompt before setting an implausible time")
	w.groupCommand(c, func(ctx context.Context, s *session, _ []string) error {
		s.interact(&o.Change, yes)
		return s.printReport(settings.AddMaster(ctx, s.groupClient(), o))
	})
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) < 2 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return settings.Names(false), cobra.ShellCompDirectiveNoFileComp
	}
	return c
}

func parseAddition(c *cobra.Command, args []string, o *settings.Addition) (err error) {
	err = arguments(len(args), "NAME", "HOST:PORT")(c, args)
	if err != nil {
		return err
	}
	if settings.IsOptionName(args[1]) {
		return errors.New("missing argument NAME or HOST:PORT before the option") // its value can be a password
	}
	if !conf.ValidMasterName(args[0]) || !conf.FitsHello(args[0]) || args[0] == "*" {
		return fmt.Errorf("invalid name %q: use letters, digits, dots, hyphens and underscores", args[0])
	}
	o.Names = args[:1]
	o.Address, err = admin.ParseEndpoint(args[1], 6379)
	if err != nil || len(args) == 2 {
		return err
	}
	if _, notNumber := strconv.Atoi(args[2]); notNumber == nil {
		return errors.New("write the address as HOST:PORT, and the quorum as an option: NAME HOST:PORT quorum 2")
	}
	o.Assignments, err = settings.ParseAssignments(args[2:], false, func(name, typed string) (string, error) {
		if typed != "-" {
			return "", fmt.Errorf("a password on the command line is visible to other users: write '%s -', and give it on standard input", name)
		}
		return secretValue(c, name, typed)
	})
	return err
}

func (w *world) masterRemove() *cobra.Command {
	var o settings.Removal
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Stop monitoring a master",
		Long: "Makes every Sentinel forget a master and its settings. The servers keep running,\n" +
			"without failover, and clients can no longer look up the master by its name.\n\n" +
			"It changes nothing unless every Sentinel responds. It also refuses during a\n" +
			"failover, in synchronous mode, and while a proxy routes to the master.",
		Example: "  gosentinel master remove orders --dry-run\n  gosentinel master remove orders",
		Args:    arguments(0, "NAME"),
	}
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "check and show the changes without applying them")
	c.Flags().BoolVar(&o.Force, "force", false, "continue in synchronous mode, or although a standalone proxy routes to the master")
	return w.groupCommand(c, func(ctx context.Context, s *session, args []string) error {
		o.Name = args[0]
		return s.printReport(settings.RemoveMaster(ctx, s.groupClient(), o))
	})
}
