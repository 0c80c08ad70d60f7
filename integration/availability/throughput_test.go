package availability

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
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
    timeout client 1h
    timeout server 1h
listen redis
    bind %[1]s ssl crt %[2]s
    server master %[3]s ssl crt %[2]s ca-file %[4]s
`

// BenchmarkTLS compares two synchronous proxies with two HAProxy processes, which wait for no replica.
// Both have TLS on both sides and use the same servers. For writes, further clients of HAProxy end each
// pipeline with WAIT, which shows what any wait for a replica costs. A second group has no journal,
// and a third runs the last release.
func BenchmarkTLS(b *testing.B) {
	const rounds, turns = 15, 4
	haproxy, err := exec.LookPath("haproxy")
	fixture.Needs(b, err == nil, "haproxy")
	s := site.Start(b, fixture.Bed(b), site.Options{})
	master, replicas := s.Roles()
	var theirs []string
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
		theirs = append(theirs, address)
	}
	plain := site.Generate(b, fixture.Bed(b), site.Options{})
	for _, h := range plain.Hosts {
		h.Write("supervisor.conf", strings.Replace(h.Read("supervisor.conf"), "journal 24h", "journal no", 1))
	}
	plain.Launch()
	plain.AwaitHealthy()
	released := site.Generate(b, fixture.Bed(b), site.Options{})
	commit, _ := fixture.LastRelease(b)
	released.Bed.Programs.Ours = fixture.Released(b, commit)
	released.Launch()
	released.AwaitHealthy()
	const own, peer, withoutJournal, withWait, release = 0, 1, 2, 3, 4
	subjects := [][]*testbed.Client{
		own: connectToProxies(b, s), peer: connectAll(b, replicas, theirs), withWait: connectAll(b, replicas, theirs),
		withoutJournal: connectToProxies(b, plain), release: connectToProxies(b, released),
	}
	set, get := []string{"SET", "key", "value"}, []string{"GET", "key"}
	mix := append(slices.Repeat([][]string{get}, 19), set)
	for _, load := range []struct {
		commands          [][]string
		clients, requests int
	}{
		{[][]string{set}, 1, 150}, {[][]string{get}, 1, 150}, {[][]string{set}, manyClients, 50}, {[][]string{get}, manyClients, 50},
		{slices.Repeat([][]string{set}, 16), manyClients, 15},
		{mix, 1, 15}, {mix, 4, 8}, {mix, 12, 4}, {mix, manyClients, 2},
	} {
		commands := slices.Repeat([][][]string{load.commands}, len(subjects))
		isWrite := load.commands[0][0] == "SET"
		isMix := len(load.commands) == len(mix)
		if isWrite {
			commands[withWait] = append(slices.Clone(load.commands), []string{"WAIT", "1", "0"})
		}
		var toHAProxy, toWait, waitToHAProxy, toWithoutJournal, toRelease []float64
		for range rounds {
			took := make([]float64, len(subjects))
			// Short turns in random order expose all subjects to the same drift.
			for _, turn := range rand.Perm(turns * len(subjects)) {
				k := turn % len(subjects)
				took[k] += float64(writers{subjects[k], commands[k], isMix}.meanLatency(b, load.clients, load.requests, 0, 0))
			}
			toHAProxy = append(toHAProxy, took[peer]/took[own])
			toWait = append(toWait, took[withWait]/took[own])
			waitToHAProxy = append(waitToHAProxy, took[peer]/took[withWait])
			toWithoutJournal = append(toWithoutJournal, took[withoutJournal]/took[own])
			toRelease = append(toRelease, took[release]/took[own])
		}
		name := fmt.Sprintf("%s in pipelines of %d", load.commands[0][0], len(load.commands))
		if isMix {
			name = "19 GETs to each SET"
		}
		fmt.Printf("| %s, %d clients | %s | %s | %s |\n", name, load.clients,
			spread("%.2f", toHAProxy), spread("%.2f", toWithoutJournal), spread("%.2f", toRelease))
		if isWrite {
			fmt.Printf("  the proxies against WAIT: %s; WAIT against HAProxy alone: %s\n", spread("%.2f", toWait), spread("%.2f", waitToHAProxy))
		}
	}
}

func connectToProxies(b *testing.B, s *site.Site) []*testbed.Client {
	_, replicas := s.Roles()
	return connectAll(b, replicas, []string{replicas[0].ProxyAddr, replicas[1].ProxyAddr})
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
	// isSerial makes each client wait for every reply. They then begin at different commands.
	isSerial bool
}

func (w writers) send(b *testing.B, k int) {
	if !w.isSerial {
		exchange(b, w.clients[k], w.commands)
		return
	}
	for i := range w.commands {
		exchange(b, w.clients[k], w.commands[(i+k)%len(w.commands):][:1])
	}
}

func exchange(b *testing.B, c *testbed.Client, pipeline [][]string) {
	_ = c.SendAll(pipeline) // Receive reports a failure
	for range pipeline {
		_, err := c.Receive()
		if err != nil {
			b.Error(err)
		}
	}
}

// meanLatency has the first n clients write concurrently, each after a pause. Their starts are spread over stagger.
func (w writers) meanLatency(b *testing.B, n, writes int, pause, stagger time.Duration) time.Duration {
	var mu sync.Mutex
	var total time.Duration
	var running sync.WaitGroup
	for k := range n {
		running.Go(func() {
			time.Sleep(stagger * time.Duration(k) / time.Duration(n))
			for range writes {
				time.Sleep(pause)
				begin := time.Now()
				w.send(b, k)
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
