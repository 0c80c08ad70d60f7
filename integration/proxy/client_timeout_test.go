package proxy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// connectLimit is how long the proxy waits for a connection attempt after the hold has ended.
const connectLimit = time.Second

// durationIn returns the number that a pattern's group matches in a file.
func durationIn(t *testing.T, path, pattern, unit string) time.Duration {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(content)
	require.NotNil(t, match, "%s has no match for %s", path, pattern)
	d, err := time.ParseDuration(string(match[1]) + unit)
	require.NoError(t, err)
	return d
}

// downAfterOfInit returns the setting from which the proxies of a new group derive their hold.
func downAfterOfInit(t *testing.T, bed *testbed.Bed) time.Duration {
	t.Helper()
	cmd := exec.Command(bed.Programs.Ours, "init", "mm", "192.0.2.1", "192.0.2.2", "192.0.2.3") // it only writes files
	cmd.Dir = bed.Dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	path := filepath.Join(bed.Dir, "mm/sentinel.conf")
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NotRegexp(t, `(?m)^#gosentinel proxy \S+ hold `, string(content), "give this test's proxy that hold too")
	return durationIn(t, path, `(?m)^sentinel down-after-milliseconds mm (\d+)$`, "ms")
}

// With the guide's minimum timeout, a client learns the outcome of a held request, even if no failover
// ends the hold. With a shorter one, its request can run after the call has failed.
//
// Rule: P-39, P-54.
func TestClientTimeoutOfTheGuide(t *testing.T) {
	t.Parallel()
	const guide, row = "../../docs/guides/clients.md", "\\| Group from `init` \\| "
	hold := durationIn(t, guide, row+`([\d.]+) s \|`, "s")
	minimum := durationIn(t, guide, row+`[\d.]+ s \| ([\d.]+) s \|`, "s")
	require.Greater(t, minimum, hold+connectLimit)

	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: downAfterOfInit(t, bed)})
	d := open(t, bed, c.Sentinels)
	advised, impatient := d.client(t), d.client(t)
	fixture.Until(t, patience, func() error {
		_, err := advised.Do("SET", "ready", "1")
		return err
	})
	maintenance := func(state ...string) {
		fixture.Until(t, patience, func() error {
			_, err := c.Sentinels[0].Do(append([]string{"SENTINEL", "MAINTENANCE", c.Name}, state...)...)
			return err
		})
	}
	maintenance("ON", "600") // delays the failover
	old, err := c.Master()
	require.NoError(t, err)
	old.Kill()
	// A write that the proxy sends before it notices the crash would close the client. A read is held.
	_, err = advised.Do("GET", "ready")
	require.ErrorContains(t, err, "LOADING")

	advised.Timeout = minimum
	began := time.Now()
	_, err = advised.Do("INCR", "refused")
	require.ErrorContains(t, err, "command not executed", "the guide's timeout must outlast the hold")
	require.InDelta(t, hold.Seconds(), time.Since(began).Seconds(), connectLimit.Seconds(), "the guide's hold")

	impatient.Timeout = 100 * time.Millisecond
	_, err = impatient.Do("INCR", "timed-out")
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	maintenance("OFF")
	v, err := advised.Do("INCR", "awaited")
	require.NoError(t, err)
	require.EqualValues(t, 1, v.Int)

	impatient.Timeout = patience
	_, err = impatient.Receive()
	require.NoError(t, err)
	require.Equal(t, "1", text(t, advised, "GET", "timed-out"), "the call that timed out has run")
	require.Empty(t, text(t, advised, "GET", "refused"))
}
