package cli

import (
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/sys/children"
)

// proxyCommand runs the proxy as a standalone process.
//
// Rule: P-7, P-8.
func proxyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "proxy [FILE] [--<option> <value>...]",
		Short: "Run a proxy that routes clients to the current master",
		Long: "Gives applications one stable address that routes to the current master, or to\n" +
			"a Redis Cluster. It requires --listen or --tls-listen, and either --master with\n" +
			"--sentinel, or --cluster or --cluster-shard.\n\n" +
			"FILE contains the same options, one per line, without the dashes. The command\n" +
			"line is applied after FILE. SIGHUP reloads the configuration.",
		Example: `  # Route to the master that the Sentinels report
  gosentinel proxy --listen 127.0.0.1:6380 --master mymaster \
      --sentinel 10.0.0.11:26379 10.0.0.12:26379

  # Serve a Redis Cluster to clients without cluster support
  gosentinel proxy --listen 127.0.0.1:6380 --cluster 10.0.0.1:6379

  # Read the options from a file
  gosentinel proxy /etc/redis/proxy.conf`,
		DisableFlagParsing: true, // values may be several, as in sentinel.conf
		RunE: func(cmd *cobra.Command, args []string) error {
			// Flag parsing is disabled, so cobra does not see a request for help.
			if slices.Contains(args, "--help") || len(args) > 0 && args[0] == "-h" {
				return cmd.Help()
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			log := slog.New(slog.NewTextHandler(cmd.OutOrStdout(), nil))
			set, err := proxyd.ParseAtStart(ctx, args, log)
			if ctx.Err() != nil {
				return nil // a stop is no failure
			}
			if err != nil {
				return err
			}
			children.ReapIfInit()
			return proxyd.Run(ctx, set, reloaded(args, log), log)
		},
	}
}

// reloaded reads the settings again at each SIGHUP.
func reloaded(args []string, log *slog.Logger) <-chan proxyd.Settings {
	hup, next := make(chan os.Signal, 1), make(chan proxyd.Settings)
	signal.Notify(hup, syscall.SIGHUP)
	go func() {
		for range hup {
			set, err := proxyd.Parse(args)
			if err != nil {
				log.Warn("configuration reload failed; keeping the current settings", "error", err)
				continue
			}
			next <- set
		}
	}()
	return next
}
