package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
	"gosentinel/internal/readlimit"
)

// usualConfig is where Debian's package has the file.
const usualConfig = "/etc/redis/sentinel.conf"

// configCheck is one call of check-config.
type configCheck struct {
	file   string // "-" = standard input
	going  string // the original that it goes back to; "" = none
	strict bool
	output string
	user   string
}

// CheckConfigCommand judges a sentinel.conf as a start would, without one.
//
// Rule: O-75, O-76.
func CheckConfigCommand() *cobra.Command {
	var check configCheck
	c := &cobra.Command{
		Use:   "check-config [FILE]",
		Short: "Say what is wrong with a sentinel.conf, all of it, before a start does",
		Long: "Reads FILE (by default " + usualConfig + ", with - standard input) as a start would and tells\n" +
			"each error and each line that is allowed and probably not meant. It changes nothing.\n\n" +
			"Exit status: 0 a start would take the file; 1 it would not; 2 wrong usage.",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			check.file = usualConfig
			if len(args) == 1 {
				check.file = args[0]
			}
			err := check.run(cmd.InOrStdin(), cmd.OutOrStdout())
			var f *failure
			cmd.SilenceErrors = errors.As(err, &f) && f.why == nil
			return err
		},
	}
	f := c.Flags()
	f.StringVar(&check.going, "for", "", "also tell what this original would refuse: "+strings.Join(conf.OriginalNames(), ", "))
	f.BoolVar(&check.strict, "strict", false, "take warnings for errors in the exit status")
	f.StringVarP(&check.output, "output", "o", "text", "text or json")
	f.StringVar(&check.user, "user", "", "the user that the Sentinel runs as, who must be able to write the file")
	complete(c, "for", conf.OriginalNames())
	wrongUsage(c)
	return c
}

// complete gives the shell the words that a flag takes.
func complete(c *cobra.Command, flag string, words []string) {
	// It fails only for a flag that is not there, or has words already.
	_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

func (c *configCheck) run(in io.Reader, out io.Writer) error {
	original, known := conf.FindOriginal(c.going)
	if c.going != "" && !known {
		return &failure{statusUsage, fmt.Errorf("--for takes %s, not %q", strings.Join(conf.OriginalNames(), ", "), c.going)}
	}
	if c.output != "text" && c.output != "json" {
		return &failure{statusUsage, fmt.Errorf("-o takes text or json, not %q", c.output)}
	}
	var report *conf.Report
	name := c.file
	if name == "-" {
		text, err := readlimit.Stream(in, conf.MaxSize)
		if err != nil {
			return fmt.Errorf("read standard input: %w", err)
		}
		report, name = daemon.CheckConfig("", text), "<stdin>"
	} else {
		report = daemon.CheckConfig(name, nil)
		if err := c.checkFile(report); err != nil {
			return err
		}
	}
	if known {
		report.For(original)
	}
	problems := inOrder(report.Problems, name)
	if err := writeProblems(out, problems, c.output); err != nil {
		return err
	}
	if report.Failed() || c.strict && len(problems) > 0 {
		return &failure{status: statusNotSo}
	}
	return nil
}

// inOrder sorts problems as the files are read from top to bottom, what is about the
// whole first, and names the main file.
func inOrder(problems []conf.Problem, main string) []conf.Problem {
	problems = slices.Clone(problems)
	slices.SortStableFunc(problems, func(a, b conf.Problem) int {
		return cmp.Or(strings.Compare(a.File, b.File), a.Line-b.Line, a.Column-b.Column)
	})
	for i := range problems {
		problems[i].File = cmp.Or(problems[i].File, main)
	}
	return problems
}

// writeProblems tells them to people or to programs.
func writeProblems(out io.Writer, problems []conf.Problem, form string) error {
	if form == "json" {
		return writeJSON(out, append([]conf.Problem{}, problems...)) // none are a list too
	}
	var b strings.Builder
	for _, p := range problems {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ":%d:%d", p.Line, max(p.Column, 1))
		}
		fmt.Fprintf(&b, ": %s: %s [%s]\n", p.Severity, printable(p.Message), p.Code)
		if p.Line > 0 {
			fmt.Fprintf(&b, "    %s\n    %s\n", printable(p.Text), underline(p))
		}
		if p.Hint != "" {
			fmt.Fprintf(&b, "  hint: %s\n", p.Hint)
		}
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// underline is the carets that stand under the words in question; tabs stay tabs.
func underline(p conf.Problem) string {
	var b strings.Builder
	column := 0
	for _, r := range p.Text {
		column++
		switch {
		case column >= p.EndColumn:
			return b.String()
		case column >= p.Column:
			b.WriteByte('^')
		case r == '\t':
			b.WriteByte('\t')
		default:
			b.WriteByte(' ')
		}
	}
	return b.String()
}

// printable is text in which no byte of a file commands the terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\t' || r == 0x7f || r >= 0x80 && r < 0xa0 {
			return '?'
		}
		return r
	}, s)
}
