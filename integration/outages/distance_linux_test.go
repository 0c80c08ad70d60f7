package outages

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
)

var distant = netns.Quality{RoundTrip: 160 * time.Millisecond}

// This test runs alone. The router is part of the test program, so other tests would lengthen the round trip.
//
// Rule: M-11, M-12, P-114.
func TestCommandsAndProbesWorkBetweenDistantHosts(t *testing.T) {
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	h := replicas[0]
	master.Admin("SET", "key", "value")
	m.Network.SetQuality(m.Network.Hosts, m.Network.Hosts, distant)
	run := func(args ...string) {
		began := time.Now()
		out, err := h.Command(args...).CombinedOutput()
		require.NoError(t, err, "%q: %s", args, out)
		t.Logf("%s took %v", args[0], time.Since(began))
	}
	run("ready", "--wait", "30s")
	run("status")
	run("explain", site.Name)
	run("history")
	run("backup", site.Name, h.Path("backup.rdb"))

	login := base64.StdEncoding.EncodeToString([]byte("viewer:" + h.Password("viewer")))
	dashboard, err := tls.Dial("tcp", fmt.Sprint(h.IP, ":", h.SentinelHTTPPort), h.TLS())
	require.NoError(t, err)
	views := get(t, dashboard, "/api/v1/masters/"+site.Name+"/views", "Authorization: Basic "+login)
	require.Contains(t, views, "200 OK")
	require.NotContains(t, views, `"error"`)

	if *long {
		run("doctor")
		run("failover", site.Name, "--coordinated", "--yes")
		m.AwaitHealthy()
		run("restore", site.Name, h.Path("backup.rdb"), "--yes")
		m.AwaitHealthy()
		master, _ = m.Roles()
	}
	require.NoError(t, syscall.Kill(master.Server.PID(), syscall.SIGTERM))
	require.True(t, master.Server.Wait(site.Patience))
	log := master.Server.Tail(1 << 20)
	require.Contains(t, log, `msg="stopping the server" master=false`)
	require.NotContains(t, log, "may have lost")
}

// Rule: SY-8.
func TestDistantReplicaJoins(t *testing.T) {
	t.Parallel()
	netns.Needs(t)
	fixture.NeedsRedis(t)
	m := site.GenerateMachines(t, fixture.Bed(t), site.Options{}, site.Hardware{})
	m.Network.SetQuality(m.Stacks(m.Hosts[2]), m.Stacks(m.Hosts[:2]...), distant)
	m.Launch()
	m.AwaitHealthy()
}
