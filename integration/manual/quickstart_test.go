package manual

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

var (
	examplePort = regexp.MustCompile(`\b2?63\d\d\b`)
	anyNumber   = regexp.MustCompile(`\b\d+\b`)
)

// Every command block of the quickstart runs once, in order, and prints the lines that the page shows below it.
//
// Rule: O-60.
func TestQuickstart(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	toLocal, toPage := map[string]string{}, map[string]string{}
	local := func(text string) string {
		return examplePort.ReplaceAllStringFunc(text, func(port string) string {
			if toLocal[port] == "" {
				toLocal[port] = strconv.Itoa(bed.Port())
				toPage[toLocal[port]] = port
			}
			return toLocal[port]
		})
	}
	withPagePorts := func(text string) string {
		return anyNumber.ReplaceAllStringFunc(text, func(n string) string { return cmp.Or(toPage[n], n) })
	}
	t.Cleanup(func() { logFiles(t, filepath.Join(bed.Dir, "quickstart.*")) })
	sh := newShell(t, bed)
	sh.run(local(defaultPort("26379")))

	var output string
	outputs := map[string]string{}
	for _, b := range readGuide(t, "quickstart.md").blocks {
		if b.language == "text" {
			requireShownLines(t, b, output)
			continue
		}
		require.Equal(t, "sh", b.language, b.heading)
		script := local(b.text)
		switch b.heading {
		case "Check the group with doctor":
			script = "status=0; " + strings.TrimSpace(script) + " || status=$?; [ $status = 1 ]"
		case "Clean up":
			t.Run("redis-py example", func(t *testing.T) {
				fixture.Needs(t, exec.Command("/usr/bin/python3", "-c", "import redis.sentinel").Run() == nil, "python3-redis")
				example := readGuide(t, "clients.md").block("Sentinel-aware libraries", "python")
				out, err := exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", local(example)).CombinedOutput()
				require.NoError(t, err, "%s", out)
				require.Equal(t, "b'hello'\n", string(out))
			})
		}
		output = withPagePorts(sh.run(script))
		outputs[b.heading] = output
	}
	serverPort := regexp.MustCompile(`tcp_port:\d+`)
	require.NotEqual(t, serverPort.FindString(outputs["Write through the proxy"]), serverPort.FindString(outputs["Kill the master"]),
		"the proxy still routes to the killed master")
	require.Empty(t, sh.run("jobs -pr"), "the clean-up left processes running")
	require.Empty(t, sh.run("ls"), "the clean-up left files")
}

// variableParts matches what differs between two runs of the quickstart.
var variableParts = []struct {
	pattern *regexp.Regexp
	mask    string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT\S+ \S+`), "TIME, REPORT"},
	{regexp.MustCompile(`-?\d+(\.\d+)? m?s\b`), "DURATION"},
	{regexp.MustCompile(`gosentinel \d\S+ +[0-9a-f]{8}`), "VERSION ID"},
	// Timing and random IDs decide the master, the leader and the number of elections and votes.
	{regexp.MustCompile(`\b638[0-2]\b`), "SERVER"},
	{regexp.MustCompile(`(epoch|SERVER) +\d+\b`), "$1 EPOCH"},
	{regexp.MustCompile(`[23] of 3`), "MOST of 3"},
	// Some checks apply only to some server versions.
	{regexp.MustCompile(`\d+ (findings|checks|incomplete)`), "COUNT $1"},
}

// maskedLines returns the lines of a text without their variable parts and their alignment.
func maskedLines(text string) (lines []string) {
	for _, part := range variableParts {
		text = part.pattern.ReplaceAllString(text, part.mask)
	}
	for line := range strings.Lines(text) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

// requireShownLines checks that the output has the lines of a block in their order. It may have
// others between them, such as Bash's report of a killed job.
func requireShownLines(t *testing.T, shown block, output string) {
	t.Helper()
	rest := maskedLines(output)
	for _, line := range maskedLines(shown.text) {
		if line == "..." {
			continue
		}
		at := slices.Index(rest, line)
		require.NotEqual(t, -1, at, "under %q, the page shows the line %q, but the output is:\n%s", shown.heading, line, output)
		rest = rest[at+1:]
	}
}

// defaultPort defines a shell function that makes port the CLI's default. An explicit -p
// comes later on the command line and wins.
func defaultPort(port string) string {
	return `gosentinel() {
	case $1 in
	status|explain|history|events|failover|doctor) command gosentinel "$1" -p ` + port + ` "${@:2}" ;;
	config|maintenance|forget) command gosentinel "$1" "$2" -p ` + port + ` "${@:3}" ;;
	*) command gosentinel "$@" ;;
	esac
}`
}

// logFiles prints the logs of processes that a page started in the directories that match dir, if the test has failed.
func logFiles(t *testing.T, dir string) {
	if !t.Failed() {
		return
	}
	top, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	nested, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
	for _, path := range append(top, nested...) {
		text, _ := os.ReadFile(path)
		t.Logf("--- %s\n%s", path, text[max(0, len(text)-3000):])
	}
}
