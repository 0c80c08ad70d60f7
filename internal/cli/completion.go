package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// CompletionCommand prints what a shell needs to complete the command line.
//
// Rule: O-60.
func CompletionCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print a shell completion script",
		Long: "Prints a script that completes subcommands, options and master names. Load it\n" +
			"from the shell's startup file, or save it in the shell's completion directory.",
		Example: `  # Enable completion in the current bash session
  source <(gosentinel completion bash)

  # Install it for fish
  gosentinel completion fish > ~/.config/fish/conf.d/sentinel.fish`,
		Args:      cobra.MatchAll(arguments(0, "bash|zsh|fish"), cobra.OnlyValidArgs),
		ValidArgs: []cobra.Completion{"bash", "zsh", "fish"},
		RunE: func(c *cobra.Command, args []string) error {
			switch out := c.OutOrStdout(); args[0] {
			case "bash":
				return c.Root().GenBashCompletionV2(out, true)
			case "zsh":
				return c.Root().GenZshCompletion(out)
			case "fish":
				return c.Root().GenFishCompletion(out, true)
			}
			return fmt.Errorf("unsupported shell %q: use bash, zsh or fish", args[0])
		},
	}
	wrongUsage(c)
	return c
}
