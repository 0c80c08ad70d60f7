package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"gosentinel/conf"
	"gosentinel/internal/ops/settings"
	"gosentinel/internal/wire/syntax"
)

func (w *world) configSet() *cobra.Command {
	var o settings.Change
	var yes bool
	c := &cobra.Command{
		Use:   "set MASTER|--global OPTION VALUE...",
		Short: "Change settings on all Sentinels",
		Long: "Validates options of a master or cluster, sets them on every Sentinel, and\n" +
			"reports the result for each. If a Sentinel is unreachable, the others are still\n" +
			"changed; repeat the command when it is back.\n\n" +
			"Times and sizes can have units, as in 5s or 1mb. OPTION=VALUE also works, and\n" +
			"the gosentinel- prefix and the -milliseconds suffix are optional. Give - as a\n" +
			"password to read it from standard input.\n\n" +
			"A time without a unit is in milliseconds. An implausible time causes a warning\n" +
			"and, in a terminal, a prompt.\n\n" +
			"It refuses to change a group from 'init' or on Kubernetes without --force,\n" +
			"because a rebuilt host or pod would not have the change.",
		Example: `  # Change two options
  gosentinel config set mymaster down-after 5s failover-timeout 1m

  # Show what would change
  gosentinel config set mymaster max-lag=1mb --dry-run

  # Read a password from standard input
  gosentinel config set mymaster auth-pass -

  # Change a setting that belongs to no master
  gosentinel config set --global resolve-hostnames yes`,
		Args: func(c *cobra.Command, args []string) (err error) {
			if !o.Global {
				if len(args) == 0 {
					return errors.New("missing argument MASTER (or --global)")
				}
				o.Names, args = args[:1], args[1:]
			}
			o.Assignments, err = settings.ParseAssignments(args, o.Global, func(name, typed string) (string, error) { return secretValue(c, name, typed) })
			if err != nil && !o.Global && settings.IsOptionName(o.Names[0]) {
				// The error would show the option's value, which can be a password.
				return errors.New("missing argument MASTER (or --global) before the option")
			}
			return err
		},
	}
	f := c.Flags()
	f.BoolVar(&o.Global, "global", false, "change settings that belong to no master")
	f.BoolVar(&o.DryRun, "dry-run", false, "validate and show the changes without applying them")
	f.BoolVar(&o.Force, "force", false, "accept a change that would not last or can lose writes, a quorum above the number of Sentinels, or a password that is rejected now")
	f.BoolVarP(&yes, "yes", "y", false, "do not prompt before setting an implausible time")
	w.groupCommand(c, func(ctx context.Context, s *session, _ []string) error {
		s.interact(&o, yes)
		return s.printReport(settings.Set(ctx, s.groupClient(), o))
	})
	completeOptions(c, &o.Global)
	return c
}

// interact connects a change's warnings and its prompt to the terminal.
func (s *session) interact(o *settings.Change, yes bool) {
	o.Warn = func(text string) { s.cmd.PrintErrln("Warning: " + printable(text)) }
	o.Confirm = func() bool {
		skipsPrompt := yes || s.form.output == "json" || !isInteractive(s.cmd)
		return skipsPrompt || askYes(s.cmd, "Apply this change anyway?")
	}
}

// secretValue returns a password, which is read from standard input if typed is "-".
func secretValue(c *cobra.Command, name, typed string) (string, error) {
	if typed != "-" {
		if typed != "" {
			c.PrintErrln("Warning: a password on the command line is visible to other users; give - to read it from standard input.")
		}
		return typed, nil
	}
	var input []byte
	var err error
	if file, ok := c.InOrStdin().(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		c.PrintErr("New " + name + ": ")
		input, err = term.ReadPassword(int(file.Fd()))
		c.PrintErrln()
	} else {
		input, err = io.ReadAll(io.LimitReader(c.InOrStdin(), conf.MaxSize))
	}
	password := strings.TrimRight(syntax.Decode(string(input)), "\r\n")
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read %s from standard input: %w", name, err)
	case password == "":
		return "", fmt.Errorf("standard input has no value for %s; to remove the password, give ''", name)
	case strings.Contains(password, "\n"):
		return "", fmt.Errorf("standard input has several lines, but %s is one password", name)
	}
	flaw := conf.NewSecret(password).Flaw()
	if flaw != "" {
		c.PrintErrln("Warning: the new " + name + " " + flaw + ".")
	}
	return password, nil
}
