package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// typeCommand runs a command line with input, requires an exit status, and returns the output.
func typeCommand(t *testing.T, want int, input, format string, args ...any) string {
	t.Helper()
	line := fmt.Sprintf(format, args...)
	cmd := exec.CommandContext(t.Context(), fixture.Programs.Ours, strings.Fields(line)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if _, hasExited := errors.AsType[*exec.ExitError](err); !hasExited {
		require.NoError(t, err)
	}
	require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s\n%s", line, out)
	return string(out)
}

// fieldOnEach returns one field of a master on each Sentinel, or - where it is not monitored.
func fieldOnEach(sentinels []*testbed.Sentinel, master, field string) string {
	var values []string
	for _, s := range sentinels {
		state, err := s.State(master)
		if err != nil {
			state = map[string]string{field: "-"}
		}
		values = append(values, state[field])
	}
	return strings.Join(values, " ")
}

// Sentinels that cannot log in to a master never meet through it.
//
// Rule: O-12, O-110.
func TestGroupCommandsLookThroughAllMasters(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Ours, testbed.Original, testbed.Ours}})
	second, err := bed.Redis("second", testbed.RedisOptions{Pass: "hunter2"})
	require.NoError(t, err)
	for _, s := range c.Sentinels[:2] {
		_, err = s.Do("SENTINEL", "MONITOR", "second", "127.0.0.1", strconv.Itoa(second.Port), "2")
		require.NoError(t, err)
	}
	first, unrelated := c.Sentinels[0].Addr(), c.Sentinels[2].Addr()

	out := typeCommand(t, 1, "", "status second --sentinel %s", first)
	require.Contains(t, out, c.Sentinels[1].Addr())
	require.NotContains(t, out, unrelated)
	require.NotContains(t, typeCommand(t, 1, "", "status --json --sentinel %s", first), "does not monitor")
	typeCommand(t, 0, "hunter2", "config set second down-after 4s auth-pass - --sentinel %s", unrelated)
	require.Equal(t, "4000 4000 -", fieldOnEach(c.Sentinels, "second", "down-after-milliseconds"))
	typeCommand(t, 0, "", "config diff second --sentinel %s", first)
	for _, line := range []string{"explain second", "failover second --dry-run"} {
		out = typeCommand(t, 1, "", "%s --sentinel %s", line, unrelated) // it has no replica
		require.NotContains(t, out, "does not monitor", line)
	}

	c.Sentinels[2].Kill()
	require.Contains(t, typeCommand(t, 5, "", "config set second down-after 5s --sentinel %s", first), "--skip-sentinel "+unrelated)
	typeCommand(t, 5, "", "maintenance off second --sentinel %s", first)
	typeCommand(t, 1, "", "master remove second --sentinel %s", first)
	typeCommand(t, 0, "", "config set second down-after 5s --sentinel %s --skip-sentinel %s", first, unrelated)
	typeCommand(t, 5, "", "config set mm down-after 50s --sentinel %s --skip-sentinel %s", first, unrelated)
	typeCommand(t, 0, "", "forget replica second 127.0.0.1:1 --sentinel %s", first)
}

