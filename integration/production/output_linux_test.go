package production

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

var updateManual = flag.Bool("update-manual", false, "rewrite the manual's console blocks that differ from the real output")

// settleTime is how long an output must stay the same before it is written to a page. Sentinels
// refresh INFO every 10 s, so a shorter time could record a passing state.
const settleTime = 12 * time.Second

// variableParts matches what differs between two runs of the same scenario.
var variableParts = []struct {
	pattern *regexp.Regexp
	mask    string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(Z|[+-]\d\d:\d\d)`), "TIME"},
	{regexp.MustCompile(`TIME/\d+/\d+`), "POSITION"},
	{regexp.MustCompile(`\b\d+(\.\d+)? ?(ms|s|min)\b`), "DURATION"},
	// A failover on a busy machine adds periods to the journal.
	{regexp.MustCompile(`(?m)(^ +TIME +TIME .*\n)+`), "PERIODS\n"},
	// The derived limit depends on the machine.
	{regexp.MustCompile(`\d+% of [\d.]+ \w+|maxmemory \d+mb`), "LIMIT"},
	{regexp.MustCompile(`\b\d+(\.\d+)? ([kKM]i?)?B\b|offset \d+`), "SIZE"},
	{regexp.MustCompile(`(gosentinel|redis) \d+\.\d+\.\S+`), "$1 VERSION"},
	{regexp.MustCompile(`\b[0-9a-f]{8}\b`), "ID"},
	{regexp.MustCompile(`(epoch|:6379) +\d+\b( +\d/\d)?`), "$1 EPOCH$2"},
	// Timing and random IDs decide the leader, the next master and the order of updates.
	{regexp.MustCompile(`(fail over to|EPOCH, for|Updating|TIME on) (10\.\S+|itself)`), "$1 ADDRESS"},
	{regexp.MustCompile(`(?m) *(next master)?$`), ""},
	{regexp.MustCompile(` +`), " "},
}

// loggedStep matches a step of apply in a log. A terminal, which the manual shows, keeps none.
var loggedStep = regexp.MustCompile(`(?m)^\[\w+\] .*\n`)

func maskVariableParts(output string) string {
	for _, part := range variableParts {
		output = part.pattern.ReplaceAllString(output, part.mask)
	}
	return output
}

// example is a console block of the manual: a command after "$ ", followed by its output.
type example struct {
	page, heading string
}

// split returns the text of the example's block, and the page before and after it.
func (e example) split(t *testing.T) (before, block, after string) {
	page := read(t, "../../"+e.page)
	pattern := regexp.MustCompile("(?ms)^#+ " + regexp.QuoteMeta(e.heading) + "\n.*?^```console\n(.*?)^```$")
	at := pattern.FindStringSubmatchIndex(page)
	require.NotNil(t, at, "%s has no console block under %q", e.page, e.heading)
	return page[:at[2]], page[at[2]:at[3]], page[at[3]:]
}

func (e example) command(t *testing.T) string {
	_, block, _ := e.split(t)
	line, _, _ := strings.Cut(block, "\n")
	return strings.TrimPrefix(line, "$ ")
}

// compare checks the example against a command's output, or updates its page.
func (e example) compare(t *testing.T, command, output string) error {
	before, shown, after := e.split(t)
	actual := "$ " + command + "\n" + output
	if *updateManual {
		return os.WriteFile("../../"+e.page, []byte(before+actual+after), 0o644)
	}
	if maskVariableParts(shown) != maskVariableParts(actual) {
		return fmt.Errorf("%s shows under %q:\n%s\n-update-manual would write:\n%s", e.page, e.heading, shown, actual)
	}
	return nil
}

// withManualAddresses gives the hosts the addresses that they have in the manual.
func (s *site) withManualAddresses(output string) string {
	const manual = "10.0.0."
	network := strings.TrimRight(s.hosts[0].IP, "0123456789")
	// An address in a table keeps the width of its column.
	cell := regexp.MustCompile(regexp.QuoteMeta(network) + `[\d:]+  `)
	output = cell.ReplaceAllString(output, "$0"+strings.Repeat(" ", len(network)-len(manual)))
	return strings.ReplaceAll(output, network, manual)
}

// showState repeats the example's command on the first host until the page shows its output. The
// output must contain state, so that an update cannot record an error message.
func (s *site) showState(e example, state string) (output string) {
	first, command := s.hosts[0], e.command(s.t)
	var previous string
	var changed time.Time
	fixture.Until(s.t, patience, func() error {
		// The pages show the first host as the master, and a busy machine can cause a failover.
		if s.master() != first {
			_, err := s.try("console " + first.IP + " gosentinel failover mymaster --yes --to " + first.IP + ":6379")
			return errors.Join(errors.New("the first host is not the master"), err)
		}
		output = s.withManualAddresses(first.run(command + " || test $? = 1"))
		if masked := maskVariableParts(output); masked != previous {
			previous, changed = masked, time.Now()
		}
		if !strings.Contains(output, state) {
			return fmt.Errorf("the output of %q lacks %q:\n%s", command, state, output)
		}
		if *updateManual && time.Since(changed) < settleTime {
			return fmt.Errorf("the output of %q keeps changing:\n%s", command, output)
		}
		return e.compare(s.t, command, output)
	})
	return output
}

// prompt runs a command of the first host in a terminal, declines, and returns the output up to the question.
func (s *site) prompt(command string) string {
	const question = "Type yes:"
	output := s.run("export -f console", fmt.Sprintf(`echo no | SHELL=/bin/bash script --quiet --echo never --command %q /dev/null`,
		fmt.Sprintf("console %s %q", s.hosts[0].IP, command)))
	before, _, found := strings.Cut(strings.ReplaceAll(output, "\r", ""), question)
	require.True(s.t, found, output)
	return before + question + "\n"
}

// The console blocks of the manual show what the commands print in a group from init.
func TestManualShowsRealOutput(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	s.run(s.commands("Create the group")...)
	s.awaitReady(s.hosts[:3]...)
	s.showState(example{"README.md", "gosentinel"}, "ready: 1 of 1")
	s.showState(example{"docs/guides/hosts.md", "Check the group"}, "ready: 1 of 1")

	s.run(s.commands("Change a setting")[0])
	change := example{"docs/guides/operations.md", "Change a setting"}
	require.NoError(t, change.compare(t, change.command(t), s.withManualAddresses(loggedStep.ReplaceAllString(s.run(change.command(t)), ""))))

	s.run("echo 'maxmemory 0' >>mymaster/server.conf", apply)
	s.showState(example{"docs/guides/troubleshooting.md", "Read the output of doctor"}, "[memory]")
	s.run("sed -i '/^maxmemory 0/d' mymaster/server.conf", apply)

	s.showFlush()

	// After a power cut, the connection errors would depend on the neighbour cache.
	s.hosts[2].BeginShutdown()
	s.hosts[2].AwaitShutdown()
	s.showState(example{"docs/guides/troubleshooting.md", "The master is down but no failover happened"}, "2 of 3 Sentinels usable")
}

// showFlush flushes two keys, and brings them back from the append-only file.
func (s *site) showFlush() {
	first := s.hosts[0]
	s.run(first.admin("6380", "MSET cart:1 book cart:2 pen"))
	first.run("sleep 2") // the journal lists a range only once a second has ended
	require.Equal(s.t, "OK\n", s.run(first.admin("6380", "FLUSHDB")))
	journal := s.showState(example{"docs/guides/backup.md", "Find the time"}, "gosentinel restore")
	restore, at := example{"docs/guides/backup.md", "Return the whole group"}, regexp.MustCompile(`--at \S+`)
	command := at.ReplaceAllString(restore.command(s.t), at.FindString(journal))
	require.NoError(s.t, restore.compare(s.t, command, s.withManualAddresses(s.prompt(command))))

	first.script(strings.Join(s.commands("Recover from a mistaken flush"), "\n") + " --yes")
	require.Equal(s.t, "book\npen\n", s.run(first.admin("6380", "MGET cart:1 cart:2")))
	s.awaitReady(s.hosts[:3]...)
}
