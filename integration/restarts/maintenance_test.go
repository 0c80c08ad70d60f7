package restarts

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/testkit/workload"
)

// maintained is a group from init in maintenance mode.
type maintained struct {
	*site.Site
	t *testing.T
}

func startMaintained(t *testing.T, server testbed.Programs, async bool) maintained {
	g := maintained{site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, Async: async}), t}
	g.Hosts[0].AwaitOutput("suspended", "maintenance", "on", site.Name, "--for", "1h")
	return g
}

func (g maintained) endMaintenance() {
	out, err := g.Hosts[0].Command("maintenance", "off", site.Name).CombinedOutput()
	require.NoError(g.t, err, "%s", out)
}

func (g maintained) stop(h *site.Host) {
	h.Server.Signal(syscall.SIGTERM)
	require.True(g.t, h.Server.Wait(patience))
}

// rejoin starts what is not running, and waits until every server counts again and a write succeeds.
func (g maintained) rejoin() {
	g.t.Helper()
	g.StartMissing()
	for _, h := range g.Hosts {
		g.Await(func() error {
			out, err := h.Command("ready").CombinedOutput()
			if err != nil {
				status, _ := h.Command("status").CombinedOutput()
				return fmt.Errorf("%s is not ready: %s%s", h.Server.Name, out, status)
			}
			_, err = h.Do(h.ProxyAddr, "app", "SET", "probe", "value")
			return err
		})
	}
}

// Rule: G-100, G-101.
func TestServersRejoinDuringMaintenance(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for _, async := range []bool{false, true} {
			t.Run(fmt.Sprint("async=", async), func(t *testing.T) {
				g := startMaintained(t, server, async)
				app := workload.Start(g.Hosts[0].Connect, 20*time.Millisecond)
				defer app.Stop()
				require.NoError(t, app.AwaitProgress(workload.Round, patience))
				master, replicas := g.Roles()
				g.stop(replicas[0])
				g.rejoin()
				replicas[1].Crash()
				g.rejoin()
				g.stop(master)
				g.rejoin()
				g.StopServers()
				for _, h := range g.Hosts {
					h.Sentinel.Kill()
				}
				g.rejoin()

				master, _ = g.Roles()
				master.Crash() // its file has no position, and may be a restored backup
				g.StartMissing()
				master.AwaitOutput("[unassigned]", "status")
				master.AwaitOutput("run `gosentinel maintenance off mymaster`", "status")
				g.endMaintenance()
				g.rejoin()
				if !async {
					require.NoError(t, app.Verify(patience))
				}
			})
		}
	})
}

// Rule: G-100.
func TestReplicasKeepTheOnlyCopyDuringMaintenance(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := startMaintained(t, server, true)
		master, replicas := g.Roles()
		master.Admin("SET", "only", "copy")
		for _, h := range replicas {
			g.Await(func() error {
				if h.Admin("EXISTS", "only").Int == 0 {
					return fmt.Errorf("%s lacks the key", h.Server.Name)
				}
				return nil
			})
			h.Crash()
		}
		master.Crash()
		require.NoError(t, os.RemoveAll(master.Data))
		require.NoError(t, os.Mkdir(master.Data, 0o700))
		require.NoError(t, master.Server.Start())
		master.Admin("REPLICAOF", "NO", "ONE")
		replicas[0].Sentinel.Kill()
		g.StartMissing()
		for _, h := range g.Hosts {
			for _, r := range replicas {
				h.AwaitOutput("replica "+r.ServerAddr+" has restarted, and gets no role during maintenance", "status")
			}
		}
		for _, h := range replicas {
			require.EqualValues(t, 1, h.Number("master_port"))
			require.EqualValues(t, 1, h.Admin("EXISTS", "only").Int)
		}
		g.endMaintenance()
		for _, h := range replicas {
			h.AwaitInfo("master_link_status", "up")
		}
	})
}
