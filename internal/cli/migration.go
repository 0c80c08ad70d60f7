package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/transfer"
)

// Rule: CL-64.
func (w *world) finishMigration() *cobra.Command {
	var o transferCommand
	var replace bool
	c := &cobra.Command{
		Use:   "finish-migration CLUSTER",
		Short: "Finish a slot migration that was interrupted",
		Long: "Moves the remaining keys of each open slot to its target, and only then assigns\n" +
			"the slot. Clients can stay connected. It stops at a key that both ends have.\n" +
			"The source connects to the target with this command's login.\n" +
			"It is safe to interrupt and repeat the command.",
		Example: "  gosentinel finish-migration shop",
		Args:    arguments(0, "CLUSTER"),
	}
	c.Flags().BoolVar(&replace, "replace", false, "if both ends have a key, discard the target's copy")
	c.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not prompt for confirmation")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the slots and their targets, and change nothing")
	return o.command(w, c, func(ctx context.Context, g *transfer.Group, _ []string) (any, []string, error) {
		finished, err := g.FinishMigrations(ctx, replace)
		var text []string
		for _, f := range finished {
			text = append(text, fmt.Sprintf("Slot %d now belongs to %s; moved %s.", f.Slot, f.Target, plural.Count(f.Keys, "key")))
		}
		if text == nil {
			text = []string{"No node reports an open slot. Nothing was changed.",
				`If both ends of a migration have failed over, see "Finish an interrupted migration" in the cluster guide.`}
		}
		return map[string]any{"slots": finished}, text, err
	})
}
