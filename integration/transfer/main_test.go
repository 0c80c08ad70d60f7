package transfer

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

var debugLines = []string{"enable-debug-command yes", "loading-process-events-interval-bytes 1024", "repl-diskless-sync-delay 0", "rename-command FLUSHDB wipe"}

func debugLinesOf(server testbed.Programs) []string {
	if server.Release.Before(7, 0) {
		return []string{"repl-diskless-sync-delay 0"}
	}
	return debugLines
}

// group is a group from init.
type group struct {
	*site.Site
	t testing.TB
}

// eachGroup runs a test on a synchronous group with TLS and on an asynchronous one without.
func eachGroup(t *testing.T, test func(t *testing.T, g group)) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // it cannot slow its loading down and still reply
		}
		for _, async := range []bool{false, true} {
			t.Run(fmt.Sprint("async=", async), func(t *testing.T) {
				t.Parallel()
				test(t, group{site.Start(t, fixture.BedOf(t, server), site.Options{Async: async, NoTLS: async, ServerLines: debugLines}), t})
			})
		}
	})
}

func (g group) path(name string) string { return filepath.Join(g.Bed.Dir, name) }

func (g group) run(args ...string) string {
	g.t.Helper()
	out, err := g.Hosts[0].Command(args...).CombinedOutput()
	require.NoError(g.t, err, "%q: %s", args, out)
	return string(out)
}

func (g group) fails(reason string, args ...string) {
	g.t.Helper()
	out, err := g.Hosts[0].Command(args...).CombinedOutput()
	require.Error(g.t, err, "%q: %s", args, out)
	require.Regexp(g.t, reason, string(out))
}

// paste runs a printed command in a shell on the first host.
func (g group) paste(line string) string {
	g.t.Helper()
	host := g.Hosts[0].Command()
	shell := exec.Command("sh", "-c", `gosentinel() { "$0" "$@" --yes; }; `+line, host.Path)
	shell.Env = host.Env
	out, err := shell.CombinedOutput()
	require.NoError(g.t, err, "%s: %s", line, out)
	return string(out)
}

// write runs operations of the workload, and returns the state after them.
func write(t testing.TB, connect func() (*testbed.Client, error), data *workload.Data, n int) workload.Checkpoint {
	t.Helper()
	c, err := connect()
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, data.Run(c, n))
	return data.Checkpoint()
}

// requireState compares every value on every server.
func (g group) requireState(data *workload.Data, state workload.Checkpoint) {
	g.t.Helper()
	for _, h := range g.Hosts {
		g.Await(func() error {
			c, err := h.Dial(h.ServerAddr, "admin", site.Patience)
			if err != nil {
				return err
			}
			defer c.Close()
			err = data.Holds(c, state)
			require.NotErrorIs(g.t, err, workload.ErrWrongData, h.Server.Name)
			return err
		})
	}
}

func (g group) server(name string, lines ...string) *testbed.Redis {
	r, err := g.Bed.Redis(name, testbed.RedisOptions{Pass: "other", Lines: append(lines, debugLinesOf(g.Bed.Programs)...)})
	require.NoError(g.t, err)
	return r
}

func do(t testing.TB, r *testbed.Redis, command ...string) string {
	t.Helper()
	v, err := r.Do(command...)
	require.NoError(t, err)
	return v.Str
}

// snapshotOf saves a server's data and returns the file.
func snapshotOf(t testing.TB, r *testbed.Redis) string {
	do(t, r, "SAVE")
	return filepath.Join(filepath.Dir(r.Conf), "dump.rdb")
}
