package production

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var (
	clusterCuts   = flag.Int("cluster-cuts", 2, "number of power cuts of all hosts of a cluster")
	clusterPauses = flag.Int("cluster-pauses", 0, "how often TestClusterPauses repeats each fault; 0 skips it")
)

// onClusterServers runs a test on each server that a cluster supports.
func onClusterServers(t *testing.T, test func(*testing.T, testbed.Programs)) {
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			tier.NotApplicable(t, "a cluster from init needs Redis 7.0")
		}
		test(t, server)
	})
}

// Rule: M-100, M-101, M-103.
func TestClusterInTwoCommands(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newShop(t, fixture.Programs)
	s.requireLayout()
	require.NotContains(t, s.run(applyShop), "Updating")
	s.step("restart a master", func() { s.masterOf(1).run("systemctl restart gosentinel-server@shop.s1") })
}

// Rule: M-101, M-103, M-104.
func TestInitShardsTasks(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		first := s.members[0]
		const showPIDs = "systemctl show -p MainPID gosentinel@shop gosentinel-server@shop.* | sort"
		processes := s.onMembers(showPIDs)
		s.run("echo 'maxmemory 1000gb' >>shop/server.conf")
		s.fails("could use.*No host was changed", applyShop)
		s.step("a setting, a user, a password and certificates", func() {
			s.run("sed -i 's/^maxmemory .*/maxmemory 200mb/' shop/server.conf", "echo 'user billing on ~* +get' >>shop/server.conf",
				"echo another >>shop/private/replica.pass", "gosentinel init shop --renew", applyShop)
		})
		require.Contains(t, s.cli(s.members[1], 7002, "CONFIG GET maxmemory"), "209715200")
		require.Contains(t, s.cli(first, 7003, "AUTH billing $(cat ../private/billing.pass)"), "OK")
		require.Equal(t, processes, s.onMembers(showPIDs))
		require.NotRegexp(t, `(?m)^[x!] `, first.run("gosentinel doctor"))
		s.run("gosentinel init shop --from "+first.IP+" --dir rebuilt", "! gosentinel apply rebuilt | grep Updating")

		syncs := s.fullSyncs()
		pause := s.step("rolling restart", func() { s.run(applyShop + " --restart") })
		fixture.Measured(t, "the longest pause of a rolling restart", pause, 0, time.Second)
		s.requireLayout()
		s.step("reboot", func() {
			first.BeginShutdown()
			first.AwaitShutdown()
			first.Boot()
			first.run("gosentinel ready --wait 2m")
		})
		require.Equal(t, syncs, s.fullSyncs())

		first.run("systemctl start gosentinel-backup@shop")
		require.Contains(t, first.run("ls /var/lib/gosentinel-backup/shop/*"), "manifest.json")
		s.cli(s.masterOf(2), 7002, "CLUSTER SETSLOT 0 IMPORTING $(echo "+s.cli(s.masterOf(1), 7001, "CLUSTER MYID")+")")
		s.fails("migrating slots.*No host was changed", applyShop+" --restart")
		for _, port := range []int{7001, 7003, 26379} {
			require.NotContains(t, s.cli(first, port, "ACL LOG"), "username")
		}
	})
}

// Rule: M-103.
func TestInitShardsChangeHosts(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		added := s.hosts[3]
		s.step("add a host, after a rejected change", func() {
			s.run(s.commands("Add and remove hosts")[0], "echo 'min-replicas-to-write 5' >>shop/server.conf")
			s.fails("previous files", applyShop)
			s.run("sed -i /min-replicas/d shop/server.conf", s.commands("Add and remove hosts")[1])
		})
		s.members = s.hosts
		s.requireLayout()
		s.step("remove a host", func() { s.run("gosentinel init shop --remove "+added.IP, applyShop) })
		s.members = s.hosts[:3]
		s.requireLayout()

		wiped := s.masterOf(1)
		s.afterReplication("replace a disk", func() {
			wiped.CutPower()
			wiped.Install()
			wiped.Boot()
			s.run(applyShop)
		})
		require.Equal(t, "OK\n", s.cli(wiped, 6380, "SET own proxy"))
		s.requireLayout()

		dead := s.hosts[2]
		s.members = []*host{s.hosts[0], s.hosts[1], added}
		s.afterReplication("lose a host", dead.CutPower)
		fixture.Until(t, patience, func() error {
			status := s.members[0].run("gosentinel status || true")
			if strings.Count(status, "--add NEW_HOST") != 1 || !strings.Contains(status, "init shop --add") {
				return fmt.Errorf("status does not have one diagnosis:\n%s", status)
			}
			return nil
		})
		s.run("echo 'maxmemory 200mb' >>shop/server.conf", applyShop+" --skip "+dead.IP)
		s.fails("skipped", applyShop+" --restart --skip "+dead.IP)
		s.step("replace that host", func() {
			s.run("gosentinel init shop --add "+added.IP, "gosentinel init shop --remove "+dead.IP, applyShop)
		})
		s.requireLayout()
	})
}

