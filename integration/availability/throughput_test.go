package availability

import (
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

const haproxyConfig = `global
    maxconn 1000
defaults
    mode tcp
    timeout connect 1s
    timeout client 1m
    timeout server 1m
listen redis
    bind %[1]s ssl crt %[2]s
    server master %[3]s ssl crt %[2]s ca-file %[4]s
`

// BenchmarkTLS compares two synchronous proxies with two HAProxy processes, which wait for no replica.
// Both have TLS on both sides and use the same servers. A second group runs release 0.4.0.
func BenchmarkTLS(b *testing.B) {
	const rounds = 25
	haproxy, err := exec.LookPath("haproxy")
	fixture.Needs(b, err == nil, "haproxy")
	s := site.Start(b, fixture.Bed(b), site.Options{})
	master, replicas := s.Roles()
	var ours, theirs []string
	for _, h := range replicas {
		address := fmt.Sprint(h.IP, ":", s.Bed.Port())
		h.Write("both.pem", h.Read("tls.crt")+h.Read("tls.key"))
		h.Write("haproxy.cfg", fmt.Sprintf(haproxyConfig, address, h.Path("both.pem"), master.ServerAddr, h.Path("ca.crt")))
		_, err = s.Bed.Program("haproxy-"+h.IP, haproxy, "-db", "-f", h.Path("haproxy.cfg"))
		require.NoError(b, err)
		s.Await(func() error {
			_, err := h.Do(address, "app", "PING")
			return err
		})
		ours, theirs = append(ours, h.ProxyAddr), append(theirs, address)
	}
	oldBed := fixture.Bed(b)
	oldBed.Programs.Ours = fixture.Released(b, "b5fb9af5")
	_, oldReplicas := site.Start(b, oldBed, site.Options{}).Roles()
	released := []string{oldReplicas[0].ProxyAddr, oldReplicas[1].ProxyAddr}
	own, peer, old := connectAll(b, replicas, ours), connectAll(b, replicas, theirs), connectAll(b, oldReplicas, released)
	set, get := []string{"SET", "key", "value"}, []string{"GET", "key"}
	for _, load := range []struct {
		commands          [][]string
		clients, requests int
	}{
		{[][]string{set}, 1, 150}, {[][]string{get}, 1, 150}, {[][]string{set}, manyClients, 50}, {[][]string{get}, manyClients, 50},
		{slices.Repeat([][]string{set}, 16), manyClients, 15},
	} {
		latency := func(clients []*testbed.Client) float64 {
			return float64(writers{clients, load.commands}.meanLatency(b, load.clients, load.requests, 0, 0))
		}
		var toHAProxy, toReleased []float64
		for range rounds {
			// Each release runs once after HAProxy and once after the other, so the order favours neither.
			peerTime := latency(peer)
			ownTime, oldTime := latency(own), latency(old)
			peerTime += latency(peer)
			oldTime += latency(old)
			ownTime += latency(own)
			toReleased = append(toReleased, oldTime/ownTime)
			toHAProxy = append(toHAProxy, peerTime/ownTime)
		}
		fmt.Printf("| %s, %d clients, pipelines of %d | %s | %s |\n", load.commands[0][0], load.clients, len(load.commands), spread("%.2f", toHAProxy), spread("%.2f", toReleased))
	}
}

const manyClients = 50

// connectAll spreads the clients over the hosts' addresses. The handshakes are not part of any round.
func connectAll(b *testing.B, hosts []*site.Host, addresses []string) (clients []*testbed.Client) {
	for k := range manyClients {
		c, err := hosts[k%len(hosts)].Dial(addresses[k%len(hosts)], "app", site.Patience)
		require.NoError(b, err)
		b.Cleanup(func() { c.Close() })
		clients = append(clients, c)
	}
	return clients
}

// writers are clients on one host. Direct ones send WAIT with each write.
type writers struct {
	clients  []*testbed.Client
	commands [][]string
}

// meanLatency has the first n clients write concurrently, each after a pause. Their starts are spread over stagger.
func (w writers) meanLatency(b *testing.B, n, writes int, pause, stagger time.Duration) time.Duration {
	var mu sync.Mutex
	var total time.Duration
	var running sync.WaitGroup
	for k, c := range w.clients[:n] {
		running.Go(func() {
			time.Sleep(stagger * time.Duration(k) / time.Duration(n))
			for range writes {
				time.Sleep(pause)
				begin := time.Now()
				_ = c.SendAll(w.commands) // Receive reports a failure
				for range w.commands {
					_, err := c.Receive()
					if err != nil {
						b.Error(err)
					}
				}
				mu.Lock()
				total += time.Since(begin)
				mu.Unlock()
			}
		})
	}
	running.Wait()
	return total / time.Duration(n*writes)
}

func spread(format string, values []float64) string {
	slices.Sort(values)
	return fmt.Sprintf(format+" ("+format+"–"+format+")", values[len(values)/2], values[0], values[len(values)-1])
}