// Rule: O-115, O-116.
func TestAddAndRemoveMaster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsOriginal(t)
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{Pass: "hunter2"})
	require.NoError(t, err)
	replica, err := bed.Redis("replica", testbed.RedisOptions{Pass: "hunter2", Master: master})
	require.NoError(t, err)
	var sentinels []*testbed.Sentinel
	var addresses []string
	for i, o := range []testbed.SentinelOptions{
		{Kind: testbed.Ours}, {Kind: testbed.Original}, {Kind: testbed.Ours, Lines: []string{"sentinel state-config-file " + filepath.Join(bed.Dir, "state.conf")}},
	} {
		s, err := bed.Sentinel("sentinel"+strconv.Itoa(i), o)
		require.NoError(t, err)
		sentinels, addresses = append(sentinels, s), append(addresses, s.Addr())
	}
	all, at := strings.Join(addresses, ","), master.Addr()
	restartAll := func() {
		for _, s := range sentinels {
			s.Kill()
			require.NoError(t, s.Up())
		}
	}

	for _, tc := range []struct{ line, password, sentinels, want string }{
		{at + " auth-pass -", "hunter2", addresses[0], "List all Sentinels"},
		{at + " auth-pass -", "hunter2", all + ",127.0.0.1:" + strconv.Itoa(bed.Port()), "every Sentinel must respond"},
		{at, "", all, "requires a password"},
		{at + " auth-pass - --force", "wrong", all, "rejects the login"},
		{replica.Addr() + " auth-pass -", "hunter2", all, "is a replica of " + at},
		{addresses[0], "", all, "is not a Redis or Valkey master"},
		{at + " auth-pass - quorum 4", "hunter2", all, "would prevent every failover"},
		{at + " auth-pass - max-lag 1mb", "hunter2", all, "does not support gosentinel-max-lag"},
		{"localhost:" + strconv.Itoa(master.Port), "", all, "does not resolve host names"},
		{at + " auth-pass - notification-script /bin/true", "hunter2", all, "not attempted"},
	} {
		require.Contains(t, typeCommand(t, 1, tc.password, "master add orders %s --sentinel %s", tc.line, tc.sentinels), tc.want)
		require.Equal(t, "- - -", fieldOnEach(sentinels, "orders", "quorum"), tc.line)
	}
	add := "master add orders " + at + " auth-pass - down-after 4s --sentinel "
	require.Contains(t, typeCommand(t, 0, "hunter2", "%s --dry-run", add+all), "planned")
	require.Equal(t, "- - -", fieldOnEach(sentinels, "orders", "quorum"))

	// An interrupted run has reached one Sentinel.
	_, err = sentinels[0].Do("SENTINEL", "MONITOR", "orders", "127.0.0.1", strconv.Itoa(master.Port), "2")
	require.NoError(t, err)
	require.Contains(t, typeCommand(t, 1, "", "config set orders down-after 4s --sentinel %s", addresses[0]), "knows no other Sentinel")
	require.NotContains(t, typeCommand(t, 0, "hunter2\r\n", "%s", add+all), "hunter2")
	require.Equal(t, "2 2 2", fieldOnEach(sentinels, "orders", "num-other-sentinels"))
	require.Equal(t, "2 2 2", fieldOnEach(sentinels, "orders", "quorum"))
	restartAll()
	require.Equal(t, "4000 4000 4000", fieldOnEach(sentinels, "orders", "down-after-milliseconds"))
	typeCommand(t, 0, "hunter2", "%s", add+addresses[1])
	require.Contains(t, typeCommand(t, 1, "", "master add orders %s --sentinel %s", replica.Addr(), all), "already monitors orders at "+at)
	require.Contains(t, typeCommand(t, 1, "", "master add again %s --sentinel %s", at, all), "as orders")

	file := filepath.Join(bed.Dir, "proxy.conf")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "master orders\nsentinel %s\nlisten 127.0.0.1:%d\n", addresses[0], bed.Port()), 0o600))
	proxy, err := bed.Program("proxy", bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)
	operatorOf(t, sentinels[0]).sees("standalone", "status", "orders")
	require.Contains(t, typeCommand(t, 1, "", "master remove orders --sentinel %s", addresses[1]), "a proxy on 127.0.0.1 routes to orders")
	typeCommand(t, 0, "", "master remove orders --force --dry-run --sentinel %s", addresses[1])
	require.Equal(t, "2 2 2", fieldOnEach(sentinels, "orders", "quorum"))
	proxy.Kill()
	typeCommand(t, 0, "", "master remove orders --sentinel %s", addresses[1])
	restartAll()
	require.Equal(t, "- - -", fieldOnEach(sentinels, "orders", "quorum"))
	require.Contains(t, typeCommand(t, 0, "", "master remove orders --sentinel %s", all), "nothing to remove")
}

// Rule: O-115, O-116.
func TestAddAndRemoveSynchronousMaster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{})
	first := c.Sentinels[0].Addr()
	typeCommand(t, 0, "", "master remove mm --sentinel %s", first)
	all := first + "," + c.Sentinels[1].Addr() + "," + c.Sentinels[2].Addr()
	require.Contains(t, typeCommand(t, 1, "", "master add mm %s sync-replicas 3 --sentinel %s", c.Redis[0].Addr(), all), "would block all writes")
	require.Contains(t, typeCommand(t, 0, "", "master add mm %s sync-replicas 1 --sentinel %s", c.Redis[0].Addr(), all), "Synchronous mode of mm is")
	require.Contains(t, typeCommand(t, 1, "", "master remove mm --sentinel %s", first), "config set mm sync-replicas 0")
	typeCommand(t, 0, "", "config set mm unreachable-after 1s --sentinel %s", first)
	out := typeCommand(t, 0, "", "config set mm sync-replicas 0 --sentinel %s", first)
	require.Contains(t, out, "unreachable-after")
	require.NotContains(t, out, "causes a failover")
	typeCommand(t, 0, "", "master remove mm --sentinel %s", first)

	// A login that cannot publish hello messages passes the first check.
	_, err := c.Redis[0].Do("ACL", "SETUSER", "mute", "on", ">secret", "resetchannels", "+@all")
	require.NoError(t, err)
	out = typeCommand(t, 5, "secret", "master add mm %s auth-user mute auth-pass - --timeout %s --sentinel %s", c.Redis[0].Addr(), 100*time.Millisecond, all)
	require.Contains(t, out, "incomplete on 3 of 3")
}

// Rule: M-120.
func TestShellUsesTheServerLoginOfTheConfiguration(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	_, err := exec.LookPath("redis-cli")
	fixture.Needs(t, err == nil, "redis-cli")
	bed := fixture.Bed(t)
	master := must(bed.Redis("master", testbed.RedisOptions{Pass: "hunter2"}))
	lines := []string{fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port), "sentinel auth-pass mm hunter2"}
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines}))
	config := filepath.Join(bed.Dir, "copy.conf")
	require.NoError(t, os.WriteFile(config, []byte(strings.Join(lines, "\n")), 0o600))

	require.Equal(t, "PONG\n", typeCommand(t, 0, "", "cli --config %s --sentinel %s PING", config, s.Addr()))
}
