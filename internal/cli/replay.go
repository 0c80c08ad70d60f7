package cli

import (
	"github.com/spf13/cobra"

	"gosentinel/internal/trace"
)

// replayCommand replays a file that --gosentinel-trace has recorded.
func replayCommand() *cobra.Command {
	var o trace.ReportOptions
	c := &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay a recording and list its events",
		Long: "Re-executes a recording made with --gosentinel-trace FILE and lists its events.\n" +
			"FILE.1 holds what came before FILE.\n\n" +
			"If this executable made the recording, replay stops with exit code 1 at the first\n" +
			"step that has a different result. A recording of another build is re-executed as\n" +
			"far as the results match; the rest is shown as recorded, with exit code 0.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Path = args[0]
			return trace.Report(cmd.OutOrStdout(), o)
		},
	}
	f := c.Flags()
	f.StringVar(&o.Until, "until", "", "stop at `+12.3s` from the beginning, a record's number or an event's name")
	f.BoolVar(&o.Dump, "dump", false, "show the whole state there; for another build, also every record")
	f.BoolVar(&o.Explain, "explain", false, "show there why each decision was taken")
	f.BoolVar(&o.Strict, "strict", false, "fail where a recording of another build cannot be re-executed")
	return c
}
