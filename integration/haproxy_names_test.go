package integration

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/testkit/testbed"
)

// The HAProxy file from init works once the hosts' names resolve, even if they did not when HAProxy started.
//
// Rule: M-67.
func TestHAProxyResolvesNamesAfterItsStart(t *testing.T) {
	t.Parallel()
	const haproxy = "/usr/sbin/haproxy"
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
	fixture.Needs(t, exec.Command(haproxy, "-v").Run() == nil, "haproxy")
	standInForProxy, err := bed.Redis("second", testbed.RedisOptions{Host: bed.IP(2)})
	require.NoError(t, err)
	create := exec.Command(bed.Programs.Ours, "init", "shop", "first", "second", "third", "--proxy-port", strconv.Itoa(standInForProxy.Port))
	create.Dir = bed.Dir
	output, err := create.CombinedOutput()
	require.NoError(t, err, "%s", output)
	generated, err := os.ReadFile(filepath.Join(bed.Dir, "shop", "clients", "haproxy.cfg"))
	require.NoError(t, err)
	group, port, verdictPort := bootstrap.Group{Name: "shop"}, strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port())
	ownPorts := strings.NewReplacer(
		"127.0.0.1:"+strconv.Itoa(group.LocalPort()), "127.0.0.1:"+port,
		"127.0.0.1:"+strconv.Itoa(group.VerdictPort()), "127.0.0.1:"+verdictPort,
		"port "+strconv.Itoa(group.VerdictPort()), "port "+verdictPort)
	config := filepath.Join(bed.Dir, "haproxy.cfg")
	require.NoError(t, os.WriteFile(config, []byte(ownPorts.Replace(string(generated))), 0o600))

	dns := newStubDNS(t, bed.IP(53))
	process, err := bed.Program("haproxy", append(ask(t, bed, dns.IP), haproxy, "-db", "-f", config)...)
	require.NoError(t, err)
	fixture.Logged(t, process, "'server shop:probes/third:dns' : could not resolve")
	dns.Set("second", bed.IP(2))
	fixture.Until(t, time.Minute, func() error {
		client, err := testbed.DialTimeout(net.JoinHostPort("127.0.0.1", port), "", time.Second)
		if err != nil {
			return err
		}
		defer client.Close()
		_, err = client.Do("PING")
		return err
	})
}
