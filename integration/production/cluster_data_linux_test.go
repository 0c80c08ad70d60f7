package production

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// slowSnapshots stands in for a large data set. It is the delay for each key, in microseconds.
const slowSnapshots = "rdb-key-save-delay 900000"

// Rule: CL-47, M-102.
func TestInitShardsKeepAMasterThatCrashesDuringAFullSync(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		s.run("printf 'repl-backlog-size 256kb\\nclient-output-buffer-limit replica 512kb 0 0\\n' >>shop/server.conf", applyShop)
		s.hashTag = "{b}" // of shard 1
		s.startWriter()
		s.awaitHealthy()
		master := s.masterOf(1)
		s.cli(master, 7001, "CONFIG SET "+slowSnapshots)
		// This write overflows the replica's buffer.
		s.cli(master, 7001, `EVAL "return redis.call('SET', KEYS[1], string.rep('x', 2000000))" 1 {b}burst`)
		require.NoError(t, s.writer.AwaitProgress(400, patience))
		require.NotContains(t, s.cli(master, 7001, "INFO replication"), "state=online")
		s.step("crash", func() { master.run("systemctl kill -s KILL gosentinel-server@shop.s1") })
		require.Equal(t, master.IP, s.masterOf(1).IP)

		// The nearest story: the replica is current, so the Sentinels do not wait for the cluster.
		s.awaitHealthy()
		s.afterReplication("crash with a current replica", func() { master.run("systemctl kill -s KILL gosentinel-server@shop.s1") })
		s.onMembers("gosentinel ready --wait 2m")
		require.NotEqual(t, master.IP, s.masterOf(1).IP)
		require.Equal(t, 1, strings.Count(s.onMembers("cat /var/log/gosentinel.log"), "CLUSTER FAILOVER FORCE to"))
	})
}

// Rule: M-102.
func TestInitShardsKeepTheWritesAfterARestartOfAllHosts(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		s.afterReplication("restart", func() { each(s.members, (*host).BeginShutdown, (*host).AwaitShutdown, (*host).Boot) })
		s.onMembers("gosentinel ready --wait 2m")
		require.NotContains(t, s.onMembers("gosentinel status || true"), "lost-writes")

		s.writer.Stop()
		each(s.members, (*host).BeginShutdown, (*host).AwaitShutdown)
		s.run("for file in */var/config/shop/s1.conf; do echo " + slowSnapshots + " >>$file; done")
		each(s.members, (*host).Boot)
		s.startWriter()
		s.afterReplication("power cut", func() {
			each(s.members, (*host).Freeze, (*host).CutPower)
			s.run("sed -i /rdb-key-save-delay/d */var/config/shop/s1.conf")
			each(s.members, (*host).Boot)
		})
	})
}
