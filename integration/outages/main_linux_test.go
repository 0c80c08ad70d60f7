package outages

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/integration/systemd"
)

// CI fails on a skipped test, so use this flag to add cases to a test, not to skip one.
var long = flag.Bool("long", false, "add the slow cases; make outages sets it")

func TestMain(m *testing.M) { os.Exit(systemd.Main(m)) }

// start starts a group of the default server.
func start(t *testing.T, o site.Options, hardware site.Hardware) *site.Machines {
	netns.Needs(t)
	fixture.NeedsRedis(t)
	return site.StartMachines(t, fixture.Bed(t), o, hardware)
}

func TestFailoverOnSlowAndLossyNetwork(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	quality := netns.Quality{RoundTrip: 160 * time.Millisecond, Loss: 0.02}
	if *long {
		quality.Loss = 0.1
	}
	m.Network.SetQuality(m.Network.Hosts, m.Network.Hosts, quality)
	set := func(key string) {
		m.Await(func() error {
			_, err := replicas[0].Do(replicas[0].ProxyAddr, "app", "SET", key, "value")
			return err
		})
	}
	begin := time.Now()
	set("before")
	require.Greater(t, time.Since(begin), quality.RoundTrip, "the router has not delayed the write")

	m.PowerOff(master)
	set("after")
	m.Network.SetQuality(m.Network.Hosts, m.Network.Hosts, netns.Quality{})
	m.PowerOn(master)
	m.AwaitHealthy()
	require.EqualValues(t, 2, master.Admin("EXISTS", "before", "after").Int)
}
