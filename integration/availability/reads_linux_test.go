package availability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// distantGroup is a group from init whose hosts are far apart.
type distantGroup struct {
	*site.Machines
	reader, writer *testbed.Client // of the proxies on the master's host and on another one
}

func startDistantGroup(t testing.TB, roundTrip time.Duration) distantGroup {
	m := site.StartMachines(t, fixture.Bed(t), site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	g := distantGroup{m, connectWriters(t, m, master, master, 1, false).clients[0], connectWriters(t, m, replicas[0], master, 1, false).clients[0]}
	m.Network.SetQuality(m.Network.Hosts, m.Network.Hosts, netns.Quality{RoundTrip: roundTrip})
	return g
}

func timed(t testing.TB, c *testbed.Client, command ...string) time.Duration {
	began := time.Now()
	_, err := c.Do(command...)
	require.NoError(t, err)
	return time.Since(began)
}

// The round trip is far longer than any delay of a busy machine, so the times show which reads have waited.
//
// Rule: SY-30.
func TestMostReadsWaitForNoReplica(t *testing.T) {
	tier.Gate(t)
	const roundTrip = 100 * time.Millisecond
	g := startDistantGroup(t, roundTrip)
	var reads []time.Duration
	for range 10 {
		require.GreaterOrEqual(t, timed(t, g.reader, "SET", "key", "value"), roundTrip)
		for range 19 {
			reads = append(reads, timed(t, g.reader, "GET", "key"))
		}
	}
	slices.Sort(reads)
	require.Less(t, reads[len(reads)/2], roundTrip/2)
}

// BenchmarkWaitingReads sends reads at random times, while another proxy carries writes at a fixed rate.
func BenchmarkWaitingReads(b *testing.B) {
	const roundTrip, reads, tick = 10 * time.Millisecond, 400, 10 * time.Millisecond
	g := startDistantGroup(b, roundTrip)
	for _, rate := range []int{0, 1, 10, 100, 1000, 10_000} {
		var isOver atomic.Bool
		var writing sync.WaitGroup
		sent := make(chan int, 1<<16)
		writing.Go(func() {
			defer close(sent)
			for began, count := time.Now(), 0; !isOver.Load(); time.Sleep(tick / 10) {
				due := int(time.Since(began).Seconds()*float64(rate)) - count
				if due > 0 {
					_ = g.writer.SendAll(slices.Repeat([][]string{{"SET", "other", "value"}}, due)) // Receive reports a failure
					count += due
					sent <- due
				}
			}
		})
		writing.Go(func() {
			for due := range sent {
				for range due {
					if _, err := g.writer.Receive(); err != nil {
						b.Error(err)
					}
				}
			}
		})
		waited := 0
		for range reads {
			time.Sleep(rand.N(2 * tick))
			if timed(b, g.reader, "GET", "key") > roundTrip/2 {
				waited++
			}
		}
		isOver.Store(true)
		writing.Wait()
		fmt.Printf("| %d | %.0f%% |\n", rate, 100*float64(waited)/reads)
	}
}
