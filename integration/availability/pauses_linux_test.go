package availability

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var pauseRuns = flag.Int("pause-runs", 0, "how often TestPauses repeats each event; 0 skips it")

// hangLimit is four times down-after. A writer that has not resumed by then waits for TCP or for the former master.
const hangLimit = 20 * time.Second

// pauseEvent hits the master or a replica, and returns the repair.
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
	{"lost host of a replica", func(c *contender, _ *site.Host) func() {
		_, replicas := c.Roles()
		victim := replicas[rand.N(len(replicas))]
		c.PowerOff(victim)
		return func() { c.PowerOn(victim) }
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

// TestPauses prints the pauses of redis-py with its default options. It connects to a default group from init
// as the production guide says, and to Valkey's Sentinel in its Sentinel mode, there also with a timeout.
// The groups run one at a time.
//
// Rule: G-54, M-67.
func TestPauses(t *testing.T) {
	tier.OnRequest(t)
	if *pauseRuns == 0 {
		t.Skip("pass -pause-runs to run this test")
	}
	for _, name := range []string{"gosentinel", "valkey", "valkey with timeout"} {
		t.Run(name, func(t *testing.T) {
			c := &contender{t: t, peer: name != "gosentinel"}
			c.Machines = site.GenerateMachines(t, fixture.BedOf(t, fixture.Server(t, "valkey-9.1")), site.Options{}, site.Hardware{})
			c.launch()
			var target []string
			switch name {
			case "gosentinel":
				target = []string{c.StartLocalProxy().URL.String()}
			case "valkey":
				target = c.sentinelTarget(0)
			default:
				target = c.sentinelTarget(peerTimeout)
			}
			for _, event := range pauseEvents {
				var pauses []float64
				lost := 0
				for run := range *pauseRuns {
					pause, missing := c.measurePause(event, fmt.Sprint(event.name, run), target)
					pauses, lost = append(pauses, pause), lost+missing
				}
				fmt.Printf("| %s | %s | %d runs | pause %s s | %d lost |\n", name, event.name, *pauseRuns, spread("%.2f", pauses), lost)
				require.True(t, c.peer || (lost == 0 && !math.IsInf(slices.Max(pauses), 1)))
			}
		})
	}
}

func (c *contender) sentinelTarget(timeout time.Duration) []string {
	target := []string{site.Name, c.Hosts[0].Dir, fmt.Sprint(timeout.Seconds())}
	for _, h := range c.Hosts {
		target = append(target, h.SentinelAddr)
	}
	return target
}

// measurePause returns the longest pause in seconds, which is infinite if the writer has not resumed within hangLimit.
func (c *contender) measurePause(event pauseEvent, key string, target []string) (pause float64, lost int) {
	const settled = 100 // writes, which take 2 s, so that a delayed effect of the event is included
	script, err := filepath.Abs("testdata/writer.py")
	require.NoError(c.t, err)
	argv := slices.Concat([]string{"env", "SSL_CERT_FILE=" + c.Hosts[0].Path("ca.crt"), "/usr/bin/python3", script, key}, target)
	writer, err := c.Bed.Program(strings.ReplaceAll(key, " ", "-"), argv...)
	require.NoError(c.t, err)
	defer writer.Kill()
	fixture.Logged(c.t, writer, "\n20 ")
	time.Sleep(rand.N(time.Second)) // otherwise each run would meet the same phase of the PINGs
	master, _ := c.Roles()
	repair := event.cause(c, master)
	numbers, times := acknowledged(writer)
	before, deadline := len(numbers), time.Now().Add(hangLimit)
	for len(numbers) < before+settled && time.Now().Before(deadline) {
		time.Sleep(100 * time.Millisecond)
		numbers, times = acknowledged(writer)
	}
	writer.Kill()
	for k := 1; k < len(times); k++ {
		pause = max(pause, times[k]-times[k-1])
	}
	if len(numbers) < before+settled {
		pause = math.Inf(1)
	}
	repair()
	c.settle()
	members, _ := c.Do("SMEMBERS", key)
	stored := testbed.Texts(members)
	return pause, len(slices.DeleteFunc(numbers, func(n string) bool { return slices.Contains(stored, n) }))
}

// acknowledged parses the writer's output.
func acknowledged(writer *testbed.Process) (numbers []string, times []float64) {
	for line := range strings.Lines(writer.Tail(1 << 20)) {
		var number string
		var at float64
		_, err := fmt.Sscanf(line, "%s %f\n", &number, &at)
		if err == nil && strings.HasSuffix(line, "\n") {
			numbers, times = append(numbers, number), append(times, at)
		}
	}
	return numbers, times
}
