package availability

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

func connectWriters(b testing.TB, m *site.Machines, from, master *site.Host, n int, direct bool) writers {
	w, address := writers{commands: [][]string{{"SET", "key", "value"}}}, from.ProxyAddr
	to := from
	if direct {
		to = master
		w.commands, address = append(w.commands, []string{"WAIT", "1", "0"}), master.ServerAddr
	}
	for range n {
		var c *testbed.Client
		var err error
		require.NoError(b, m.Stacks(from)[0].Within(func() { c, err = to.Dial(address, "app", site.Patience) }))
		require.NoError(b, err)
		b.Cleanup(func() { c.Close() })
		w.clients = append(w.clients, c)
	}
	return w
}

// BenchmarkRoundTrips runs each row on the master's host and on another one concurrently.
func BenchmarkRoundTrips(b *testing.B) {
	const far, near, many, rounds = 60 * time.Millisecond, 2 * time.Millisecond, manyClients, 3
	m := site.StartMachines(b, fixture.Bed(b), site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	var direct, proxied []writers
	for _, h := range []*site.Host{master, replicas[0]} {
		direct = append(direct, connectWriters(b, m, h, master, many, true))
		proxied = append(proxied, connectWriters(b, m, h, master, many, false))
	}
	row := func(name string, roundTrip time.Duration, hosts []writers, n, writes int, pause time.Duration) {
		m.Network.SetQuality(m.Network.Hosts, m.Network.Hosts, netns.Quality{RoundTrip: roundTrip})
		var cells [2]string
		var both sync.WaitGroup
		for k, w := range hosts {
			both.Go(func() {
				w.meanLatency(b, n, 5, 0, 2*roundTrip) // the proxy opens its connections
				var trips, rates []float64
				for range rounds {
					latency := w.meanLatency(b, n, writes, pause, 2*roundTrip)
					trips, rates = append(trips, float64(latency)/float64(roundTrip)), append(rates, float64(n)/latency.Seconds())
				}
				cells[k] = spread("%.2f", trips)
				if roundTrip == near {
					cells[k] = spread("%.0f", rates)
				}
			})
		}
		both.Wait()
		fmt.Printf("| %s | %s | %s |\n", name, cells[0], cells[1])
	}
	row("Direct, one client", far, direct, 1, 8, 0)
	row("Direct, 50 clients", far, direct, many, 8, 0)
	row("Proxy, one busy client", far, proxied, 1, 8, 0)
	row("Proxy, 50 clients", far, proxied, many, 8, 0)
	row("Proxy, after 0.7 s of quiet", far, proxied, 1, 2, 700*time.Millisecond)
	row("Proxy, after 7 s of quiet", far, proxied, 1, 1, 7*time.Second)
	row("Direct, one client, /s", near, direct, 1, 150, 0)
	row("Proxy, one client, /s", near, proxied, 1, 150, 0)
	row("Direct, 50 clients, /s", near, direct, many, 150, 0)
	row("Proxy, 50 clients, /s", near, proxied, many, 150, 0)
}
