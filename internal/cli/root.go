package cli

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
)

// defaultName is the name that the packages and "make install" give the program.
// Examples are written with it, and newRoot substitutes the installed name.
const defaultName = "gosentinel"

// Root returns the command tree under the default program name. The root command
// calls start, which runs the Sentinel daemon.
//
// Rule: R-12.
func Root(start func()) *cobra.Command { return newRoot(defaultName, start) }

func newRoot(name string, start func()) *cobra.Command {
	root := &cobra.Command{
		Use:   name + " <sentinel.conf> [--<directive> <value>...]",
		Short: "Monitor Redis and Valkey masters and fail them over automatically",
		Long: "Monitors Redis and Valkey masters and fails them over automatically. It uses\n" +
			"the command line, configuration file, commands and events of Redis Sentinel.\n" +
			"See gosentinel.conf(5) for the additional settings.\n\n" +
			"The configuration file must be writable, because the Sentinel saves its state\n" +
			"there. Any directive can be given as an option, with two leading dashes. A\n" +
			"final - reads more directives from standard input. If a file has the name of a\n" +
			"subcommand, the file takes precedence.",
		Example: `  # Create a group on three hosts
  gosentinel init mymaster 10.0.0.1 10.0.0.2 10.0.0.3
  gosentinel apply mymaster

  # On a host with a Sentinel, check the group
  gosentinel status mymaster

  # Start a Sentinel
  gosentinel /etc/redis/sentinel.conf

  # Override directives of the file
  gosentinel /etc/redis/sentinel.conf --port 26380 --loglevel verbose

  # Add a master at startup
  gosentinel sentinel.conf --sentinel monitor mymaster 127.0.0.1 6379 2

  # The redis-server form is also accepted
  gosentinel /etc/redis/sentinel.conf --sentinel`,
		DisableFlagParsing:         true,
		CompletionOptions:          cobra.CompletionOptions{DisableDefaultCmd: true},
		SilenceUsage:               true,
		SuggestionsMinimumDistance: 2,
		Run:                        func(*cobra.Command, []string) { start() },
	}
	root.AddCommand(versionCommand(), replayCommand(), proxyCommand(), CheckConfigCommand(), mergeConfigCommand(), CompletionCommand())
	root.AddCommand(initCommand(), applyCommand(), serverCommand(), readyCommand(), copyBinaryCommand(), checkWriteCommand())
	root.AddCommand(installProxyCommand(), restartProxiesCommand(), uploadBackupsCommand())
	root.AddCommand(Commands()...)
	root.SetHelpFunc(func(c *cobra.Command, _ []string) { fmt.Fprint(c.OutOrStdout(), helpText(c)) })
	root.SetHelpCommand(helpCommand())
	root.InitDefaultHelpCmd()
	renameExamples(root, name)
	acceptCommonForms(root)
	return root
}

// renameExamples puts the installed name into the examples of c and its subcommands.
func renameExamples(c *cobra.Command, name string) {
	c.Example = strings.ReplaceAll(c.Example, defaultName+" ", name+" ")
	for _, sub := range c.Commands() {
		renameExamples(sub, name)
	}
}

// parentCommand makes c a command that only groups subcommands. Without one, it fails
// with a usage error; cobra would print the help and report success.
func parentCommand(c *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	names := make([]string, len(subcommands))
	for i, sub := range subcommands {
		names[i] = sub.Name()
	}
	c.AddCommand(subcommands...)
	// Parsing options here would blame one of them when the subcommand is what is missing.
	c.DisableFlagParsing, c.Args = true, cobra.ArbitraryArgs
	c.Flags().Bool("help", false, "show this help")
	c.RunE = func(c *cobra.Command, args []string) error {
		if slices.Contains(args, "--help") || slices.Equal(args, []string{"-h"}) {
			return c.Help()
		}
		problem := "missing subcommand"
		if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
			problem = fmt.Sprintf("unknown subcommand %q", args[0])
		}
		last := len(names) - 1
		return &failure{statusUsage, fmt.Errorf("%s: put %s or %s directly after '%s'", problem, strings.Join(names[:last], ", "), names[last], c.Name())}
	}
	return c
}

// versionCommand tells which program this is.
func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Long: "Prints the gosentinel version, the Redis version that it is compatible with,\n" +
			"and the Go version and platform. For Redis Sentinel's format, use --version.",
		Example: "  gosentinel version",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			revision := ""
			if daemon.Revision != "" {
				revision = ", revision " + daemon.Revision
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "gosentinel %s%s, compatible with Redis %s, %s %s/%s\n",
				daemon.Version, revision, conf.RedisVersion, runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
