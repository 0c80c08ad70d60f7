package production

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/reply"
)

const (
	// slowSnapshots stands in for a large data set. It is the delay for each key, in microseconds.
	slowSnapshots = "rdb-key-save-delay 900000"
	// With smallBuffers, overflowReplica makes a replica take a full sync.
	smallBuffers    = "printf 'repl-backlog-size 256kb\\nclient-output-buffer-limit replica 512kb 0 0\\n'"
	overflowReplica = `EVAL "return redis.call('SET', KEYS[1], string.rep('x', 2000000))" 1 {b}burst`
)

// Rule: CL-47, M-102.
func TestInitShardsKeepAMasterThatCrashesDuringAFullSync(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		s.run(smallBuffers+" >>shop/server.conf", applyShop)
		s.hashTag = "{b}" // of shard 1
		s.startWriter()
		s.awaitHealthy()
		master := s.masterOf(1)
		s.cli(master, 7001, "CONFIG SET "+slowSnapshots)
		s.cli(master, 7001, overflowReplica)
		require.NoError(t, s.writer.AwaitProgress(400, patience))
		require.NotContains(t, s.cli(master, 7001, "INFO replication"), "state=online")
		// A server on a busy disk postpones writes to its file, so any crash can lose the last two seconds.
		s.afterReplication("crash", func() { master.run("systemctl kill -s KILL gosentinel-server@shop.s1") })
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
		require.Equal(t, len(s.nodes()), strings.Count(s.onMembers("cat /var/log/gosentinel-server.log"), "starting from the snapshot"))
		require.NotContains(t, s.onMembers("gosentinel status || true"), "lost-writes")

		s.writer.Stop()
		slowRewrite := s.saveDelay(s.masterOf(1), 15*time.Second) // it outlasts the writes and the power cut
		each(s.members, (*host).BeginShutdown, (*host).AwaitShutdown)
		s.run("for file in */var/config/shop/s1.conf; do echo " + slowRewrite + " >>$file; done")
		each(s.members, (*host).Boot)
		s.startWriter()
		s.afterReplication("power cut", func() {
			each(s.members, (*host).Freeze, (*host).CutPower)
			s.run("sed -i /rdb-key-save-delay/d */var/config/shop/s1.conf")
			each(s.members, (*host).Boot)
		})
	})
}

// Rule: M-12.
func TestInitShardsSaveSlowlyOnlyWhileTheShardServes(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Programs)
	const abandons = "abandoning the final snapshot"
	slowDown := func(h *host, total time.Duration) { s.cli(h, 7001, "CONFIG SET "+s.saveDelay(h, total)) }
	master, replica := s.masterOf(1), s.replicaOf(1)
	slowDown(replica, 5*time.Second)
	s.step("restart of a replica", func() { replica.run("systemctl restart gosentinel-server@shop.s1") })
	require.NotContains(t, replica.run("cat /var/log/gosentinel-server.log"), abandons)

	s.awaitHealthy()
	slowDown(master, time.Hour)
	slowDown(replica, time.Hour)
	s.step("restart of all hosts", func() { each(s.members, (*host).BeginShutdown, (*host).AwaitShutdown, (*host).Boot) })
	require.Equal(t, 2, strings.Count(s.onMembers("cat /var/log/gosentinel-server.log"), abandons))
}

// saveDelay returns the setting with which a snapshot of shard 1 on a host takes a given time.
func (s *shop) saveDelay(h *host, total time.Duration) string {
	keys, err := strconv.Atoi(strings.TrimSpace(s.cli(h, 7001, "DBSIZE")))
	require.NoError(s.t, err)
	return fmt.Sprint("rdb-key-save-delay ", total.Microseconds()/int64(keys))
}

// replicaOf returns the host of the replica of a shard from 1 to 3.
func (s *shop) replicaOf(shard int) *host {
	nodes := s.nodes()
	k := slices.IndexFunc(nodes, func(n cluster.Node) bool { return !n.Owns() && n.Addr.Port == 7000+shard })
	return s.hosts[slices.IndexFunc(s.hosts, func(h *host) bool { return h.IP == nodes[k].Addr.IP })]
}

// Rule: M-73.
func TestInitShardsMoveNoMasterToOutdatedFiles(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		master, replica := s.masterOf(1), s.replicaOf(1)
		// Valkey would otherwise reuse the received snapshot, and need no rewrite.
		s.cli(replica, 7001, "CONFIG SET repl-diskless-load swapdb "+slowSnapshots)
		s.cli(master, 7001, "CONFIG SET client-output-buffer-limit 'replica 512kb 0 0' repl-backlog-size 256kb")
		s.cli(master, 7001, overflowReplica)
		s.awaitOn(replica, "gosentinel ready 2>&1 | grep Warning:.*full.sync")
		require.Contains(t, replica.run("gosentinel ready --wait 1s 2>&1; echo exit $?"), "exit 4")
		require.Contains(t, replica.run("! gosentinel failover shop/s1 --yes 2>&1"), "until a rewrite ends")
		require.Equal(t, master.IP, s.masterOf(1).IP)

		// A new rewrite has the new delay.
		s.cli(replica, 7001, "CONFIG SET rdb-key-save-delay 0")
		pid := reply.InfoFields(s.cli(replica, 7001, "INFO server"))["process_id"]
		replica.run("kill -KILL $(cat /proc/" + pid + "/task/" + pid + "/children)")
		s.awaitOn(replica, "gosentinel status && gosentinel ready --wait 1s")
		s.step("switchover", func() { replica.run("until gosentinel failover shop/s1 --yes; do sleep 1; done") })
		require.Equal(t, replica.IP, s.masterOf(1).IP)
	})
}

