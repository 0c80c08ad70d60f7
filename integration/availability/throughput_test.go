package availability

import (
	"fmt"
	"net"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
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
	const rounds = 7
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
	oldMaster, oldReplicas := site.Start(b, oldBed, site.Options{}).Roles()
	released := []string{oldReplicas[0].ProxyAddr, oldReplicas[1].ProxyAddr}
	for _, l := range []load{{"set", 1, 1, 1, 2000}, {"get", 1, 1, 1, 2000}, {"set", 2, 25, 1, 15_000}, {"get", 2, 25, 1, 15_000}, {"set", 2, 25, 16, 80_000}} {
		var toHAProxy, toReleased []float64
		for range rounds {
			own := l.rate(b, master, ours)
			toHAProxy, toReleased = append(toHAProxy, own/l.rate(b, master, theirs)), append(toReleased, own/l.rate(b, oldMaster, released))
		}
		fmt.Printf("| %s, %d clients, pipelines of %d | %s | %s |\n", l.command, l.proxies*l.clients, l.pipeline, spread("%.2f", toHAProxy), spread("%.2f", toReleased))
	}
}

// load has its clients and requests on each proxy.
type load struct {
	command                              string
	proxies, clients, pipeline, requests int
}

// rate returns the requests per second on all proxies together.
func (l load) rate(t testing.TB, h *site.Host, addresses []string) float64 {
	var wg sync.WaitGroup
	begin := time.Now()
	for _, address := range addresses[:l.proxies] {
		host, port, _ := net.SplitHostPort(address)
		cmd := exec.Command("redis-benchmark", "-h", host, "-p", port, "--tls", "--cacert", h.Path("ca.crt"),
			"--user", "admin", "-a", h.Password("admin"), "-c", fmt.Sprint(l.clients), "-P", fmt.Sprint(l.pipeline), "-n", fmt.Sprint(l.requests), "-q", "-t", l.command)
		wg.Go(func() {
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	wg.Wait()
	return float64(l.requests*l.proxies) / time.Since(begin).Seconds()
}

func spread(format string, values []float64) string {
	slices.Sort(values)
	return fmt.Sprintf(format+" ("+format+"–"+format+")", values[len(values)/2], values[0], values[len(values)-1])
}
