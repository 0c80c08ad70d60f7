package transfer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

func (g group) awaitSetting(name, want string, hosts ...*site.Host) {
	g.t.Helper()
	for _, h := range hosts {
		g.Await(func() error {
			v, err := h.Do(h.ServerAddr, "admin", "CONFIG", "GET", name)
			if !slices.Contains(testbed.Texts(v), want) {
				return fmt.Errorf("%s has %q (%v)", h.ServerAddr, testbed.Texts(v), err)
			}
			return nil
		})
	}
}

// Rule: M-43.
func TestSupervisedSourceStaysFenced(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const limit, kept = "min-replicas-to-write", "1000002"
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := group{site.Start(t, fixture.BedOf(t, server), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, Async: true}), t}
		old := group{site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, ServerLines: []string{"repl-diskless-sync-delay 0"}}), t}
		source, replicas := old.Roles()
		source.Admin("SET", "k", "v")
		command := []string{"import", site.Name, "redis://" + source.ServerAddr, "--yes", "--source-user", "admin", "--source-pass-file", source.Path("admin.pass")}
		g.run(command...)
		replicas[0].Crash() // it misses the fence
		require.Contains(t, g.run(append(command, "--finish")...), "also after restarts")
		old.StartMissing()
		old.awaitSetting(limit, kept, old.Hosts...)

		for _, h := range old.Hosts { // as apply does
			h.Append("server.conf", limit+" 1", "timeout 777")
		}
		old.awaitSetting("timeout", "777", old.Hosts...)
		old.awaitSetting(limit, kept, old.Hosts...)

		old.StopServers()
		for _, h := range old.Hosts {
			h.Sentinel.Signal(syscall.SIGTERM)
			require.True(t, h.Sentinel.Wait(site.Patience))
		}
		old.StartMissing()
		old.Await(func() error { return source.Command("failover", site.Name, "--yes").Run() })
		master, replicas := old.Roles()
		_, err := master.Do(master.ServerAddr, "app", "SET", "forgotten", "1")
		require.ErrorContains(t, err, "NOREPLICAS")

		var lift string
		for _, view := range []string{"status", "doctor"} {
			text := master.AwaitOutput("import has moved the data to another group", view)
			t.Log(text)
			require.NotRegexp(t, "lower (the limit|min-replicas)|few-good-replicas|writes-refused", text)
			lift = regexp.MustCompile(`CONFIG SET min-replicas-to-write \d+`).FindString(text)
		}
		replicas[0].Crash() // it misses the lifting
		master.Admin(strings.Fields(lift)...)
		old.StartMissing()
		old.awaitSetting(limit, "1", old.Hosts...)
		old.AwaitHealthy()
		master, _ = old.Roles()
		master.Admin("SET", "rolled-back", "1")
	})
}
