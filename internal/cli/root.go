package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
)

// Root is the drop-in invocation, which calls start, with the sub-commands under
// it.
//
// Rule: R-12.
func Root(start func()) *cobra.Command {
	root := &cobra.Command{
		Use:   "redis-sentinel <sentinel.conf> [--<directive> <value> …]",
		Short: "Watch Redis and Valkey masters and fail them over",
		Long: "Watches masters and their replicas, agrees with its peers that a master is down,\n" +
			"promotes the best replica and tells the clients. The command line, the file, the\n" +
			"commands and the events are those of redis-sentinel; gosentinel.conf(5) has the\n" +
			"settings that it has not.\n\n" +
			"A first argument that is the name of a sub-command, and of no file, is that one.",
		DisableFlagParsing: true,
		CompletionOptions:  cobra.CompletionOptions{DisableDefaultCmd: true},
		SilenceUsage:       true,
		Run:                func(*cobra.Command, []string) { start() },
	}
	root.SetHelpCommand(&cobra.Command{Use: "no-help", Hidden: true})
	root.AddCommand(versionCommand(), replayCommand(), proxyCommand(), CheckConfigCommand(), CompletionCommand())
	root.AddCommand(Commands()...)
	return root
}

// versionCommand tells which program this is.
func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  cobra.NoArgs,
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
