package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/localproxy"
)

var errNeedsRoot = errors.New("this command manages a systemd service; run it with sudo")

// Rule: M-69.
func installProxyCommand() *cobra.Command {
	var o localproxy.Options
	c := &cobra.Command{
		Use:   "install-proxy FILE",
		Short: "Install and start the proxy of an application host",
		Long: "Tries proxy-NAME.conf from a group's clients directory, copies it to\n" +
			"/etc/gosentinel, and starts the service gosentinel-proxy@NAME. If that is\n" +
			"running, it takes the new file and keeps its addresses and its clients.",
		Example: "  sudo gosentinel install-proxy proxy-mymaster.conf",
		Args:    arguments(0, "FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if os.Geteuid() != 0 {
				return errNeedsRoot
			}
			listen, err := localproxy.Install(c.Context(), args[0], o)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), "The proxy listens on "+strings.Join(listen, " and ")+", and starts at boot.")
			return err
		},
	}
	c.Flags().StringArrayVar(&o.Listen, "listen", nil, "listen on this `ADDRESS` instead; repeatable, and kept by later installs")
	c.Flags().BoolVar(&o.Force, "force", false, "skip the trial, and replace another group's file of the same name")
	c.Flags().DurationVar(&o.Timeout, "timeout", 10*time.Second, "wait this long for the trial to reach the master")
	wrongUsage(c)
	return c
}

// Rule: M-69.
func restartProxiesCommand() *cobra.Command {
	var reloading string
	c := &cobra.Command{
		Use:   "restart-proxies",
		Short: "Restart this host's proxy services, and keep their clients",
		Long: "Moves each running gosentinel-proxy@ service to the installed program with a\n" +
			"hot restart. A package upgrade runs this command.",
		Example: "  sudo gosentinel restart-proxies",
		Args:    arguments(0),
		RunE: func(c *cobra.Command, _ []string) error {
			if reloading != "" {
				return localproxy.ExecReload(c.Context(), reloading)
			}
			if os.Geteuid() != 0 {
				return errNeedsRoot
			}
			names, failures := localproxy.Running(c.Context())
			for _, name := range names {
				err := localproxy.Restart(c.Context(), name)
				if err != nil {
					failures = errors.Join(failures, err)
					continue
				}
				fmt.Fprintln(c.OutOrStdout(), "Restarted gosentinel-proxy@"+name+".")
			}
			return failures
		},
	}
	c.Flags().StringVar(&reloading, "exec-reload", "", "run as the ExecReload command of the service gosentinel-proxy@`NAME`")
	_ = c.Flags().MarkHidden("exec-reload") // the flag exists
	wrongUsage(c)
	return c
}
