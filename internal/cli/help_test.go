package cli

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon"
	"gosentinel/internal/proxy/proxyd"
)

var subcommandNames = strings.Fields("ack apply backup check-config check-write cli completion config copy-binary doctor events explain failover finish-migration forget help history import init install-proxy journal maintenance master merge-config proxy ready replay restart-proxies restore server status version wait")

// runMain runs the whole program in process; args[0] is its name.
func runMain(args ...string) (status int, stdout, stderr string) {
	var out, errs bytes.Buffer
	status = Main(args, daemon.Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	return status, out.String(), errs.String()
}

func requireFitsTerminal(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(line), 80, line)
	}
}

// Rule: C-41, O-60.
func TestHelpListsSubcommands(t *testing.T) {
	t.Chdir(t.TempDir())
	status, help, errs := runMain("redis-sentinel", "help")
	require.Zero(t, status, errs)
	require.True(t, strings.HasPrefix(help, "Usage: redis-sentinel /path/to/sentinel.conf [options] [-]\n"), help)
	var listed []string
	for _, m := range regexp.MustCompile(`(?m)^  ([a-z-]+)  +[A-Z]`).FindAllStringSubmatch(help, -1) {
		listed = append(listed, m[1])
	}
	require.ElementsMatch(t, subcommandNames, listed)
	require.Contains(t, help, "\nSet up a group:\n  init ")
	for _, c := range Root(nil).Commands() {
		require.Equal(t, !c.Hidden, slices.Contains(listed, c.Name()), c.Name())
	}
	requireFitsTerminal(t, help)
	for _, flag := range []string{"-h", "--help"} {
		status, out, errs := runMain("redis-sentinel", flag)
		require.Equal(t, 1, status)
		require.Empty(t, out)
		require.Equal(t, help, errs)
	}
}

// Every subcommand has examples under the installed name, and every example parses.
//
// Rule: O-60.
func TestSubcommandHelp(t *testing.T) {
	t.Chdir(t.TempDir())
	names := slices.Clone(subcommandNames)
	for _, parent := range Root(nil).Commands() {
		for _, c := range parent.Commands() {
			names = append(names, parent.Name()+" "+c.Name())
		}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			status, help, errs := runMain(strings.Fields("/usr/bin/redis-sentinel " + name + " --help")...)
			require.Zero(t, status, errs)
			_, same, _ := runMain(strings.Fields("/usr/bin/redis-sentinel help " + name)...)
			require.Equal(t, help, same)
			requireFitsTerminal(t, help)
			_, examples, _ := strings.Cut(strings.ReplaceAll(help, "\\\n", ""), "\nExamples:\n")
			require.NotContains(t, examples, "gosentinel ")
			found := regexp.MustCompile(`redis-sentinel `+name+`\b([^\n>)]*)`).FindAllStringSubmatch(examples, -1)
			require.NotEmpty(t, found)
			for _, m := range found {
				args := strings.Fields(m[1])
				if name != "proxy" {
					c, args, err := Root(nil).Find(append(strings.Fields(name), args...))
					require.NoError(t, err, m[0])
					c.SetIn(strings.NewReader("password"))
					require.NoError(t, c.ParseFlags(args), m[0])
					require.NoError(t, c.ValidateArgs(c.Flags().Args()), m[0])
				} else if strings.HasPrefix(args[0], "--") {
					_, err := proxyd.Parse(args)
					require.NoError(t, err, m[0])
				}
			}
		})
	}
}

func TestProxyHelpListsOptions(t *testing.T) {
	t.Chdir(t.TempDir())
	_, help, _ := runMain("gosentinel", "proxy", "-h")
	help = strings.Join(strings.Fields(help), " ")
	require.Contains(t, help, "(default: 10000)")
	for _, o := range proxyd.Options() {
		want := "--" + o.Name + " " + o.Value + " " + o.Description
		if o.Default != "" {
			want += " (default: " + o.Default + ")"
		}
		require.Contains(t, help, want)
	}
}

// Rule: R-12.
func TestDirectoryDoesNotHideASubcommand(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range subcommandNames {
		require.NoError(t, os.Mkdir(name, 0o755))
		status, out, errs := runMain("gs", name, "--help")
		require.Zero(t, status, "%s: %s%s", name, out, errs)
		require.Contains(t, out, "Usage:")
	}
}

// Rule: R-12.
func TestMistypedSubcommand(t *testing.T) {
	t.Chdir(t.TempDir())
	for typed, want := range map[string]string{
		"stauts": "Did you mean 'gs status'?\n",
		"check":  "Did you mean 'gs check-config' or 'gs check-write'?\n",
		"DOCTOR": "Did you mean 'gs doctor'?\n",
		"x\x1bc": `"x\x1bc" is neither a configuration file nor a subcommand.` + "\nRun 'gs help' to list the subcommands.\n",
	} {
		status, out, errs := runMain("gs", typed)
		require.Equal(t, 1, status)
		require.Contains(t, out, "Fatal error, can't open config file")
		require.Contains(t, errs, want)
	}
	for _, path := range []string{"./stauts", "status.conf"} {
		_, _, errs := runMain("gs", path)
		require.Empty(t, errs, "a path gets no suggestion")
	}
	status, _, errs := runMain("gs", "help", "failovr")
	require.Equal(t, 2, status)
	require.Contains(t, errs, "Did you mean 'gs failover'?")

	for _, file := range []string{"stauts", "help"} {
		require.NoError(t, os.WriteFile(file, []byte("no-such-directive\n"), 0o600))
		_, _, errs = runMain("gs", file)
		require.Contains(t, errs, ">>> 'no-such-directive'", "the daemon reads an existing file")
		require.NotContains(t, errs, "subcommand")
	}
}

// Rule: O-60.
func TestInstalledName(t *testing.T) {
	t.Chdir(t.TempDir())
	for argv0, want := range map[string]string{
		"/usr/bin/redis-sentinel": "redis-sentinel", "./gosentinel-0.2": "gosentinel-0.2",
		"": "gosentinel", "/": "gosentinel", "-x": "gosentinel", "a b": "gosentinel", "a;b": "gosentinel", "$(a)": "gosentinel",
		"a\x1b[2J": "gosentinel", "a\n": "gosentinel", strings.Repeat("a", 65): "gosentinel",
	} {
		status, _, errs := runMain(argv0, "failover")
		require.Equal(t, 2, status)
		require.Equal(t, "Error: missing argument MASTER\nRun '"+want+" failover --help' for usage.\n", errs)
		_, script, _ := runMain(argv0, "completion", "bash")
		require.Contains(t, script, "-F __start_"+want+" "+want+"\n")
	}
}

func TestYesHasItsShortForm(t *testing.T) {
	for _, parent := range Root(nil).Commands() {
		for _, c := range append(slices.Clone(parent.Commands()), parent) {
			require.Equal(t, c.Flags().Lookup("yes"), c.Flags().ShorthandLookup("y"), c.CommandPath())
		}
	}
}
