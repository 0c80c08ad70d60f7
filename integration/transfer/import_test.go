package transfer

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
)

// The source is another group from init, with the same name, other passwords and its own CA.
//
// Rule: M-43, M-44, M-45.
func TestImportUnderWrites(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		old := site.Start(t, fixture.BedOf(t, g.Bed.Programs), site.Options{Async: true, ServerLines: debugLines})
		source, sourceReplicas := old.Roles()
		// Like an application that is being moved, it changes to the group once the source refuses writes.
		connect := func() (*testbed.Client, error) {
			_, err := source.Do(source.ServerAddr, "app", "DEL", "probe")
			if err != nil {
				return g.Hosts[0].Connect()
			}
			return source.Dial(source.ServerAddr, "app", site.Patience)
		}
		app := workload.Start(connect, 20*time.Millisecond)
		defer app.Stop()
		require.NoError(t, app.AwaitProgress(2*workload.Round, site.Patience))
		command := func(user string, more ...string) []string {
			return append([]string{"import", site.Name, "rediss://" + source.ServerAddr, "--yes", "--source-user", user, "--source-pass-file", source.Path(user + ".pass"),
				"--source-cacert", source.Path("ca.crt"), "--source-cert", source.Path("tls.crt"), "--source-key", source.Path("tls.key")}, more...)
		}
		master, _ := g.Roles()
		settings := func() string { return fmt.Sprint(reply.FieldsOf(master.Admin("CONFIG", "GET", "*"))) }
		before := settings()
		master.Admin("SET", "mine", "1")
		g.fails("without CONFIG", command("app")...)
		g.fails("forbids replication", command("app", "--leave-source-writable")...)
		g.fails("add --replace", command("admin")...)
		g.fails("no import is in progress", command("admin", "--finish")...)

		g.run(command("admin", "--replace")...)
		master.AwaitOutput("is importing data from "+source.ServerAddr+": it is in sync", "status")
		g.run(command("admin", "--abort")...)
		g.AwaitHealthy()
		g.run(command("admin", "--replace")...)
		begin := time.Now()
		require.Contains(t, g.run(command("admin", "--finish")...), "CONFIG SET min-replicas-to-write 0")
		require.NoError(t, app.AwaitProgress(2*workload.Round, site.Patience))
		t.Log(app.Since(begin))
		require.NoError(t, app.Verify(site.Patience))
		require.Zero(t, master.Admin("EXISTS", "mine").Int)
		require.NotContains(t, fmt.Sprint(master.Admin("ACL", "USERS")), "import")
		require.Equal(t, before, strings.Replace(settings(), "repl-diskless-sync-delay:5", "repl-diskless-sync-delay:0", 1))

		_, err := source.Do(source.ServerAddr, "app", "SET", "forgotten", "1")
		require.ErrorContains(t, err, "NOREPLICAS")
		group{old, t}.awaitSetting("min-replicas-to-write", "1000002", sourceReplicas...)
		master.Crash()
		g.StartMissing()
		require.NoError(t, app.Verify(site.Patience))
	})
}

// Neither group has signed hellos, and both use the same master name.
//
// Rule: M-45.
func TestSentinelsOfTheSourceStayApart(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	start := func(kind testbed.Kind) *testbed.Cluster {
		return fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{kind}, DownAfter: fixture.LongDownAfter})
	}
	old, target := start(testbed.Original), start(testbed.Ours)
	run := func(more ...string) {
		args := append([]string{"import", target.Name, old.Redis[0].Addr(), "--yes", "--sentinel", target.Sentinels[0].Addr()}, more...)
		out, err := exec.Command(fixture.Programs.Ours, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	run()
	fixture.Logged(t, old.Sentinels[0].Process, membership.HiddenHost)
	hellos, err := target.Redis[0].Dial()
	require.NoError(t, err)
	defer hellos.Close()
	require.NoError(t, hellos.Send("SUBSCRIBE", "__sentinel__:hello"))
	fixture.Until(t, site.Patience, func() error {
		v, err := hellos.Receive()
		if !strings.Contains(fmt.Sprint(v), fmt.Sprint(",", old.Redis[0].Port, ",")) {
			return errors.Join(err, errors.New("no hello of the source has arrived"))
		}
		return nil
	})
	run("--finish")
	require.NoError(t, old.Settle(site.Patience))
	require.NoError(t, target.Settle(site.Patience))
	require.NoError(t, target.Sentinels[0].Names(target.Name, target.Redis[0].Addr()))
}
