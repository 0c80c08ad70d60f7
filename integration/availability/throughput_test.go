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
// Both have TLS on both sides and use the same servers.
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
	for _, command := range []string{"set", "get"} {
		var ratios []float64
		for range rounds {
			ratios = append(ratios, rate(b, master, ours, command)/rate(b, master, theirs, command))
		}
		slices.Sort(ratios)
		fmt.Printf("| %s | %.2f times HAProxy (%.2f to %.2f) |\n", command, ratios[rounds/2], ratios[0], ratios[rounds-1])
	}
}

// rate returns the requests per second of 25 clients on each address together.
func rate(t testing.TB, h *site.Host, addresses []string, command string) float64 {
	const requests = 20_000
	var wg sync.WaitGroup
	begin := time.Now()
	for _, address := range addresses {
		host, port, _ := net.SplitHostPort(address)
		cmd := exec.Command("redis-benchmark", "-h", host, "-p", port, "--tls", "--cacert", h.Path("ca.crt"),
			"--user", "admin", "-a", h.Password("admin"), "-c", "25", "-n", fmt.Sprint(requests), "-q", "-t", command)
		wg.Go(func() {
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	wg.Wait()
	return float64(requests*len(addresses)) / time.Since(begin).Seconds()
}
