package partition

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Servers and Sentinels have dual-stack names and listen on one family each. Whichever address the
// resolver returns first, it is the wrong one for either the servers or the Sentinels.
//
// Rule: B-1128, B-1129, P-10.
func TestDualStackNames(t *testing.T) {
	t.Parallel()
	for k, serversOnIPv6 := range []bool{true, false} {
		t.Run(fmt.Sprintf("serversOnIPv6=%t", serversOnIPv6), func(t *testing.T) {
			t.Parallel()
			const patience = time.Minute
			bed := fixture.Bed(t)
			serverIPs, sentinelIPs := addLoopbackAddresses(t, k)
			wrapper := withNames(t, serverIPs, sentinelIPs)
			if serversOnIPv6 {
				serverIPs, sentinelIPs = sentinelIPs, serverIPs
			}
			servers, sentinels := dualStackGroup(t, bed, serverIPs, sentinelIPs, wrapper)
			for _, s := range sentinels {
				fixture.Until(t, patience, func() error { return s.Sees(masterName, 2, 2) })
			}

			proxyAddr := fmt.Sprintf("127.0.0.1:%d", 6390+k)
			_, err := bed.Program("proxy", append(wrapper, bed.Programs.Ours, "proxy", "--listen", proxyAddr,
				"--master", masterName, "--sentinel", "node1:26379")...)
			require.NoError(t, err)
			write := func() error {
				_, err := testbed.Do(proxyAddr, "", "INCR", "n")
				return err
			}
			fixture.Until(t, patience, write)

			status := append(wrapper[1:], bed.Programs.Ours, "status", "--sentinel", "node1:26379")
			fixture.Until(t, patience, func() error {
				out, err := exec.Command(wrapper[0], status...).CombinedOutput()
				if err != nil {
					return fmt.Errorf("status: %w: %s", err, out)
				}
				return nil
			})

			servers[0].Kill()
			for _, s := range sentinels {
				fixture.Until(t, patience, func() error { return s.Names(masterName, "node2:6379") })
			}
			fixture.Until(t, patience, write)
			require.NoError(t, servers[0].Up())
			fixture.Until(t, patience, func() error { return servers[0].Follows("node2:6379") })
			for _, s := range sentinels {
				fixture.Until(t, patience, func() error { return s.Sees(masterName, 2, 2) })
			}
		})
	}
}

// addLoopbackAddresses adds three addresses of each family in the test's network namespace.
func addLoopbackAddresses(t *testing.T, network int) (ipv4, ipv6 []string) {
	t.Helper()
	for i := 1; i <= 3; i++ {
		v4, v6 := fmt.Sprintf("10.78.%d.%d", network, i), fmt.Sprintf("fd00:78:%d::%d", network+1, i)
		require.NoError(t, exec.Command("ip", "addr", "add", v4, "dev", "lo").Run())
		err := exec.Command("ip", "addr", "add", v6, "dev", "lo", "nodad").Run()
		fixture.Needs(t, err == nil, "IPv6")
		ipv4, ipv6 = append(ipv4, v4), append(ipv6, v6)
	}
	return ipv4, ipv6
}

// withNames returns a command prefix under which the addresses of each list are named node1, node2 and so on.
func withNames(t *testing.T, lists ...[]string) []string {
	t.Helper()
	hosts := "127.0.0.1 localhost\n"
	for _, ips := range lists {
		for i, ip := range ips {
			hosts += fmt.Sprintf("%s node%d\n", ip, i+1)
		}
	}
	file := filepath.Join(t.TempDir(), "hosts")
	require.NoError(t, os.WriteFile(file, []byte(hosts), 0o644))
	return []string{"unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, file}
}

// dualStackGroup starts a server and a Sentinel on each of the hosts node1 to node3.
func dualStackGroup(t *testing.T, bed *testbed.Bed, serverIPs, sentinelIPs, wrapper []string) (servers []*testbed.Redis, sentinels []*testbed.Sentinel) {
	t.Helper()
	serverWrapper := withNames(t, serverIPs) // a replica tries only the first address of its master
	for i, ip := range serverIPs {
		name := fmt.Sprintf("node%d", i+1)
		lines := []string{"protected-mode no", "replica-announce-ip " + name, fmt.Sprintf("replica-priority %d", 10*(i+1))}
		if i > 0 {
			lines = append(lines, "replicaof node1 6379")
		}
		r, err := bed.Redis("redis-"+name, testbed.RedisOptions{Host: ip, Port: 6379, Wrapper: serverWrapper, Lines: lines})
		require.NoError(t, err)
		servers = append(servers, r)
	}
	for _, r := range servers[1:] {
		fixture.Until(t, time.Minute, func() error { return r.Follows("node1:6379") })
	}
	for i, ip := range sentinelIPs {
		name := fmt.Sprintf("node%d", i+1)
		s, err := bed.Sentinel("sentinel-"+name, testbed.SentinelOptions{Kind: testbed.Ours, Host: ip, Port: 26379, Wrapper: wrapper, Lines: []string{
			"protected-mode no",
			"sentinel resolve-hostnames yes",
			"sentinel announce-hostnames yes",
			"sentinel announce-ip " + name,
			"sentinel monitor " + masterName + " node1 6379 2",
			"sentinel down-after-milliseconds " + masterName + " 3000",
		}})
		require.NoError(t, err)
		sentinels = append(sentinels, s)
	}
	return servers, sentinels
}
