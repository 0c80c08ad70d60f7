package integration

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// series are those of an exposition whose names begin so, with their values; labels
// are in order.
func series(t *testing.T, port int, prefix string) map[string]string {
	t.Helper()
	answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port))
	if err != nil {
		return nil // it is starting
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	all := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, rest, labelled := strings.Cut(line, "{")
		if !strings.HasPrefix(line, prefix) {
			continue
		}
		if !labelled {
			name, rest, _ = strings.Cut(strings.TrimSpace(line), " ")
			all[name] = rest
			continue
		}
		labels, value, _ := strings.Cut(rest, "} ")
		sorted := strings.Split(labels, `",`)
		for i := range sorted {
			sorted[i] = strings.TrimSuffix(sorted[i], `"`)
		}
		slices.Sort(sorted)
		all[name+" "+strings.Join(sorted, " ")] = strings.TrimSpace(value)
	}
	return all
}

// Who moves from redis_exporter to our own door finds each series that it had, with
// the same value: in a calm, while the master is down, and behind a switch.
//
// Rule: O-24.
func TestMetricsAreThoseOfTheExporter(t *testing.T) {
	t.Parallel()
	exporter, err := exec.LookPath("prometheus-redis-exporter")
	fixture.Needs(t, err == nil, "prometheus-redis-exporter")
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 3 * time.Second})
	master, err := c.Master()
	require.NoError(t, err)
	ours, theirs := bed.Port(), bed.Port()
	s, err := bed.Sentinel("watched", testbed.SentinelOptions{Lines: []string{
		// It sees the master down long before the others do, so there is a time in which it is.
		fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds mm 200",
		fmt.Sprintf("#gosentinel http %d", ours),
	}})
	require.NoError(t, err)
	_, err = bed.Program("exporter", exporter, "-redis.addr", fmt.Sprintf("redis://127.0.0.1:%d", s.Port), "-web.listen-address", fmt.Sprintf("127.0.0.1:%d", theirs))
	require.NoError(t, err)
	alike := func(status string) error {
		has := series(t, ours, "redis_sentinel_")
		seen := false
		for name, value := range series(t, theirs, "redis_sentinel_") {
			if has[name] != value {
				return fmt.Errorf("%s is %q, the exporter says %q", name, has[name], value)
			}
			seen = seen || strings.Contains(name, status)
		}
		if !seen {
			return fmt.Errorf("the exporter knows nothing of %s", status)
		}
		return nil
	}
	fixture.Until(t, 30*time.Second, func() error { return alike(`master_status="ok`) })
	master.Kill()
	fixture.Until(t, 30*time.Second, func() error { return alike(`master_status="sdown`) })
	next, err := c.Agree(master, 30*time.Second)
	require.NoError(t, err)
	fixture.Until(t, 30*time.Second, func() error { return alike(`master_address="` + next.Addr()) })
}
