package cli

import (
	"github.com/spf13/cobra"

	"gosentinel/internal/daemon/trace"
)

// replayCommand replays a file that --gosentinel-trace has recorded.
func replayCommand() *cobra.Command {
	var o trace.ReportOptions
	c := &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay a recording and list its events",
		Long: "Re-executes a recording made with --gosentinel-trace FILE and lists its events.\n" +
			"FILE.1 holds the records that precede FILE.\n\n" +
			"If this executable made the recording, replay stops with exit status 1 at the\n" +
			"first step that has a different result. A recording from another build is\n" +
			"re-executed as far as the results match; the rest is shown as recorded, with\n" +
			"exit status 0.",
		Example: `  # List the recorded events
  gosentinel replay sentinel.trace

  # Stop when the master is declared down, and explain the state
  gosentinel replay sentinel.trace --until +odown --explain`,
		Args: arguments(0, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Path = args[0]
			return trace.Report(cmd.OutOrStdout(), o)
		},
	}
	f := c.Flags()
	f.StringVar(&o.Until, "until", "", "stop at this `position`: a time offset (+12.3s), a record number or an event name")
	f.BoolVar(&o.Dump, "dump", false, "print the full state at the stop position; for another build, also every record")
	f.BoolVar(&o.Explain, "explain", false, "explain each master's state at the stop position")
	f.BoolVar(&o.Strict, "strict", false, "fail if a recording from another build cannot be re-executed")
	return c
}