// Rule: M-102, M-103.
func TestInitShardsKeepTheBestCopy(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		for k, damage := range []string{"truncate -s 0 appendonlydir/*.incr.aof", "rm -r appendonlydir", "truncate -s 100 nodes.conf", "rm nodes.conf"} {
			shard := 1 + k%3
			s.afterReplication(damage, func() {
				s.masterOf(shard).run(fmt.Sprintf("cd /var/lib/gosentinel-server/shop/s%d && systemctl kill -s KILL gosentinel-server@shop.s%[1]d && %s", shard, damage))
			})
			s.run("sleep 2", applyShop) // it would take the pending restart for a new exit
		}
		s.step("a stopped node without data", func() {
			s.masterOf(2).run("systemctl stop gosentinel-server@shop.s2 && rm -r /var/lib/gosentinel-server/shop/s2")
			s.run(applyShop)
		})
		for cut := range *clusterCuts {
			s.afterReplication(fmt.Sprint("power cut ", cut+1), func() { each(s.members, (*host).Freeze, (*host).CutPower, (*host).Boot) })
			s.onMembers("gosentinel ready --wait 2m")
		}
		t.Log("torn tables:", strings.Count(s.onMembers("cat /var/log/gosentinel-server.log"), "its last good copy"))

		const zeroTheEnd = "truncate -s -100 %[1]s/appendonlydir/*.incr.aof && truncate -s +100 %[1]s/appendonlydir/*.incr.aof"
		for _, damage := range []string{"truncate -s -100 %s/appendonlydir/*.incr.aof", zeroTheEnd, "rm -r %s"} {
			lost := s.masterOf(1)
			s.afterReplication("power cut and "+damage, func() {
				each(s.members, (*host).Freeze, (*host).CutPower)
				s.run(fmt.Sprintf(damage, lost.IP+"/var/lib/gosentinel-server/shop/s1"))
				each(s.members, (*host).Boot)
				require.Contains(t, lost.step("has lost "), "gosentinel failover shop/s1")
				lost.run("until gosentinel failover shop/s1 --yes; do sleep 1; done") // until the replica has started
				s.run(applyShop)
			})
		}

		s.writer.Stop()
		s.members[0].run("systemctl start gosentinel-backup@shop")
		s.onMembers("systemctl stop gosentinel-server@shop.* && rm -r /var/lib/gosentinel-server/shop/*")
		s.fails("never forms an existing cluster again.*No host was changed", applyShop)
		s.run(s.commands("Remove a cluster")...)
		s.run(applyShop)
		s.members[0].script(s.commands("Restore a cluster")...)
		require.NoError(t, s.writer.Verify(patience))
	})
}

// Rule: M-103.
func TestInitShardsInterrupted(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		// Each run is killed a little later, until one has nothing left to do.
		for _, delay := range []string{"0", "0.3", "0.8", "1.5", "3"} {
			s.run(applyShop+" >apply.log 2>&1 & until grep -q 'Forming\\|Up to date\\|Error' apply.log; do sleep 0.05; done", "sleep "+delay, "kill -KILL $! || true", "sleep 1")
		}
		s.run(applyShop)
		s.requireLayout()
		require.Empty(t, s.onMembers("find /etc/gosentinel -name forming"))
	})
}

// Rule: M-100, M-103.
func TestInitShardsShrink(t *testing.T) {
	tier.Nightly(t)
	fixture.NeedsRedis(t)
	s := &shop{site: newSite(t, fixture.Programs)}
	s.members = s.hosts[:3]
	last := s.hosts[3].IP
	s.run(strings.Replace(s.commands("Create a cluster")[0], "--shards 6", last+" --shards 3", 1), applyShop)
	s.startWriter()
	s.step("remove one of four hosts", func() { s.run("gosentinel init shop --remove "+last, applyShop) })
	s.requireLayout()

	notify := strings.NewReplacer("sentinel client-reconfig-script mymaster", "#gosentinel cluster-set shop client-reconfig-script", "mymaster", "shop")
	s.run(notify.Replace(strings.Join(s.commands("Notify on a failover"), "\n")))
	s.members[0].run("until gosentinel failover shop/s1 --yes; do sleep 1; done")
	s.members[0].run("until grep shop/s1.has.moved /var/lib/gosentinel/shop/failovers.log; do sleep 1; done")
}

