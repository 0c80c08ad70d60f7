package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/sys/readlimit"
)

// usualConfig is where Debian's package has the file.
const usualConfig = "/etc/redis/sentinel.conf"

// configCheck is one call of check-config.
type configCheck struct {
	file    string // "-" = standard input
	going   string // the original that it goes back to; "" = none
	strict  bool
	output  string
	user    string
	proxy   bool
	options []string // of the daemon or the proxy, after --
}

// CheckConfigCommand judges a sentinel.conf as a start would, without one.
//
// Rule: O-75, O-76.
func CheckConfigCommand() *cobra.Command {
	var check configCheck
	c := &cobra.Command{
		Use:   "check-config [FILE] [-- <startup options>]",
		Short: "Validate a sentinel.conf or a proxy file without starting it",
		Long: "Reads FILE, and the files that it names, as a Sentinel or a proxy does at\n" +
			"startup. Reports every error, and warns about lines that are valid but\n" +
			"probably unintended. It changes no file and opens no port.\n" +
			"FILE defaults to " + usualConfig + "; use - for standard input.\n\n" +
			"Exit status: 0 valid; 1 invalid; 2 usage error.",
		Example: `  # Check the file, and the permissions of the service user
  gosentinel check-config /etc/redis/sentinel.conf --user redis

  # Before a rollback, check that Redis Sentinel 7.0 accepts it
  gosentinel check-config /etc/redis/sentinel.conf --for redis-7.0

  # Check the file of a proxy that gets its listener on the command line
  gosentinel check-config /etc/gosentinel/proxy-app.conf -- --listen fd:3`,
		Args: func(cmd *cobra.Command, args []string) error {
			files, _ := cutStartupOptions(cmd, args)
			return arguments(1)(cmd, files)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			check.file = usualConfig
			args, check.options = cutStartupOptions(cmd, args)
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
	f.StringVar(&check.going, "for", "", "also report lines that this `version` of Redis Sentinel rejects: "+strings.Join(conf.OriginalNames(), ", "))
	f.BoolVar(&check.proxy, "proxy", false, "read FILE as a proxy's file; by default its content decides")
	f.BoolVar(&check.strict, "strict", false, "exit with status 1 on warnings too")
	f.StringVarP(&check.output, "output", "o", "text", "output `format`: text or json")
	f.StringVar(&check.user, "user", "", "check that this operating system `user` can access every file that startup needs")
	complete(c, "for", conf.OriginalNames())
	wrongUsage(c)
	return c
}

// cutStartupOptions splits off the options that follow --.
func cutStartupOptions(cmd *cobra.Command, args []string) (files, options []string) {
	at := cmd.ArgsLenAtDash()
	if at < 0 {
		return args, nil
	}
	for at < len(args) && !strings.HasPrefix(args[at], "--") { // as in `check-config -- FILE`
		at++
	}
	return args[:at], args[at:]
}

// complete gives the shell the words that a flag takes.
func complete(c *cobra.Command, flag string, words []string) {
	// It fails only for a flag that is not there, or has words already.
	_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

func (c *configCheck) run(in io.Reader, out io.Writer) error {
	original, known := conf.FindOriginal(c.going)
	if c.going != "" && !known {
		return &failure{statusUsage, fmt.Errorf("--for must be one of %s, not %q", strings.Join(conf.OriginalNames(), ", "), c.going)}
	}
	if c.output != "text" && c.output != "json" {
		return &failure{statusUsage, fmt.Errorf("-o must be text or json, not %q", c.output)}
	}
	report, err := c.read(in)
	if err != nil {
		return err
	}
	name := c.file
	if name == "-" {
		name = "<stdin>"
	}
	if known {
		report.For(original)
		report.IgnoredBy(original)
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

// read checks the file as what it is: a sentinel.conf or a proxy's file.
func (c *configCheck) read(in io.Reader) (*conf.Report, error) {
	var text []byte
	var err error
	if c.file == "-" {
		if text, err = readlimit.Stream(in, conf.MaxSize); err != nil {
			return nil, fmt.Errorf("cannot read standard input: %w", err)
		}
	} else if info, statErr := os.Stat(c.file); c.proxy || statErr == nil && info.Mode().IsRegular() { // a pipe can be read only once
		if text, err = readlimit.File(c.file, conf.MaxSize); err != nil && c.proxy {
			return nil, err
		}
	}
	switch {
	case c.proxy || proxyd.IsFile(string(text)):
		return c.checkProxy(string(text))
	case c.file == "-":
		report, uses := daemon.CheckConfigFiles("", text, c.options...)
		return report, c.checkAccess(report, uses)
	}
	report, uses := daemon.CheckConfigFiles(c.file, nil, c.options...)
	err = c.checkAccess(report, uses)
	if err != nil {
		return nil, err
	}
	return report, c.checkFile(report)
}

// checkProxy reports what `gosentinel proxy` would refuse.
//
// Rule: O-75.
func (c *configCheck) checkProxy(text string) (*conf.Report, error) {
	if c.going != "" {
		return nil, &failure{statusUsage, errors.New("--for does not apply to a proxy's file")}
	}
	report := conf.NewReport(text)
	set, problems := proxyd.Read(c.file, text, c.options)
	for _, p := range problems {
		report.Reject(&conf.FatalError{Line: p.Line, Message: p.Message})
	}
	if len(problems) == 0 {
		if err := set.CheckFiles(); err != nil {
			report.Reject(&conf.FatalError{Message: err.Error()})
		}
	}
	report.ReviewProxyDurations()
	paths := set.TLS.Files()
	if c.file != "-" {
		paths = append(paths, c.file)
	}
	for _, file := range set.SecretFiles() {
		report.ReviewSecretFile(file)
		paths = append(paths, file.Path)
	}
	var uses []daemon.FileUse
	for _, path := range paths {
		if path != "" {
			uses = append(uses, daemon.FileUse{Path: path, Access: daemon.NeedRead})
		}
	}
	return report, c.checkAccess(report, uses)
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
