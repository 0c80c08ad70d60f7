package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// Rule: G-84.
func (w *world) ack() *cobra.Command {
	c := &cobra.Command{
		Use:   "ack MASTER",
		Short: "Acknowledge lost writes or a reached failover limit",
		Long: "Clears the finding lost-writes, and resets the count of failover-limit, so that\n" +
			"a failover that it has blocked starts. The Sentinel passes this on to its peers.",
		Example: "  gosentinel ack mymaster",
		Args:    arguments(0, "MASTER"),
	}
	return w.command(c, func(ctx context.Context, s *session, args []string) error {
		s.useSentinelOf(ctx, args[0])
		_, err := s.Ask(ctx, s.first, "SENTINEL", "ACK", args[0])
		if err != nil && survey.Code(err) == "" {
			return noSentinelError(err)
		}
		if err != nil {
			return &failure{statusNotSo, fmt.Errorf("cannot acknowledge %q: %w", args[0], err)}
		}
		return s.printReport(admin.NewReport([]admin.Result{{Address: s.first, Result: admin.Changed, Detail: "passed on to its peers"}}), nil)
	})
}
