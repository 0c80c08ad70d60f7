package synchronous

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// cli runs a subcommand against the first Sentinel, and returns its exit status and output.
func (g *group) cli(t *testing.T, args ...string) (status int, output string) {
	t.Helper()
	cmd := exec.Command(g.bed.Programs.Ours, append(args, "--sentinel", g.Sentinels[0].Addr())...)
	out, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	return cmd.ProcessState.ExitCode(), string(out)
}

// awaitCLI repeats a subcommand until it has an exit status and its output contains a text.
func (g *group) awaitCLI(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		got, output := g.cli(t, args...)
		if got != status || !strings.Contains(output, text) {
			return fmt.Errorf("%q exits with %d, want %d and %q:\n%s", args, got, status, text, output)
		}
		return nil
	})
}

// restartEmpty restarts a server as the guide says, without its data.
func (g *group) restartEmpty(t *testing.T, server *testbed.Redis) {
	t.Helper()
	restart(t, server, "--dbfilename", "none"+strconv.Itoa(g.bed.Port())+".rdb", "--replicaof", "127.0.0.1", strconv.Itoa(g.bed.Port()))
}

// Rule: P-55, SY-16.
func TestReplicaRestartDisturbsNoClient(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	p := g.proxy(t)
	l := startLoad(t, p)
	watcher := p.exchange(t).send("WATCH watched").expect("+OK\r\n")
	reader := p.exchange(t).send("XREAD BLOCK 0 STREAMS events $")
	fixture.Until(t, patience, func() error {
		if !strings.Contains(do(t, g.Redis[0], "CLIENT", "LIST").Str, "cmd=xread") {
			return fmt.Errorf("XREAD has not reached the master")
		}
		return nil
	})

	g.Redis[2].Kill()
	g.awaitMode(t, "active", 2)
	l.awaitProgress(t)
	require.NoError(t, g.Redis[2].Up())
	g.awaitMode(t, "active", 3)
	l.awaitProgress(t)

	watcher.send("MULTI; INCR watched; EXEC").expect("+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	do(t, p, "XADD", "events", "1-1", "k", "v")
	reader.expect("*1\r\n*2\r\n$6\r\nevents\r\n")
	require.Empty(t, l.finish(t))
	_, history := g.cli(t, "history", "-o", "wide")
	require.NotContains(t, history, g.Name+" ", "a change of members is not an outage")
}

// Rule: O-125, SY-16.
func TestRollingRestartGuidedByWait(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
	l := startLoad(t, g.proxy(t))
	status, output := g.cli(t, "wait", g.Name, g.Redis[0].Addr())
	require.Equal(t, 1, status)
	require.Contains(t, output, "is the master")
	status, output = g.cli(t, "wait", g.Name, "127.0.0.1:"+strconv.Itoa(g.bed.Port()))
	require.Equal(t, 1, status, output)

	g.Redis[2].Kill()
	g.awaitCLI(t, 4, "writes need 1 member replica, and 0 would remain", "wait", g.Name, g.Redis[1].Addr(), "--timeout", "0")
	g.restartEmpty(t, g.Redis[2])
	restartWhenSafe := func(server *testbed.Redis) {
		status, output := g.cli(t, "wait", g.Name, server.Addr(), "--timeout", patience.String())
		require.Zero(t, status, output)
		g.restartEmpty(t, server)
	}
	restartWhenSafe(g.Redis[1])
	g.switchTo(t, g.Redis[0], g.Redis[2])
	restartWhenSafe(g.Redis[0])
	g.awaitMode(t, "active", 3)
	require.Empty(t, l.finish(t))

	_, history := g.cli(t, "history")
	require.Contains(t, history, "switched")
	for _, s := range g.Sentinels {
		reports := fmt.Sprint(do(t, s, "SENTINEL", "HISTORY", g.Name))
		require.NotRegexp(t, "(?i)restarted|dispute|repair", reports)
	}
}

// Rule: SY-11.
func TestLastRunningMemberIsPromoted(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	p, survivor := g.proxy(t), g.Redis[2]
	do(t, p, "SET", "key", "1")
	awaitKeys(t, survivor, "key")
	pause(t, g.Redis[0]) // so that the other replica cannot leave the group
	g.restartEmpty(t, g.Redis[1])
	g.restartEmpty(t, g.Redis[0])

	promoted, err := g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	require.Same(t, survivor, promoted)
	fixture.Logged(t, g.Sentinels[0].Process, "2 of the 3 members of 'mm' have restarted")
	p.awaitWritable(t)
	require.Equal(t, "1", do(t, p, "GET", "key").Str)
}

// Rule: SY-10, SY-14.
func TestOverwrittenMembersStopTheGroup(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), steady)
	master, s := g.Redis[0], g.Sentinels[0]
	do(t, g.proxy(t), "SET", "key", "1")
	s.Kill()
	restart(t, master, "--dbfilename", "none.rdb")
	fixture.Until(t, patience, func() error {
		if infoNumber(t, master, "sync_full:") < 2 || g.Redis[1].Follows(master.Addr()) != nil || g.Redis[2].Follows(master.Addr()) != nil {
			return fmt.Errorf("the replicas have not copied the empty master")
		}
		return nil
	})
	require.NoError(t, s.Up())
	awaitError(t, s, "waiting does not help. SENTINEL FAILOVER mm FORCE promotes", "SENTINEL", "FAILOVER", g.Name)
}

// Rule: SY-3.
func TestPauseThroughTheProxy(t *testing.T) {
	t.Parallel()
	g := pair(t, fixture.Bed(t))
	p := g.proxy(t)
	p.awaitWritable(t)
	// The pause outlasts the test's patience, so a reply that waited for a barrier would not arrive.
	e := p.exchange(t).send("CLIENT PAUSE 600000 WRITE").expect("+OK\r\n")
	e.send("CLIENT UNPAUSE").expect("+OK\r\n")
	p.awaitWritable(t)
}
