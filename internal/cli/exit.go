package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/rollout"
)

// Exit statuses of the sub-commands.
//
// Rule: O-63.
const (
	statusNotSo       = 1 // what was asked about is not, or was not done
	statusUsage       = 2 // the command line is wrong
	statusUnreachable = 3 // no Sentinel or server could be reached
	statusTimeout     = 4 // time is up

	statusPartial = rollout.StatusPartial
)

const statusHelp = "\n\nExit status: 0 healthy or completed; 1 unhealthy or failed; 2 usage error;\n" +
	"3 could not query any Sentinel; 4 timed out; 5 only partly completed."

// failure is an error with an exit status. Without a reason all has been said.
type failure struct {
	status int
	why    error
}

func (f *failure) Error() string {
	if f.why == nil {
		return "check failed"
	}
	return printable(strings.ReplaceAll(f.why.Error(), "\n", "; ")) // errors.Join uses newlines
}

func (f *failure) Unwrap() error { return f.why }

var statusOfKind = map[admin.Kind]int{admin.Failed: statusNotSo, admin.Unreachable: statusUnreachable, admin.TimedOut: statusTimeout, admin.Partial: statusPartial}

// withStatus gives the typed error of an operation its exit status, and escapes its text.
func withStatus(err error) error {
	var f *failure
	var typed *admin.Error
	if errors.As(err, &f) || !errors.As(err, &typed) {
		return err
	}
	return &failure{statusOfKind[typed.Kind], err}
}

// isPartial reports whether an operation has done only part of its job. Its result is then worth printing.
func isPartial(err error) bool {
	typed, isTyped := errors.AsType[*admin.Error](err)
	return isTyped && typed.Kind == admin.Partial
}

// Status is the exit status for what a command has returned.
//
// Rule: O-63.
func Status(err error) int {
	var f *failure
	switch {
	case err == nil:
		return 0
	case errors.As(err, &f):
		return f.status
	}
	return 1
}

// arguments accepts the required positional arguments, named for the error message,
// followed by up to optional more.
func arguments(optional int, required ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		switch most := len(required) + optional; {
		case len(args) < len(required):
			return fmt.Errorf("missing argument %s", required[len(args)])
		case len(args) > most:
			return fmt.Errorf("unexpected argument %q", args[most])
		}
		return nil
	}
}

// wrongUsage gives errors of flags and arguments their exit status.
func wrongUsage(c *cobra.Command) {
	judge := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if err := judge(c, args); err != nil {
			return &failure{statusUsage, err}
		}
		return nil
	}
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return &failure{statusUsage, err} })
}
