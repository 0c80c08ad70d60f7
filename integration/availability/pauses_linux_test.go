package availability

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var (
	pauseRuns = flag.Int("pause-runs", 0, "how often TestPauses repeats each event; 0 skips it")
	lostHosts = flag.Int("lost-hosts", 20, "how often it loses a host under gosentinel")
)

// pauseEvent hits the master, and returns the repair.
type pauseEvent struct {
	name  string
	cause func(c *contender, master *site.Host) (repair func())
}

var pauseEvents = []pauseEvent{
	{"crashed process", func(c *contender, master *site.Host) func() {
		master.Crash()
		return c.StartMissing
	}},
	{"lost host", func(c *contender, master *site.Host) func() {
		c.PowerOff(master)
		return func() { c.PowerOn(master) }
	}},
	{"hung master", func(c *contender, master *site.Host) func() {
		pid := int(master.Number("process_id"))
		require.NoError(c.t, syscall.Kill(pid, syscall.SIGSTOP))
		return func() { require.NoError(c.t, syscall.Kill(pid, syscall.SIGCONT)) }
	}},
	{"planned switchover", func(c *contender, _ *site.Host) func() {
		c.failOver("COORDINATED")
		return func() {}
	}},
}

// TestPauses prints what one writer sees in a default group from init, and under Valkey's Sentinel.
//
// Rule: G-54.
func TestPauses(t *testing.T) {
	tier.OnRequest(t)
	if *pauseRuns == 0 {
		t.Skip("pass -pause-runs to run this test")
	}
	for _, name := range []string{"gosentinel", "valkey"} {
		for _, event := range pauseEvents {
			t.Run(name+"/"+event.name, func(t *testing.T) {
				t.Parallel()
				c := &contender{t: t, peer: name == "valkey"}
				c.Machines = site.GenerateMachines(t, fixture.BedOf(t, fixture.Server(t, "valkey-9.1")), site.Options{}, site.Hardware{})
				c.launch()
				runs := *pauseRuns
				if event.name == "lost host" && !c.peer {
					runs = *lostHosts
				}
				var pauses []float64
				lost := 0
				for run := range runs {
					pause, missing := c.measurePause(event, fmt.Sprint("run", run))
					pauses, lost = append(pauses, pause.Seconds()), lost+missing
				}
				t.Logf("%.2f", slices.Sorted(slices.Values(pauses)))
				fmt.Printf("| %s | %s | %d runs | pause %s s | %d lost |\n", name, event.name, runs, spread("%.2f", pauses), lost)
				require.True(t, c.peer || lost == 0)
			})
		}
	}
}

func (c *contender) measurePause(event pauseEvent, key string) (pause time.Duration, lost int) {
	const settled = 20 // writes
	master, replicas := c.Roles()
	connect := replicas[0].Connect
	if c.peer {
		connect = func() (*testbed.Client, error) { return connectToPeer(c.Site, replicas[0]) }
	}
	writer := testbed.StartWriter(testbed.WriterOptions{Key: key, Connect: connect, Pace: pace})
	defer writer.Abort()
	require.NoError(c.t, writer.AwaitProgress(settled, site.Patience))
	time.Sleep(rand.N(time.Second)) // otherwise each run would meet the same phase of the PINGs
	begin := time.Now()
	repair := event.cause(c, master)
	c.Await(func() error { return checkPromoted(replicas) })
	require.NoError(c.t, writer.AwaitProgress(settled, site.Patience))
	pause = testbed.LongestPause(writer.Attempts(), begin, time.Now())
	writer.Stop()
	repair()
	c.settle()
	missing, err := writer.Lost(c)
	require.NoError(c.t, err)
	return pause, len(missing)
}
