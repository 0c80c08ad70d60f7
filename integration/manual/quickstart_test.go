package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

var examplePort = regexp.MustCompile(`\b2?63\d\d\b`)

// Every block of the quickstart runs once, in order, and has the result that the page describes.
//
// Rule: O-60.
func TestQuickstart(t *testing.T) {
	t.Parallel()
	const secondPart = "Start the servers, the Sentinel and the proxy"
	blocks := readGuide(t, "quickstart.md").blocks
	split := 0
	for blocks[split].heading != secondPart {
		split++
	}
	for _, part := range []struct {
		name   string
		blocks []block
		want   map[string]string // a pattern for the output of the last block under a heading
	}{
		{"three Sentinels", blocks[:split], map[string]string{
			"Start the Sentinels":      `mymaster +ready`,
			"Cause a failover":         `^hello\n$`,
			"Find out why it happened": `(?s)leader.*down-after.*elected`,
			"Restart the old master":   `master_link_status:up`,
		}},
		{"proxy", blocks[split:], map[string]string{"Fail over behind the proxy": `^hello\ntcp_port:6381`}},
	} {
		t.Run(part.name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			ports := map[string]string{}
			local := func(text string) string {
				return examplePort.ReplaceAllStringFunc(text, func(port string) string {
					if ports[port] == "" {
						ports[port] = strconv.Itoa(bed.Port())
					}
					return ports[port]
				})
			}
			t.Cleanup(func() { logFiles(t, filepath.Join(bed.Dir, "quickstart.*")) })
			sh := newShell(t, bed)
			sh.run(local(defaultPort("26379")))
			outputs := map[string]string{}
			for _, b := range part.blocks {
				if b.heading == "Clean up" {
					t.Run("redis-py example", func(t *testing.T) {
						fixture.Needs(t, exec.Command("/usr/bin/python3", "-c", "import redis.sentinel").Run() == nil, "python3-redis")
						example := readGuide(t, "clients.md").block("Sentinel-aware libraries", "python")
						out, err := exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", local(example)).CombinedOutput()
						require.NoError(t, err, "%s", out)
						require.Equal(t, "b'hello'\n", string(out))
					})
				}
				outputs[b.heading] = sh.run(local(b.text))
			}
			for heading, pattern := range part.want {
				require.Regexp(t, local(pattern), outputs[heading], heading)
			}
			require.Empty(t, sh.run("jobs -pr"), "the clean-up left processes running")
			require.Empty(t, sh.run("ls"), "the clean-up left files")
		})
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
