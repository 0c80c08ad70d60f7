package cli

import (
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"gosentinel/internal/proxyd"
)

// proxyCommand is one address before a master, wherever that is.
//
// Rule: P-7, P-8.
func proxyCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "proxy [file] --listen <address>:<port> (--master <name> --sentinel <host>:<port> … | --cluster <host>:<port> …)",
		Short:              "One address for applications, before whichever instance is the master, or before a Redis Cluster",
		DisableFlagParsing: true, // values may be several, as in sentinel.conf
		RunE: func(cmd *cobra.Command, args []string) error {
			set, err := proxyd.Parse(args)
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			log := slog.New(slog.NewTextHandler(cmd.OutOrStdout(), nil))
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
				log.Warn("the settings stay as they were", "error", err)
				continue
			}
			next <- set
		}
	}()
	return next
}
