package outages

import (
	"flag"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var sweepTime = flag.Duration("sweep-time", 0, "how long TestFailoversUnderPacketLoss runs; 0 skips it")

const (
	unreachableEvidence = "has not acknowledged TCP data"
	zonesApart          = 60 * time.Millisecond
)

// watchedGroup is a group from init with a writer on the host of a replica.
type watchedGroup struct {
	*site.Machines
	t        *testing.T
	master   *site.Host
	replicas []*site.Host
	writer   *testbed.Writer
}

// startWatched replaces some text of each sentinel.conf, which edits lists in pairs.
func startWatched(t *testing.T, hardware site.Hardware, edits ...string) *watchedGroup {
	t.Parallel()
	netns.Needs(t)
	g := &watchedGroup{Machines: site.GenerateMachines(t, fixture.Bed(t), site.Options{}, hardware), t: t}
	for _, h := range g.Hosts {
		h.Write("sentinel.conf", strings.NewReplacer(edits...).Replace(h.Read("sentinel.conf")))
	}
	g.Launch()
	g.AwaitHealthy()
	g.master, g.replicas = g.Roles()
	g.writer = testbed.StartWriter(testbed.WriterOptions{Key: "ledger", Connect: g.replicas[0].Connect, Pace: 50 * time.Millisecond})
	t.Cleanup(g.writer.Abort)
	return g
}

func (g *watchedGroup) countInLogs(text string) (n int) {
	for _, h := range g.Hosts {
		n += strings.Count(h.Sentinel.Tail(1<<24), text)
	}
	return n
}

// inject lets a fault last for a time, and fails the test if the Sentinels have agreed that the master is down.
func (g *watchedGroup) inject(name string, lasts time.Duration, begin, end func()) {
	before := g.countInLogs("+odown")
	begin()
	time.Sleep(lasts)
	end()
	require.NoError(g.t, g.writer.AwaitProgress(10, site.Patience), name)
	require.Equal(g.t, before, g.countInLogs("+odown"), name)
}

func (g *watchedGroup) partition(name string, lasts time.Duration, from ...*site.Host) {
	g.inject(name, lasts,
		func() { require.NoError(g.t, g.Network.Split(g.Stacks(g.master), g.Stacks(from...))) },
		func() { require.NoError(g.t, g.Network.Heal()) })
}

func (g *watchedGroup) setQuality(q netns.Quality) {
	g.Network.SetQuality(g.Network.Hosts, g.Network.Hosts, q)
}

// The long down-after leaves only unreachable-after to cause a failover, however busy the machine is.
//
// Rule: G-54.
func TestOnlyALostHostIsUnreachable(t *testing.T) {
	g := startWatched(t, site.Hardware{FileSystem: disk.XFS, CanStall: true}, site.Name+" 5000", site.Name+" 600000")
	const busy = 3 * time.Second
	pid := int(g.master.Number("process_id"))
	signalServer := func(s syscall.Signal) func() { return func() { require.NoError(t, syscall.Kill(pid, s)) } }
	signalSentinels := func(s syscall.Signal) func() {
		return func() {
			for _, h := range g.replicas {
				h.Sentinel.Signal(s)
			}
		}
	}
	g.inject("stopped process", busy, signalServer(syscall.SIGSTOP), signalServer(syscall.SIGCONT))
	g.inject("long script", 0, func() {
		g.master.Admin("EVAL", "local stop = redis.call('TIME')[1] + 3; while redis.call('TIME')[1] + 0 < stop do end", "0")
	}, func() {})
	g.inject("frozen disk", busy, g.Disks[g.master].Stall, g.Disks[g.master].Resume)
	for range 3 {
		g.partition("short outage", 300*time.Millisecond, g.replicas...)
	}
	lossy := busy
	if *long {
		lossy = 10 * time.Minute
		// Over two seconds would be TILT, which suspends every failover. A busy machine adds to the time.
		for range 5 {
			g.inject("Sentinels without CPU time", 1500*time.Millisecond, signalSentinels(syscall.SIGSTOP), signalSentinels(syscall.SIGCONT))
		}
	}
	g.inject("packet loss", lossy, func() { g.setQuality(netns.Quality{RoundTrip: zonesApart, Loss: 0.02}) }, func() { g.setQuality(netns.Quality{}) })
	t.Logf("SDOWN by unreachable-after so far: %d", g.countInLogs("is SDOWN: its host "+unreachableEvidence))
	g.inject("one Sentinel cut off", 0, func() {
		require.NoError(t, g.Network.Split(g.Stacks(g.master), g.Stacks(g.replicas[1])))
		g.replicas[1].AwaitOutput(unreachableEvidence, "explain", site.Name, "--sentinel", g.replicas[1].SentinelAddr)
	}, func() { require.NoError(t, g.Network.Heal()) })
	g.AwaitHealthy()

	g.PowerOff(g.master)
	require.NoError(t, g.writer.AwaitProgress(10, site.Patience))
	require.NoError(t, g.writer.Verify(site.Patience))
	survivor := g.replicas[0]
	fixture.Logged(t, survivor.Sentinel, unreachableEvidence)
	survivor.AwaitOutput("down:unreachable", "history", site.Name)
}

// It prints the figures of sizing.md.
//
// Rule: G-54.
func TestFailoversUnderPacketLoss(t *testing.T) {
	tier.OnRequest(t)
	if *sweepTime == 0 {
		t.Skip("pass -sweep-time to run this test")
	}
	t.Parallel()
	for _, percent := range []int{10, 20, 30, 40} {
		for _, limit := range []string{"1s", "0"} {
			t.Run(fmt.Sprint(percent, "%,", limit), func(t *testing.T) {
				const setting = "unreachable-after " + site.Name + " "
				g := startWatched(t, site.Hardware{}, setting+"1s", setting+limit)
				switches, downs := g.countInLogs("+switch-master"), g.countInLogs("+sdown master")
				g.setQuality(netns.Quality{RoundTrip: zonesApart, Loss: float64(percent) / 100})
				time.Sleep(*sweepTime)
				g.setQuality(netns.Quality{})
				writes := len(g.writer.Acknowledged())
				g.AwaitHealthy()
				require.NoError(t, g.writer.Verify(site.Patience))
				fmt.Printf("| %d%% | unreachable-after %s | %d SDOWN, %d by the setting | %d failovers | %d writes |\n", percent, limit,
					g.countInLogs("+sdown master")-downs, g.countInLogs("is SDOWN: its host "+unreachableEvidence), (g.countInLogs("+switch-master")-switches+2)/3, writes)
			})
		}
	}
}
