package production

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

const (
	dailyBackup = "systemctl start gosentinel-backup@shop"
	listSets    = "ls -d /var/lib/gosentinel-backup/shop/shop-*"
)

// acknowledgeLoss waits until status finds no problem but the lost writes of shards, which a Sentinel reports after a delay.
func (s *shop) acknowledgeLoss(shards ...string) {
	s.t.Helper()
	s.onMembers("until gosentinel status; do for shard in " + strings.Join(shards, " ") + "; do gosentinel ack shop/$shard; done; sleep 1; done")
}

// The tags {b}, {c} and {a} belong to s1, s2 and s3.
//
// Rule: M-105.
func TestInitShardsRecreateALostShard(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := initShop(t, server)
		s.run("sed -i s/KEEP=7/KEEP=1/ shop/backup.env", applyShop)
		s.awaitHealthy()
		h := s.members[2]
		app := func(command string) string { return s.cli(h, 6380, command) }
		loadFunction := func(reply int) {
			app(fmt.Sprintf(`FUNCTION LOAD REPLACE $'#!lua name=shop\nredis.register_function("version", function() return %d end)'`, reply))
		}
		loadFunction(1)
		app("MSET {b}old 1 {b}rewritten 1")
		app("MSET {c}deleted 1 {c}changed 1")
		app("SET {a}deleted 1")
		h.run(dailyBackup)
		good := strings.TrimSpace(h.run(listSets))
		loadFunction(2)
		app("DEL {c}deleted {a}deleted")
		app("MSET {c}changed 2 {c}new 2")
		s.hashTag = "{c}"
		s.startWriter()
		s.writer.Stop()

		full := s.masterOf(3)
		for _, lost := range []*host{s.members[1], s.members[0]} {
			lost.run("systemctl stop gosentinel-server@shop.s1 && rm -r /var/lib/gosentinel-server/shop/s1")
		}
		s.fails("data of s1.*add --force.*gosentinel restore shop SET.*No host was changed", applyShop)
		h.run(dailyBackup)
		require.Contains(t, h.script("! "+s.commands("Restore a cluster")[0]), "choose an earlier set")

		s.cli(full, 7003, "CONFIG SET maxmemory 1")
		recreate := s.commands("Recreate a lost shard")[0]
		s.run(recreate+" >apply.log 2>&1 & until grep -q 'Copying\\|Up to date\\|Error' apply.log; do sleep 0.05; done", "kill -KILL $! || true", "sleep 3")
		s.run(recreate)
		require.Empty(t, s.onMembers("find /etc/gosentinel -name forming.s1"))
		app("MSET {b}rewritten 2 {b}new 2 {b}newer 2")
		h.run(dailyBackup)
		require.Contains(t, h.script("! "+s.commands("Restore a cluster")[0]), "choose an earlier one")

		require.Contains(t, h.run("gosentinel restore shop "+good+" --yes"), "Restored 1 key")
		s.cli(full, 7003, "CONFIG SET maxmemory 0")
		require.Equal(t, "1\n2\n2\n2\n2\n", app("MGET {b}old {b}rewritten {b}new {c}changed {c}new"))
		require.Equal(t, "0\n", app("EXISTS {c}deleted {a}deleted"))
		require.Equal(t, "2\n", app("FCALL version 1 {b}"))
		require.NoError(t, s.writer.Verify(patience))
		require.Contains(t, h.script("! gosentinel restore shop "+good+" --yes"), "not empty")
		s.acknowledgeLoss("s1")
		s.requireLayout()
		require.NotContains(t, s.run(applyShop), "Updating")

		s.hashTag = ""
		s.startWriter()
		s.afterReplication("crash of the new master", func() { s.masterOf(1).run("systemctl kill -s KILL gosentinel-server@shop.s1") })
	})
}

// Each of the two hosts also had a node of another shard, which must not start empty before its replica has taken over.
//
// Rule: M-105.
func TestInitShardsLoseTwoDisks(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		s.members[0].run("until gosentinel failover shop/s1 --yes; do sleep 1; done")
		s.writer.Stop()
		s.members[2].run(dailyBackup)
		saved := s.writer
		s.hashTag = "{c}"
		s.startWriter()
		s.afterReplication("two disks", func() {
			each(s.members[:2], (*host).CutPower, (*host).Install, (*host).Boot)
			s.fails("data of s1\\..*No host was changed", applyShop)
			s.run(s.commands("Recreate a lost shard")...)
			s.members[2].script(s.commands("Restore a cluster")...)
		})
		require.NoError(t, saved.Verify(patience))
		s.acknowledgeLoss("s1", "s2") // the Sentinels may not know that the replica of s2 was current
	})
}

// Two shards are lost. One node has lost only its nodes.conf.
//
// Rule: M-105.
func TestInitShardsRecreateTwoShards(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		s.writer.Stop()
		h := s.members[0]
		h.run(dailyBackup)
		s.onMembers("systemctl stop gosentinel-server@shop.s1 gosentinel-server@shop.s3")
		s.run("rm -r */var/lib/gosentinel-server/shop/s3 "+s.members[1].IP+"/var/lib/gosentinel-server/shop/s1", "rm */var/lib/gosentinel-server/shop/s1/nodes.conf")
		s.run(s.commands("Recreate a lost shard")...)
		require.Contains(t, h.run("ls /var/lib/gosentinel-server/shop/s1"), "orphaned-")
		h.script(s.commands("Restore a cluster")...)
		require.NoError(t, s.writer.Verify(patience))
		s.acknowledgeLoss("s1", "s3")
	})
}