// The replica has more keys than the restarted master, because it has missed their deletion.
//
// Rule: CL-47.
func TestInitShardsKeepAMasterThatHasDeletedKeys(t *testing.T) {
	tier.Nightly(t)
	s := initShop(t, fixture.Programs)
	s.run(applyShop)
	s.hashTag = "{b}" // of shard 1
	s.startWriter()
	s.awaitHealthy()
	master, replica := s.masterOf(1), s.replicaOf(1)
	forEachKey := func(call string) {
		s.cli(master, 7001, `EVAL "for i = 1, 20000 do redis.call(`+call+`) end" 1 {b}old`)
	}
	forEachKey("'SET', KEYS[1] .. i, 1")
	s.awaitOn(replica, "gosentinel ready --wait 1s")
	port := regexp.MustCompile(` addr=[\d.]+:(\d+)`).FindStringSubmatch(s.cli(master, 7001, "CLIENT LIST TYPE replica"))[1]
	heal := replica.firewall("tcp dport " + port + " drop")
	require.NoError(t, s.writer.AwaitProgress(2400, patience)) // over two INFO periods, after which the Sentinels know the lag
	s.afterReplication("crash", func() {
		forEachKey("'DEL', KEYS[1] .. i")
		master.run("systemctl kill -s KILL gosentinel-server@shop.s1")
		heal()
		s.awaitOn(master, "grep -q reboot.master.shop/s1 /var/log/gosentinel.log")
		s.awaitHealthy()
	})
	require.Equal(t, master.IP, s.masterOf(1).IP)
}

// Rule: CL-43, CL-47.
func TestInitShardsTakeNoOutdatedReplicaOver(t *testing.T) {
	tier.Nightly(t)
	s := initShop(t, fixture.Programs)
	s.run(smallBuffers+" >>shop/server.conf", applyShop)
	s.hashTag = "{b}" // of shard 1
	s.startWriter()
	s.awaitHealthy()
	master, other := s.masterOf(1), s.masterOf(2)
	s.cli(master, 7001, "CONFIG SET "+slowSnapshots)
	s.cli(master, 7001, overflowReplica)
	require.NoError(t, s.writer.AwaitProgress(400, patience))
	s.afterReplication("two masters stay down", func() {
		master.run(killAndStop("gosentinel-server@shop.s1"))
		other.run(killAndStop("gosentinel-server@shop.s2"))
		s.awaitOn(other, "gosentinel status | tr -d \\\\n | grep fell.*behind")
		master.run("systemctl start --no-block gosentinel-server@shop.s1")
		other.run("systemctl start --no-block gosentinel-server@shop.s2")
	})
	require.Equal(t, master.IP, s.masterOf(1).IP)
}

func killAndStop(unit string) string {
	return "systemctl kill -s KILL " + unit + " && systemctl stop " + unit
}

// Rule: CL-48.
func TestInitShardsLeaveAFullDisk(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		s.run(applyShop)
		s.hashTag = "{b}" // of shard 1
		s.startWriter()
		s.awaitHealthy()
		full, replica := s.masterOf(1), s.replicaOf(1)
		s.step("full disk", func() {
			full.Disk().Fill()
			s.awaitOn(replica, "grep -q switch-master.shop/s1 /var/log/gosentinel.log")
		})
		require.NotContains(t, replica.run("gosentinel status || true"), "gosentinel failover")

		// The nearest story: the master returns to the host once its disk has room.
		full.Disk().Free()
		s.onMembers("gosentinel ready --wait 2m")
		s.step("failback", func() { full.run("until gosentinel failover shop/s1 --yes; do sleep 1; done") })
	})
}

// Rule: SY-25.
func TestInitShardsLeaveAStalledDisk(t *testing.T) {
	tier.Nightly(t)
	s := initShopAt(newSiteWithDisks(t, fixture.Programs, disk.NewStallable))
	s.run(applyShop)
	s.hashTag = "{b}" // of shard 1
	s.startWriter()
	s.awaitHealthy()
	stalled, replica := s.masterOf(1), s.replicaOf(1)
	s.step("stalled disk", func() {
		stalled.Disk().Stall()
		s.awaitOn(replica, "grep -q switch-master.shop/s1 /var/log/gosentinel.log")
		stalled.Disk().Resume()
	})
	// The file system can block the server itself, which leaves only the cluster's own failover.
	log := s.onMembers("cat /var/log/gosentinel.log")
	if !strings.Contains(log, "+sdown master shop/s1") {
		require.Contains(t, log, "CLUSTER FAILOVER to "+replica.IP)
	}
}

