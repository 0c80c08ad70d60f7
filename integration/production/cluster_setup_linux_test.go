package production

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// At the level fast, a replica takes over seconds before the other masters suspect the lost one.
// Requests in flight wait for that suspicion, which takes up to 1.5 times cluster-node-timeout.
//
// Rule: P-75.
func TestRequestsInFlightToALostHost(t *testing.T) {
	tier.Nightly(t)
	fixture.NeedsRedis(t)
	for _, level := range []string{"crash", "fast"} {
		t.Run(level, func(t *testing.T) {
			s := initShop(t, fixture.Programs)
			s.run("sed -i '/cluster-failover/s/crash/"+level+"/' shop/sentinel.conf", "echo '#gosentinel unreachable-after shop 1s' >>shop/sentinel.conf", applyShop)
			s.awaitHealthy()
			connect := func() *testbed.Client {
				conn, err := s.dialerOf("shop")(net.JoinHostPort(s.members[1].IP, "6380"))
				require.NoError(t, err)
				c := testbed.NewClient(conn)
				t.Cleanup(func() { c.Close() })
				c.Timeout = patience
				require.NoError(t, c.Login("app", read(t, s.bed.Dir+"/shop/clients/app.pass")))
				for _, command := range [][]string{{"SET", "b", "1"}, {"GET", "b"}} { // of shard 1
					_, err = c.Do(command...)
					require.NoError(t, err)
				}
				return c
			}
			reader, writer, lost := connect(), connect(), s.masterOf(1)
			require.NotSame(t, s.members[1], lost)
			lost.CutPower()
			begin := time.Now()
			require.NoError(t, reader.Send("GET", "b"))
			require.NoError(t, writer.Send("INCR", "{b}once"))
			promoted := make(chan time.Time, 1)
			go func() {
				_, _ = s.try(fmt.Sprintf("until (%s) | grep -q master; do sleep 0.05; done", strings.ReplaceAll(s.members[1].admin("7001", "ROLE"), "mymaster", "shop")))
				promoted <- time.Now()
			}()
			_, err := reader.Receive()
			require.NoError(t, err)
			_, err = writer.Receive()
			require.Error(t, err, "the outcome of the write is unknown")
			ended, promotedAt := time.Now(), <-promoted
			t.Logf("promoted after %d ms, requests ended after %d ms", promotedAt.Sub(begin).Milliseconds(), ended.Sub(begin).Milliseconds())
			if level == "crash" {
				fixture.Measured(t, "the wait after the promotion", max(0, ended.Sub(promotedAt)), 0, 1500*time.Millisecond)
			}
			fixture.Measured(t, "the wait after the loss", ended.Sub(begin), 0, 9*time.Second)
			require.Equal(t, "0\n", s.cli(s.members[1], 6380, "EXISTS {b}once"))
		})
	}
}

// Rule: M-104.
func TestSharedNodeSettingsAreRefused(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		// Each node has its own /tmp.
		s.run("printf 'unixsocket /tmp/node.sock\\nlogfile /var/lib/gosentinel-server/shop/all.log\\npidfile /var/lib/gosentinel-server/shop/pid\\n' >>shop/server.conf", applyShop)
		s.startWriter()
		s.run("cp shop/server.conf good.conf", "echo 'unixsocket /var/lib/gosentinel-server/shop/node.sock' >>shop/server.conf")
		s.fails(`server.conf:\d+: unixsocket cannot be set for all nodes.*No host was changed`, applyShop)

		s.run("cp good.conf shop/server.conf", "echo 'include /etc/gosentinel/shop/own.conf' >>shop/server.conf")
		for _, h := range s.members {
			s.run(fmt.Sprintf("echo 'cluster-announce-ip %s' >shop/%[1]s/own.conf", h.IP))
		}
		s.run(applyShop+" --dry-run", "echo 'cluster-announce-tls-port 7001' >>shop/"+s.members[1].IP+"/own.conf")
		s.fails(s.members[1].IP+": own.conf:2: cluster-announce-tls-port .* s2 would announce port 7001.*No host was changed", applyShop)
		require.NoError(t, s.writer.Verify(patience))
	})
}

// firewall applies a rule to the packets that arrive at a host, until the returned function is called.
func (h *host) firewall(rule string) (remove func()) {
	nft := func(script string) {
		h.site.run(strings.Join(h.Wrapper(), " ") + " nft -f - <<END\n" + script + "\nEND")
	}
	nft("table inet test {\nchain input {\ntype filter hook input priority 0\n" + rule + "\n}\n}")
	return func() { nft("delete table inet test") }
}

// Rule: M-63, M-100, M-103.
func TestBlockedBusPortIsNamed(t *testing.T) {
	tier.Nightly(t)
	fixture.NeedsRedis(t)
	_, err := exec.LookPath("nft")
	fixture.Needs(t, err == nil, "nft")
	s := initShop(t, fixture.Programs)
	second, added := s.members[1], s.hosts[3]

	var taken net.Listener
	require.NoError(t, second.Within(func() { taken, err = net.Listen("tcp", second.IP+":17002") }))
	require.NoError(t, err)
	s.fails(second.IP+": the server needs port 17002.*No host was changed", applyShop)
	require.NoError(t, taken.Close())

	open := second.firewall("tcp dport 17002 drop")
	s.fails("timed out.* cannot connect to the cluster bus at "+second.IP+":17002 ", applyShop+" --timeout 15s")
	open()
	open = second.firewall("ip saddr " + s.members[2].IP + " tcp dport 17002 drop")
	output, _ := s.try(applyShop + " --timeout 15s") // the cluster may form anyway
	require.Contains(t, output, s.members[2].IP+" cannot connect to the cluster bus at "+second.IP+":17002 ")
	open()
	s.run(applyShop)
	s.startWriter()

	// The replacement for the third host gets its shards, 2 and 3.
	open = added.firewall("tcp dport 17001-17003 reject")
	s.run("gosentinel init shop --add "+added.IP, "gosentinel init shop --remove "+s.members[2].IP)
	s.fails("timed out.* cannot connect to the cluster bus at "+added.IP+":17002 ", applyShop+" --timeout 15s")
	open()
	s.step("replace a host", func() { require.NotContains(t, s.run(applyShop), "cluster bus") })
	s.members = []*host{s.hosts[0], second, added}
	s.requireLayout()
	require.Empty(t, s.onMembers("find /var/lib/gosentinel-server -name *.moved-*"))
}
