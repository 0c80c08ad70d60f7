package cli

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"gosentinel/internal/proxy/proxyd"
)

// helpWidth is the number of terminal columns that help text may use.
const helpWidth = 80

// helpCommand replaces cobra's, which treats an unknown subcommand as an argument of
// the root command and so would neither fail nor make a suggestion.
func helpCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "help [SUBCOMMAND...]",
		Short:   "Show help for a subcommand",
		Long:    "Lists the subcommands, or shows the options and examples of one.",
		Example: "  gosentinel help\n  gosentinel help failover\n  gosentinel help config set",
		Args:    arguments(2),
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
			topic, err := helpTopic(c.Root(), args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			for _, sub := range topic.Commands() {
				if !sub.Hidden {
					names = append(names, sub.Name())
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, args []string) error {
			topic, err := helpTopic(c.Root(), args)
			if err != nil {
				return &failure{statusUsage, err}
			}
			return topic.Help()
		},
	}
	wrongUsage(c)
	return c
}

// helpTopic returns the command that a path of subcommand names leads to.
func helpTopic(topic *cobra.Command, path []string) (*cobra.Command, error) {
	for _, name := range path {
		sub := subcommand(topic, name)
		switch {
		case sub != nil:
			topic = sub
		case topic.HasParent():
			return nil, fmt.Errorf("'%s' has no subcommand %q", topic.CommandPath(), name)
		default:
			return nil, fmt.Errorf("unknown subcommand %q. %s", name, suggestion(topic, name))
		}
	}
	return topic, nil
}

// helpGroups orders the subcommands by task. A test checks that each is listed once.
var helpGroups = []struct{ title, names string }{
	{"Set up a group", "init apply import"},
	{"Inspect and diagnose", "status doctor explain history events check-config replay"},
	{"Operate", "cli failover maintenance ack config master forget finish-migration merge-config"},
	{"Back up and undo", "backup restore journal"},
	{"Services, probes and containers", "proxy install-proxy restart-proxies server ready wait check-write copy-binary"},
	{"Other", "help version completion"},
}

func subcommandLine(c *cobra.Command) string { return fmt.Sprintf("  %-17s %s\n", c.Name(), c.Short) }

// subcommandList describes each subcommand of c in one line.
func subcommandList(c *cobra.Command) string {
	var b strings.Builder
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			b.WriteString(subcommandLine(sub))
		}
	}
	return b.String()
}

// helpText returns the help page of the root command or of a subcommand.
func helpText(c *cobra.Command) string {
	if !c.HasParent() {
		return rootHelp(c)
	}
	usage := c.Parent().CommandPath() + " " + c.Use
	if c.HasSubCommands() {
		return fmt.Sprintf("Usage: %s ...\n\n%s\n\nSubcommands:\n%s\nExamples:\n%s\n\nRun '%s <subcommand> --help' for its options.\n",
			usage, c.Long, subcommandList(c), c.Example, c.CommandPath())
	}
	var options string
	if c.Name() == "proxy" {
		options = proxyOptions()
	} else {
		c.InitDefaultHelpFlag()
		options = c.Flags().FlagUsagesWrapped(helpWidth)
		if !strings.Contains(usage, "[options]") {
			usage += " [options]"
		}
	}
	return fmt.Sprintf("Usage: %s\n\n%s\n\nExamples:\n%s\n\nOptions:\n%s", usage, c.Long, c.Example, options)
}

// rootHelp lists Redis Sentinel's usage forms and the subcommands.
//
// Rule: C-41.
func rootHelp(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, `Usage: %[1]s /path/to/sentinel.conf [options] [-]
       %[1]s <subcommand> [options]
       %[1]s -v or --version
       %[1]s -h or --help
       %[1]s --test-memory <megabytes>
       %[1]s --check-system
`, root.Name())
	for _, group := range helpGroups {
		fmt.Fprintf(&b, "\n%s:\n", group.title)
		for name := range strings.FieldsSeq(group.names) {
			b.WriteString(subcommandLine(subcommand(root, name)))
		}
	}
	fmt.Fprintf(&b, "\n%s\n\nExamples:\n%s\n\nRun '%s help <subcommand>' for its options and examples.\n", root.Long, root.Example, root.Name())
	return b.String()
}

// proxyOptions formats the proxy's option table. These options are not cobra flags,
// because they can take several values, as directives in sentinel.conf do.
func proxyOptions() string {
	var b strings.Builder
	for _, o := range proxyd.Options() {
		text := o.Description
		if o.Default != "" {
			text += " (default: " + o.Default + ")"
		}
		fmt.Fprintf(&b, "  --%s %s\n%s", o.Name, o.Value, wrap(text, "        "))
	}
	return b.String()
}

// wrap breaks text into indented lines of at most helpWidth columns.
func wrap(text, indent string) string {
	return strings.Join(wrapWords(strings.Fields(text), indent, indent, helpWidth), "\n") + "\n"
}

// wrapWords fills lines of at most width columns. A longer word gets a line of its own.
func wrapWords(words []string, firstIndent, indent string, width int) []string {
	lines := []string{firstIndent}
	for k, word := range words {
		last := &lines[len(lines)-1]
		switch {
		case k == 0:
			*last += word
		case utf8.RuneCountInString(*last+" "+word) > width:
			lines = append(lines, indent+word)
		default:
			*last += " " + word
		}
	}
	return lines
}