// Rule: M-103.
func TestInitShardsFromTheLastReleaseAndRollback(t *testing.T) {
	tier.Nightly(t)
	needsCelery(t)
	previous := fixture.Released(t, fixture.Releases[len(fixture.Releases)-1])
	s := &shop{site: newSite(t, fixture.Programs)}
	s.members = s.hosts[:3:3]
	install := func(program string) { each(s.members, func(h *host) { h.installPackage(program) }) }
	install(previous)
	s.run(previous+strings.NewReplacer("gosentinel", "", "--shards 6", "--shards 3").Replace(s.commands("Create a cluster")[0]), previous+" apply shop")
	s.startWriter()
	awaitTasks, files := s.startCelery("shop", "{unacked}"), s.operatorFiles("shop")
	install(s.programs.Ours)
	s.step("upgrade", func() { s.run(applyShop + " --restart") })
	s.awaitHealthy()
	awaitTasks()
	require.Equal(t, files, s.operatorFiles("shop"))
	s.afterReplication("restart", func() { each(s.members, (*host).BeginShutdown, (*host).AwaitShutdown, (*host).Boot) })
	s.onMembers("gosentinel ready --wait 2m")
	install(previous)
	s.step("rollback", func() { s.run(previous + " apply shop --restart") })
	s.awaitHealthy()
	awaitTasks()
	s.requireLayout()
}

// awaitOn repeats a command on a host until it succeeds.
func (s *shop) awaitOn(h *host, command string) {
	s.t.Helper()
	fixture.Until(s.t, patience, func() error {
		_, err := s.try("console " + h.IP + " '" + command + " || { sleep 1; false; }'")
		return err
	})
}

// Rule: D-8.
func TestAsynchronousGroupKeepsAMasterThatCrashesDuringFullSyncs(t *testing.T) {
	tier.Nightly(t)
	s := newSite(t, fixture.Programs)
	s.run(s.commands("Create the group")[0]+" --async", smallBuffers+" >>mymaster/server.conf", "gosentinel apply mymaster")
	s.startApplication()
	require.NoError(t, s.writer.AwaitProgress(200, patience))
	master := s.master()
	s.run(master.admin("6379", "CONFIG SET "+slowSnapshots))
	s.run(master.admin("6379", overflowReplica))
	require.NoError(t, s.writer.AwaitProgress(800, patience))
	require.NotContains(t, s.run(master.admin("6379", "INFO replication")), "state=online")
	s.survive("crash", func() { master.run("systemctl kill -s KILL gosentinel-server@mymaster") })
	require.Equal(t, master.IP, s.master().IP)
}

// Rule: M-106.
func TestUpgradeClosesTheClusterBus(t *testing.T) {
	tier.Gate(t)
	const lastOpenRelease = "ab6a0480"
	previous := fixture.Released(t, lastOpenRelease)
	s := &shop{site: newSite(t, fixture.Programs)}
	s.members = s.hosts[:3:3]
	each(s.members, func(h *host) { h.installPackage(previous) })
	s.run(previous+strings.NewReplacer("gosentinel", "", "--shards 6", "--shards 3").Replace(s.commands("Create a cluster")[0]),
		"echo tls-session-caching yes >>shop/server.conf", previous+" apply shop")
	takeSessions := func() map[string][]*testbed.TLSSession { // by the address of the bus
		all := map[string][]*testbed.TLSSession{}
		for _, n := range s.nodes() {
			sessions, err := testbed.TakeTLSSessions(fmt.Sprint(n.Addr.IP, ":", n.Addr.Port))
			require.NoError(t, err)
			all[fmt.Sprint(n.Addr.IP, ":", n.Addr.Port+10000)] = sessions
		}
		require.Len(t, all, 6)
		return all
	}
	requireBus := func(all map[string][]*testbed.TLSSession, wantsOpen bool) {
		for bus, sessions := range all {
			for _, session := range sessions {
				isOpen, err := session.OpensBus(bus)
				require.NoError(t, err)
				require.Equal(t, wantsOpen, isOpen, bus)
			}
		}
	}
	earlier, wasOpen := takeSessions(), !s.programs.Release.AtLeast(testbed.ProductRedis, 8, 12)
	requireBus(earlier, wasOpen)
	each(s.members, func(h *host) { h.installPackage(s.programs.Ours) })
	const doctor = "gosentinel doctor --check cluster-bus || true"
	require.Equal(t, wasOpen, strings.Contains(s.members[0].run(doctor), applyShop+" --restart"))
	s.run(applyShop + " --restart")
	requireBus(earlier, false)
	requireBus(takeSessions(), false)
	require.NotContains(t, s.members[0].run(doctor), "can enter the cluster bus")
	s.run("echo tls-auth-clients optional >>shop/server.conf", applyShop)
	requireBus(takeSessions(), false)
}
