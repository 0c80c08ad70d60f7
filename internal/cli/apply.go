package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/bootstrap"
	"gosentinel/internal/rollout"
	"gosentinel/internal/syntax"
)

// applyOptions are the flags of `gosentinel apply`.
type applyOptions struct {
	rollout.Options
	ssh, user          string
	yes, local, onHost bool
}

// Rule: M-52.
func applyCommand() *cobra.Command {
	var o applyOptions
	c := &cobra.Command{
		Use:   "apply DIRECTORY",
		Short: "Deliver a group's configuration to its hosts",
		Long: "Checks the directory from 'init' on every host, shows what changes, and delivers\n" +
			"it through ssh, as root or with sudo. It starts new hosts. It updates running\n" +
			"ones one at a time, the master last, and restarts only where that is needed and\n" +
			"safe. A host that fails gets its previous files back, and the command stops.\n\n" +
			"Exit status: 0 completed; 1 failed; 2 usage error.",
		Example: `  echo 'maxmemory 4gb' >> mymaster/server.conf
  gosentinel apply mymaster

  # After a package upgrade
  gosentinel apply mymaster --restart`,
		Args: func(c *cobra.Command, args []string) error {
			if o.onHost {
				return nil
			}
			return arguments(0, "DIRECTORY")(c, args)
		},
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.DryRun, "dry-run", false, "check and show the changes, but change no host")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not prompt in a terminal")
	f.BoolVar(&o.Restart, "restart", false, "restart all services, one host at a time")
	f.BoolVar(&o.Overwrite, "overwrite", false, "discard edits that were made on a host")
	f.StringSliceVar(&o.Skip, "skip", nil, "leave out this `host`; repeatable")
	f.BoolVar(&o.local, "local", false, "only derive the hosts' directories, for another tool to deliver")
	f.StringVar(&o.user, "ssh-user", "", "log in as this `user` (default: that of ssh's configuration)")
	f.StringVar(&o.ssh, "ssh", "ssh", "ssh `command` with options, such as 'ssh -p 2222'")
	f.DurationVar(&o.Timeout, "timeout", 10*time.Minute, "wait this `duration` for each host to be ready")
	f.BoolVar(&o.onHost, "on-host", false, "carry out one request from standard input")
	f.Lookup("on-host").Hidden = true
	wrongUsage(c)
	return c
}

func (o *applyOptions) run(c *cobra.Command, args []string) error {
	if o.onHost {
		return rollout.Serve(c.InOrStdin(), c.OutOrStdout())
	}
	// With less, every host would time out while it reloads its files, and be rolled back.
	const minTimeout = 5 * time.Second
	o.SSH, _ = syntax.Words(o.ssh)
	switch {
	case len(o.SSH) == 0:
		return &failure{statusUsage, errors.New("--ssh must be a command")}
	case o.Timeout < minTimeout:
		return &failure{statusUsage, fmt.Errorf("--timeout must be at least %s", minTimeout)}
	case o.user != "":
		o.SSH = append(o.SSH, "-l", o.user)
	}
	dir, err := bootstrap.Open(args[0])
	if err != nil {
		return &failure{statusNotSo, err}
	}
	defer dir.Close()
	o.Print = func(line string) { fmt.Fprintln(c.OutOrStdout(), printable(line)) }
	o.Confirm = func() error { return o.confirm(c) }
	for _, path := range dir.Generated() {
		o.Print("Generated a password in " + path)
	}
	for _, host := range o.Skip {
		if !slices.Contains(append(dir.Removed(), dir.Hosts...), host) {
			return &failure{statusUsage, fmt.Errorf("--skip: %q is not a host of this group", host)}
		}
	}
	if o.local {
		o.Print("The hosts' directories in " + args[0] + " are up to date.")
		return nil
	}
	err = rollout.Run(c.Context(), dir, o.Options)
	if err != nil {
		return &failure{statusNotSo, err}
	}
	return nil
}

func (o *applyOptions) confirm(c *cobra.Command) error {
	if o.yes || !isInteractive(c) {
		return nil
	}
	confirmed := askYes(c, "Apply these changes?")
	if !confirmed {
		return errors.New("apply canceled")
	}
	return nil
}
