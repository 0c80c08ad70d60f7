package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/internal/daemon"
)

// Main runs the program and returns its exit status. args[0] is the program's name.
// Only the first argument can be a subcommand, and only if no file has that name;
// every other command line starts the daemon.
//
// Rule: R-12, C-41.
func Main(args []string, std daemon.Streams) int {
	name, first := defaultName, ""
	if len(args) > 0 {
		name = programName(args[0])
	}
	if len(args) > 1 {
		first = args[1]
	}
	err := checkNamespace(os.Getenv(namespacesEnv))
	if err != nil {
		fmt.Fprintf(std.Err, "%s: %v\n", name, err)
		return 1
	}
	root := newRoot(name, func() {})
	if first == "-h" || first == "--help" {
		// Redis Sentinel prints its usage to stderr and exits with status 1.
		fmt.Fprint(std.Err, helpText(root))
		return 1
	}
	// A directory cannot be a configuration file, and one named config or proxy is common.
	if info, err := os.Stat(first); err == nil && !(info.IsDir() && isSubcommand(root, first)) {
		return daemon.Main(args, std)
	}
	if !isSubcommand(root, first) {
		// The daemon still gets the arguments, so that the log line and exit status for
		// a missing file are Redis Sentinel's. The hint is built first, because the
		// daemon reuses the memory of the arguments for the process title.
		hint := typoHint(root, first)
		status := daemon.Main(args, std)
		if status != 0 && hint != "" {
			fmt.Fprint(std.Err, hint)
		}
		return status
	}
	root.SetIn(std.In)
	root.SetOut(std.Out)
	root.SetErr(std.Err)
	root.SetArgs(args[1:])
	c, err := root.ExecuteC()
	if Status(err) == statusUsage {
		fmt.Fprintf(std.Err, "Run '%s --help' for usage.\n", c.CommandPath())
	}
	return Status(err)
}

// programName returns the name that the program was started under. The caller controls
// argv[0], and the name appears in completion scripts and in commands that operators
// paste into a shell, so anything but a plain word is replaced with the default.
//
// Rule: O-60.
func programName(argv0 string) string {
	name := filepath.Base(argv0)
	if plain, _ := regexp.MatchString(`^\w[\w.+-]{0,63}$`, name); plain {
		return name
	}
	return defaultName
}

func isSubcommand(root *cobra.Command, arg string) bool {
	return arg == cobra.ShellCompRequestCmd || arg == cobra.ShellCompNoDescRequestCmd || subcommand(root, arg) != nil
}

// subcommand returns the subcommand with the given name, or nil.
func subcommand(root *cobra.Command, name string) *cobra.Command {
	all := root.Commands()
	if i := slices.IndexFunc(all, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// typoHint returns advice for a first argument that is neither a file nor a subcommand,
// or "" if the argument looks like a path or an option.
func typoHint(root *cobra.Command, arg string) string {
	if arg == "" || arg[0] == '-' || strings.ContainsAny(arg, "/.") {
		return ""
	}
	return fmt.Sprintf("%q is neither a configuration file nor a subcommand.\n%s\n", arg, suggestion(root, arg))
}

// suggestion names the subcommands that resemble a mistyped one.
func suggestion(root *cobra.Command, typed string) string {
	similar := root.SuggestionsFor(typed)
	if len(similar) == 0 {
		return fmt.Sprintf("Run '%s help' to list the subcommands.", root.Name())
	}
	for i, name := range similar {
		similar[i] = "'" + root.Name() + " " + name + "'"
	}
	return "Did you mean " + strings.Join(similar, " or ") + "?"
}
