// Command redis-sentinel watches Redis masters and fails them over. It is
// called as the original is; a first argument that is the name of a sub-command
// and not an existing file is that sub-command.
package main

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"gosentinel/internal/cli"
	"gosentinel/internal/daemon"
)

func main() {
	os.Exit(run(os.Args, daemon.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}

// run does what args say, args[0] being the program's name, and gives the exit
// status.
//
// Rule: R-12.
func run(args []string, std daemon.Streams) int {
	status := 0
	root := cli.Root(func() { status = daemon.Main(args, std) })
	if filepath.Base(args[0]) == "gosentinel" {
		root.Use = "gosentinel"
	}
	root.SetIn(std.In)
	root.SetOut(std.Out)
	root.SetErr(std.Err)
	if len(args) > 1 && isSubCommand(root, args[1]) {
		root.SetArgs(args[1:])
	} else {
		// Nothing for cobra to find a sub-command in: only a first argument
		// can be one.
		root.SetArgs([]string{})
	}
	if err := root.Execute(); err != nil {
		return cli.Status(err)
	}
	return status
}

// isSubCommand reports whether a first argument is a sub-command and no
// configuration file.
func isSubCommand(root *cobra.Command, arg string) bool {
	if _, err := os.Stat(arg); err == nil {
		return false
	}
	if arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd {
		return true
	}
	return slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == arg })
}