// The replica starts empty and writes a new nodes.conf before its master's directory is lost too.
//
// Rule: M-105.
func TestInitShardsRecreateAShardThatWasLostInTurn(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Programs)
	s.writer.Stop()
	s.members[2].run(dailyBackup)
	const unit, dir = "gosentinel-server@shop.s1", "/var/lib/gosentinel-server/shop/s1"
	master, replica := s.masterOf(1), s.replicaOf(1)

	// A run with --force was interrupted, and the disks have returned since.
	master.run("touch /etc/gosentinel/.apply/shop.d/forming.s1")
	replica.run("touch /etc/gosentinel/.apply/shop.d/forming.s1")
	refusal, _ := s.try(applyShop)
	s.onMembers(regexp.MustCompile("rm -f [^`]*").FindString(strings.Join(strings.Fields(refusal), " ")))
	require.NotContains(t, s.run(applyShop), "recreate")

	for _, h := range []*host{replica, master} {
		h.run("systemctl stop " + unit + " && rm -r " + dir + " && systemctl start --no-block " + unit)
		s.awaitOn(replica, "test -s "+dir+"/nodes.conf")
	}
	s.fails("data of s1.*add --force", applyShop)
	s.run(s.commands("Recreate a lost shard")...)
	s.cli(master, 6380, "FUNCTION FLUSH")
	markAgain := regexp.MustCompile(`FUNCTION LOAD ".*`).FindString(read(t, "../../docs/guides/cluster.md"))
	s.cli(s.masterOf(1), 7001, "<<'END'\n"+markAgain+"\nEND")
	s.members[2].script(s.commands("Restore a cluster")...)
	require.NoError(t, s.writer.Verify(patience))
}

// The disks were only unmounted, and return after the shard has been recreated.
//
// Rule: M-105.
func TestInitShardsKeepOldDisksThatReturn(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Programs)
	s.writer.Stop()
	const unit, dir = "gosentinel-server@shop.s1", "/var/lib/gosentinel-server/shop/s1"
	h, hosts := s.members[2], s.members[:2]
	s.cli(h, 6380, "SET {b}old 1")
	for _, host := range hosts {
		host.run("systemctl stop " + unit + " && mv " + dir + " " + dir + ".old")
	}
	s.run(s.commands("Recreate a lost shard")...)
	s.cli(h, 6380, "SET {b}new 1")
	swap := func(host *host, out, in string) {
		host.run(fmt.Sprintf("systemctl stop %s && mv %s %[2]s.%s && mv %[2]s.%[4]s %[2]s && systemctl start --no-block %[1]s", unit, dir, out, in))
	}

	// The second disk returns too early, and hides the only copy of the recreated shard.
	first, second := s.replicaOf(1), s.masterOf(1)
	swap(first, "new", "old")
	s.awaitOn(first, "test -e "+dir+"/orphaned-*/nodes.conf")
	swap(second, "new", "old")
	s.awaitOn(second, "gosentinel ready 2>&1 | grep -q recreated")
	swap(second, "old", "new")
	s.run(applyShop)

	swap(second, "new", "old")
	s.awaitOn(second, "test -e "+dir+"/orphaned-*/nodes.conf")
	s.run(applyShop)
	second.run("gosentinel restore shop " + dir + "/orphaned-*/appendonlydir --keys \"*\" --yes")
	require.Equal(t, "1\n1\n", s.cli(h, 6380, "MGET {b}old {b}new"))
}

// After a restart of all hosts, no Sentinel can tell a node that its files are outdated.
//
// Rule: M-105.
func TestInitShardsKeepARecreatedShardWhenOldDisksReturnAtBoot(t *testing.T) {
	tier.Gate(t)
	s := newShop(t, fixture.Programs)
	s.writer.Stop()
	const unit, dir = "gosentinel-server@shop.s1", "/var/lib/gosentinel-server/shop/s1"
	h, hosts := s.members[2], s.members[:2]
	for _, host := range hosts {
		host.run("systemctl stop " + unit + " && mv " + dir + " " + dir + ".old")
	}
	s.run(s.commands("Recreate a lost shard")...)
	s.cli(h, 6380, "SET {b}new 1")
	master := s.masterOf(1)
	old := s.replicaOf(1)
	old.run(fmt.Sprintf("systemctl stop %s && mv %s %[2]s.new && mv %[2]s.old %[2]s && sync", unit, dir))
	master.run("sync")
	each(s.members, (*host).CutPower)
	h.Boot()
	old.Boot()
	s.awaitOn(old, "gosentinel ready 2>&1 | grep -q recreated")
	master.Boot()
	s.awaitOn(old, "test -e "+dir+"/orphaned-*/nodes.conf")
	s.run(applyShop)
	require.Equal(t, "1\n", s.cli(h, 6380, "GET {b}new"))
}
