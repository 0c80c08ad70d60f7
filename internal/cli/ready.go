package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gosentinel/internal/syntax"
)

const (
	probeTimeout  = 3 * time.Second
	maxProbeReply = 16 << 10
)

// Rule: M-11.
func readyCommand() *cobra.Command {
	var probes []string
	var wait time.Duration
	c := &cobra.Command{
		Use:   "ready",
		Short: "Check that this host's supervised server is ready",
		Long: "Queries /readyz over plain HTTP. A server is ready when a majority of the\n" +
			"Sentinels count it as the master or as in sync. With a profile from 'init', it\n" +
			"also checks the host's Sentinel and proxy.\n\n" +
			"Exit status: 0 ready; 1 not ready; 2 usage error; 4 timed out.",
		Example: "  gosentinel ready --wait 10m",
		Args:    arguments(0),
		RunE: func(c *cobra.Command, _ []string) error {
			err := applyProfile(c)
			if err != nil {
				return &failure{statusUsage, err}
			}
			addresses, err := syntax.Addresses(probes, 0)
			if err == nil && len(addresses) == 0 {
				err = errors.New("expected host:port")
			}
			if err != nil {
				return &failure{statusUsage, fmt.Errorf("--probe: %w", err)}
			}
			return awaitReady(c, addresses, wait)
		},
	}
	c.Flags().StringArrayVar(&probes, "probe", []string{defaultProbe}, "HTTP `host:port` of a supervisor, Sentinel or proxy; repeatable")
	c.Flags().DurationVar(&wait, "wait", 0, "keep checking for up to this `duration`")
	registerProfile(c)
	wrongUsage(c)
	return c
}

func awaitReady(c *cobra.Command, addresses []syntax.Address, wait time.Duration) error {
	deadline := time.Now().Add(wait)
	var reportedAt time.Time
	for {
		err := probeAll(c.Context(), addresses)
		switch {
		case err == nil:
			_, err = fmt.Fprintln(c.OutOrStdout(), "ready")
			return err
		case wait <= 0:
			return &failure{statusNotSo, err}
		case time.Now().After(deadline):
			return &failure{statusTimeout, fmt.Errorf("timed out after %s: %w", shortDuration(wait), err)}
		case time.Since(reportedAt) > progressPeriod:
			reportedAt = time.Now()
			c.PrintErrln(printable("Waiting: " + err.Error()))
		}
		err = sleepFor(c.Context(), restartPoll)
		if err != nil {
			return err
		}
	}
}

// probeAll returns the first failure.
func probeAll(ctx context.Context, addresses []syntax.Address) error {
	// This transport ignores HTTP_PROXY.
	client := http.Client{Timeout: probeTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, address := range addresses {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address.String()+"/readyz", nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return fmt.Errorf("%s does not respond; check that its service is running: %w", address, errors.Unwrap(err))
		}
		body, _ := io.ReadAll(io.LimitReader(response.Body, maxProbeReply)) // the status decides
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s is not ready: %s", address, strings.Join(strings.Fields(string(body)), " "))
		}
	}
	return nil
}
