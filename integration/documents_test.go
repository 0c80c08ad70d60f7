package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// typed is a line of a page that somebody is to type at a Sentinel.
var typed = regexp.MustCompile(`(?m)^ {4}((?:bin/)?redis-sentinel|redis-cli|curl) (.*)$`)

// elsewhere are those that need more than a deployment, by what is in them, and where
// they are tried.
var elsewhere = []string{
	"proxy ",             // integration/proxy
	"gosentinel-trace",   // TestRecordedFailoverReplays
	"replay ",            // the same
	"api/v1/events",      // it does not end: web.TestStream
	"FORGET",             // names who is gone: sentinel.TestForgetReplica
	"SENTINEL MONITOR",   // sentinel.TestMonitor
	"-s /run",            // proxyd's control socket: integration/proxy
	"SENTINEL SET",       // settings that need values of one's own
	"gosentinel_version", // a file of Debian's package: TestRollingReplacementAndReturn
}

// What the pages say one should type works as it stands, but for ports and paths.
//
// Rule: O-60.
func TestCommandsOfThePages(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Name: "mymaster"})
	master := must(c.Master())
	door := bed.Port()
	s := must(bed.Sentinel("documents", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mymaster %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds mymaster 1000", fmt.Sprintf("#gosentinel http %d", door),
	}}))
	fixture.Until(t, 30*time.Second, func() error {
		status, out, errs := invoke(t, s, "status")
		if status != 0 {
			return fmt.Errorf("%s%s", out, errs)
		}
		return nil
	})
	// Something has to have happened that can be explained.
	require.Equal(t, "OK", must(s.Do("SENTINEL", "FAILOVER", "mymaster")).Str)
	fixture.Until(t, 30*time.Second, func() error {
		if status, out, errs := invoke(t, s, "explain", "mymaster", "--last", "1"); status != 0 || !strings.Contains(out, "switched") {
			return fmt.Errorf("%s%s", out, errs)
		}
		return nil
	})
	pages := []string{"../README.md"}
	more, err := filepath.Glob("../docs/*/*.md")
	require.NoError(t, err)
	tried := 0
	for _, page := range append(pages, more...) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, m := range typed.FindAllStringSubmatch(string(text), -1) {
			line := m[1] + " " + m[2]
			if strings.HasSuffix(page, "/cli.md") || strings.Contains(page, "/spec/") || strings.Contains(page, "/adr/") || strings.HasSuffix(page, "/cluster.md") || containsAny(line, elsewhere) {
				continue
			}
			line = strings.NewReplacer("-p 26379", "-p "+strconv.Itoa(s.Port), "127.0.0.1:36379", "127.0.0.1:"+strconv.Itoa(door), "/etc/redis/sentinel.conf", s.Conf,
				"curl -s", "curl -sf", " --user redis", "").Replace(line)
			if strings.HasSuffix(m[1], "redis-sentinel") {
				line = fixture.Programs.Ours + strings.TrimPrefix(line, m[1])
				if !strings.Contains(line, "check-config") && !strings.Contains(line, "--config") {
					line += " -p " + strconv.Itoa(s.Port)
				}
			}
			out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
			if !strings.Contains(line, " doctor") { // it finds that all is on one host
				require.NoError(t, err, "%s: %s\n%s", page, line, out)
			}
			require.NotRegexp(t, `(?m)^(\(error\)|ERR|Error:|Usage:)`, string(out), "%s: %s", page, line)
			tried++
		}
	}
	require.Greater(t, tried, 15)
}

func containsAny(line string, parts []string) bool {
	for _, p := range parts {
		if strings.Contains(line, p) {
			return true
		}
	}
	return false
}