// Fewer keys are no reason for a failover if the application has deleted them, or if they have expired.
//
// Rule: M-101, M-102.
func TestInitShardsKeepDeletions(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		s.run("echo '#gosentinel proxy app cross-slot-mset yes' >>shop/sentinel.conf", applyShop)
		s.startWriter()
		app := func(command string) string { return s.cli(s.members[0], 6380, command) }
		require.Equal(t, "OK\n", app("MSET first 1 second 2 third 3"))
		const fill = `EVAL "for i = 1, 20000 do redis.call('SET', '{b}' .. i, i, 'PX', ARGV[1]) end" 1 b `
		const remove = `EVAL "for i = 1, 20000 do redis.call('DEL', '{b}' .. i) end" 1 b`

		app(fill + "600000")
		s.afterReplication("deletions and a power cut", func() {
			app(remove)
			time.Sleep(3 * time.Second) // as for the writer
			each(s.members, (*host).Freeze, (*host).CutPower, (*host).Boot)
		})
		require.Equal(t, "0\n", app("EXISTS {b}1 {b}20000"))

		s.awaitHealthy()
		s.afterReplication("expiry during a power cut", func() {
			app(fill + "3000")
			each(s.members, (*host).Freeze, (*host).CutPower)
			time.Sleep(3 * time.Second) // the keys expire
			each(s.members, (*host).Boot)
		})
		s.awaitHealthy()
		require.Equal(t, "0\n", app("EXISTS {b}1 {b}20000"))
		require.NoError(t, s.writer.Verify(patience))

		// The only better copy is gone, so the operator accepts a shortened file.
		s.writer.Stop()
		last := s.masterOf(1)
		each(s.members, (*host).Freeze, (*host).CutPower)
		s.run("truncate -s 0 */var/lib/gosentinel-server/shop/s1/appendonlydir/*.incr.aof")
		each(s.members, (*host).Boot)
		commands := fixture.PrintedCommands(last.step("has lost writes"))
		last.run(commands[len(commands)-1])
		s.startWriter()
		s.awaitHealthy()
	})
}

// At the level watch, the cluster has only its own failover.
//
// Rule: M-101.
func TestClusterPauses(t *testing.T) {
	tier.OnRequest(t)
	if *clusterPauses == 0 {
		t.Skip("pass -cluster-pauses to run this test")
	}
	for _, level := range []string{"crash", "watch", "fast"} {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			s := initShop(t, fixture.Programs)
			if level == "fast" {
				s.run("echo '#gosentinel unreachable-after shop 1s' >>shop/sentinel.conf")
			}
			s.run("sed -i '/cluster-failover/s/crash/"+level+"/' shop/sentinel.conf", applyShop)
			s.hashTag = "{b}" // of shard 1; a write to another would end the pause
			s.startWriter()
			measure := func(name string, fault, repair func()) {
				s.onMembers("gosentinel ready --wait 2m")
				time.Sleep(21 * time.Second) // a node cannot be elected again before that
				begin := time.Now()
				fault()
				require.NoError(t, s.writer.AwaitProgress(50, patience))
				t.Logf("%s: %d ms", name, testbed.LongestPause(s.writer.Attempts(), begin, time.Now()).Milliseconds())
				repair()
			}
			for range *clusterPauses {
				// The host has only this master, so the others keep their majority.
				victim := s.masterOf(1)
				failBack := func() {
					victim.run("gosentinel ready --wait 2m && until gosentinel failover shop/s1 --yes; do sleep 1; done")
				}
				measure("crashed node", func() { victim.run("systemctl kill -s KILL gosentinel-server@shop.s1") }, failBack)
				measure("lost host", victim.CutPower, func() {
					victim.Boot()
					failBack()
				})
				if level == "watch" {
					continue // a plain cluster does not recover from the next fault
				}
				// The replica's host gets a second master, and the other host's vote is no majority.
				crowded := s.replicaOf(1)
				crowded.run("until gosentinel failover shop/s1 --yes; do sleep 1; done")
				measure("lost host with two masters", crowded.CutPower, func() {
					crowded.Boot()
					crowded.run("gosentinel ready --wait 2m && until gosentinel failover shop/s2 --yes; do sleep 1; done")
				})
			}
		})
	}
}

// Rule: M-103, CL-51.
func TestInitShardsUpgrade(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Server(t, "redis-7.0"))
	newer := filepath.Dir(filepath.Dir(fixture.Server(t, "redis-8").Redis))
	for _, h := range s.members {
		s.run(fmt.Sprintf("mkdir -p %[1]s/var/newer/bin && cp -L %[2]s/bin/redis-server %[1]s/var/newer/bin && cp -a %[2]s/lib %[1]s/var/newer", h.IP, newer))
	}
	pause := s.step("upgrade", func() { s.run("echo SERVER=/var/newer/bin/redis-server >shop/server.env", applyShop) })
	fixture.Measured(t, "the longest pause of an upgrade", pause, 0, time.Second)
	require.Contains(t, s.cli(s.members[0], 7001, "INFO server"), "redis_version:8.")
	s.requireLayout()
}

// Rule: M-100.
func TestInitShardsFromAGroup(t *testing.T) {
	tier.Nightly(t)
	s := newGroup(t)
	s.writer.Stop()
	s.run(s.hosts[0].admin("6380", "MSET first 1 second 2 third 3"))
	s.run(s.hosts[0].admin("6380", "-n 1 WIPEDB")) // the workload uses that database too
	s.run(s.commands("Move a group into a cluster")...)
	const get = `redis-cli -u "$(cat %s/clients/url)" --no-auth-warning --cacert %[1]s/clients/ca.crt MGET first second third`
	require.Equal(t, "1\n2\n3\n", s.run(fmt.Sprintf(get, "shop")))
}
