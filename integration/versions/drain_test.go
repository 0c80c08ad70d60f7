package versions

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const drainPatience = time.Minute

// failover runs the subcommand without a terminal.
func failover(t *testing.T, s *testbed.Sentinel, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	cmd := exec.CommandContext(t.Context(), fixture.Programs.Ours, append([]string{"failover", "-p", strconv.Itoa(s.Port), "--timeout", "1m"}, args...)...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		require.NoError(t, err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// countWrites appends to a list on r. Its result waits until a write fails, and returns how many were acknowledged.
func countWrites(t *testing.T, r *testbed.Redis) (count func() int) {
	t.Helper()
	w := testbed.StartWriter(testbed.WriterOptions{
		Key: "writes", Connect: testbed.Connector(r.Addr(), drainPatience), Pace: time.Millisecond, RetryPace: time.Hour,
	})
	t.Cleanup(w.Abort)
	require.NoError(t, w.AwaitProgress(1, drainPatience))
	return func() int {
		fixture.Until(t, drainPatience, func() error {
			if len(w.Failures()) == 0 {
				return errors.New("the former master still accepts writes")
			}
			return nil
		})
		return len(w.Acknowledged())
	}
}

// During a rolling upgrade the master stays on the old version for as long as a replica runs it.
//
// Rule: G-88, G-89.
func TestDrainDuringUpgrade(t *testing.T) {
	t.Parallel()
	older, newer := fixture.Server(t, "redis-6.2"), fixture.Server(t, "redis-8")
	bed := fixture.BedOf(t, older)
	server := func(name string, release testbed.Programs, master *testbed.Redis, priority string) *testbed.Redis {
		bed.Programs = release
		r, err := bed.Redis(name, testbed.RedisOptions{Master: master, Lines: []string{"replica-priority " + priority}})
		require.NoError(t, err)
		return r
	}
	first := server("first", older, nil, "0")
	second, upgraded := server("second", older, first, "20"), server("upgraded", newer, first, "10")
	for _, r := range []*testbed.Redis{second, upgraded} {
		fixture.Until(t, drainPatience, func() error { return r.Follows(first.Addr()) })
	}
	s := start(t, bed, testbed.Ours, fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", first.Port))
	fixture.Until(t, drainPatience, func() error { return s.Sees("mm", 2, 0) })

	count := countWrites(t, first)
	status, out, errs := failover(t, s, "--from", fmt.Sprint("localhost:", first.Port))
	require.Zero(t, status, out+errs)
	require.NoError(t, second.IsMaster(), "the upgraded replica has the better priority, but the other could not follow it")
	require.NotContains(t, errs, "Warning")
	require.EqualValues(t, count(), must(t, second, "LLEN writes").Int)

	status, out, errs = failover(t, s, "--from", second.Addr())
	require.Zero(t, status, out+errs)
	require.NoError(t, upgraded.IsMaster())
	require.Contains(t, errs, second.Addr()+" runs Redis 6.2 and cannot reliably replicate from Redis 8")

	// The reason for the warning: the older server cannot load the newer snapshot.
	fresh := server("fresh", older, upgraded, "0")
	fixture.Logged(t, fresh.Process, "Can't handle RDB format version")
}

// A master does not move to a healthy replica that runs an older version.
//
// Rule: G-89.
func TestDrainRefusesDowngrade(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "redis-6.2"))
	older, err := bed.Redis("older", testbed.RedisOptions{})
	require.NoError(t, err)
	bed.Programs = fixture.Server(t, "redis-8")
	newer, err := bed.Redis("newer", testbed.RedisOptions{Master: older})
	require.NoError(t, err)
	fixture.Until(t, drainPatience, func() error { return newer.Follows(older.Addr()) })

	// The roles are swapped without a Sentinel, because its CLIENT KILL can force
	// a full synchronization (G-36), which the older server cannot complete.
	fixture.Until(t, drainPatience, func() error {
		_, err := older.Do("FAILOVER", "TO", newer.Host, strconv.Itoa(newer.Port))
		return err
	})
	fixture.Until(t, drainPatience, func() error { return older.Follows(newer.Addr()) })

	s := start(t, bed, testbed.Ours, fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", newer.Port))
	fixture.Until(t, drainPatience, func() error {
		if status, _, errs := failover(t, s, "--from", newer.Addr(), "--dry-run"); status != 1 || !strings.Contains(errs, "--allow-downgrade") {
			return errors.New(errs)
		}
		return nil
	})
}

// Rule: G-88, O-60.
func TestCoordinatedThroughValkeySentinel(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.BedOf(t, fixture.Server(t, "valkey")), testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Original}, DownAfter: 30 * time.Second})
	s := c.Sentinels[0]
	status, _, errs := failover(t, s, "mm", "--to", c.Redis[1].Addr(), "--yes")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "runs Valkey Sentinel 9")

	status, out, errs := failover(t, s, "mm", "--coordinated", "--yes")
	require.Zero(t, status, errs)
	require.Contains(t, out, c.Redis[1].Addr()+" replaced "+c.Redis[0].Addr())

	status, out, errs = failover(t, s, "--from", c.Redis[1].Addr())
	require.Zero(t, status, out+errs)
	require.NoError(t, c.Redis[0].IsMaster())
}
