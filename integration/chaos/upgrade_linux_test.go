package chaos

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"

	"gosentinel/internal/wire/reply"

	"github.com/stretchr/testify/require"
)

// runUpgrades upgrades new groups until they have had faultCount faults and a switchover. Every second
// upgrade is planned: its faults avoid promoting an upgraded server, so that it reaches the switchover.
func runUpgrades(t *testing.T, s setup, faultCount int, record func(*result)) {
	kinds := []persistence{snapshots, everySecond, inMemory}
	// A long run has more faults per upgrade, because a test program can create only 255 networks.
	faultsPerStep := 1 + faultCount/100
	injected, switchovers := 0, 0
	for i := 0; i < 2 || injected < faultCount || switchovers == 0; i++ {
		require.False(t, i == 10 && switchovers == 0, "every upgrade had a failover before its switchover")
		s.seed += 1 << 32
		s.persistence = kinds[s.seed%uint64(len(kinds))]
		var r *result
		t.Run(fmt.Sprintf("%d-%s", i+1, s.persistence.name), func(t *testing.T) {
			g := newGroup(t, s)
			g.result.server += " to " + s.upgradeTo.Release.String()
			g.upgradeAll(i%2 == 0, faultsPerStep)
			r = g.finish()
			r.assertSafe(t)
			record(r)
		})
		if r == nil {
			return
		}
		injected += r.faultCount()
		switchovers += r.faults["switchover"]
	}
}

// masterKeepingFaults give the Sentinels no reason for a failover.
var masterKeepingFaults = []fault{
	{"kill replica", func(g *group) func() { return g.killServer(g.anyReplica(), false) }, true},
	{"isolate replica", func(g *group) func() { return g.isolate(g.anyReplica()) }, true},
	faultNamed("restart Sentinels"),
	faultNamed("restart proxy"),
	faultNamed("replication stall"),
}

func (g *group) anyReplica() *node { return g.any(without(g.servers, g.master())) }

func (g *group) outdated() []*node {
	return filter(g.servers, func(n *node) bool { return !n.upgraded })
}

// upgradeAll upgrades the replicas, moves the master and upgrades the rest. The faults in between do
// not overlap, because an older server that attempts a full sync from a newer one is already lost.
func (g *group) upgradeAll(planned bool, faultsPerStep int) {
	choices := faults
	if planned {
		choices = masterKeepingFaults
	}
	masterIsOutdated := func() bool { return !g.awaitMaster().upgraded }
	replicaIsPending := func() bool { return masterIsOutdated() && len(g.outdated()) > 1 }
	for replicaIsPending() {
		// The first replica has the best priority, so that only its release speaks against promoting it.
		g.upgrade(without(g.outdated(), g.awaitMaster())[0])
		// With more than k upgraded replicas, a failover rightly promotes one of them (SY-15).
		promotesOutdated := len(g.servers)-len(g.outdated()) <= g.k
		if replicaIsPending() && (promotesOutdated || !planned) {
			g.crashOutdatedMaster(false)
		}
		for i := 0; i < faultsPerStep && masterIsOutdated(); i++ {
			g.run(choices[g.random.IntN(len(choices))])
		}
		if !planned && replicaIsPending() && g.random.IntN(2) == 0 {
			g.crashOutdatedMaster(true)
		}
	}
	if masterIsOutdated() {
		g.switchOver(g.awaitMaster())
	}
	// The group may have no spare member now, so service must resume only after the repair.
	g.overlap(masterKeepingFaults[g.random.IntN(len(masterKeepingFaults))])
	for _, server := range g.outdated() {
		g.upgrade(server)
	}
	g.survive(faultNamed("stall some, then crash"))
}

// upgrade restarts a replica with the new release. The group must serve while the replica is down.
func (g *group) upgrade(replica *node) {
	g.step("upgrade", replica)
	g.stop(replica)
	g.awaitTolerated()
	g.install(replica)
	g.start(replica)
	g.repair()
	info, err := replica.info()
	require.NoError(g.t, err)
	release := g.upgradeTo.Release
	require.Regexp(g.t, fmt.Sprintf(`^%d\.%d\.`, release.Major, release.Minor), info[string(release.Product)+"_version"])
}

// install selects the new release for the next start of a server.
func (g *group) install(server *node) {
	g.note("install %s on %s", g.upgradeTo.Release, server.Name)
	server.Argv[slices.Index(server.Argv, g.programs.Redis)] = g.upgradeTo.Redis
	server.upgraded = true
}

func (g *group) isUpgrading() bool { return g.upgradeTo.Redis != "" }

// hasNewerSnapshot reports whether a failed full sync has left a file with which Redis 7.0 cannot start.
func (g *group) hasNewerSnapshot(n *node) bool {
	if !g.isUpgrading() || n.upgraded {
		return false
	}
	snapshot, err := os.ReadFile(n.file("dump.rdb"))
	return err == nil && !bytes.HasPrefix(snapshot, []byte("REDIS0010"))
}

// crashOutdatedMaster kills the master while only some replicas are upgraded. If an outdated replica
// has every write, all others can follow it, so service must resume without a further upgrade (SY-15).
func (g *group) crashOutdatedMaster(stallOutdated bool) {
	master := g.awaitMaster()
	outdated := without(g.outdated(), master)
	g.step("crash with mixed replicas", master)
	var repair func()
	if stallOutdated {
		repair = g.stallThenCrash(func([]*node) []*node { return outdated })
	} else {
		repair = g.killServer(master, false)
	}
	upgraded := without(g.servers, g.outdated()...)
	// The upgraded replicas are read last, so that data in flight cannot favour the outdated ones.
	outdatedOffset := g.highestOffset(outdated)
	upgradedOffset := g.highestOffset(upgraded)
	g.note("the highest offsets are %d (outdated) and %d (upgraded)", outdatedOffset, upgradedOffset)
	if outdatedOffset >= upgradedOffset {
		g.result.failover = max(g.result.failover, g.awaitService("without a further upgrade"))
	} else {
		g.awaitTolerated()
	}
	g.repair(repair)
}

func (g *group) highestOffset(replicas []*node) (highest int) {
	for _, replica := range replicas {
		var info reply.Fields
		// The failover is in progress, and each role change closes the server's connections.
		g.await("INFO of "+replica.Name, func() (err error) {
			info, err = replica.info()
			return err
		})
		offset, err := strconv.Atoi(info["master_repl_offset"])
		require.NoError(g.t, err)
		highest = max(highest, offset)
	}
	return highest
}

// needsUpgrade reports whether the master is upgraded and fewer than k replicas are. The group must
// then block (SY-15). A failover leads there if only an upgraded replica has every write.
func (g *group) needsUpgrade() bool {
	upgraded := without(g.servers, g.outdated()...)
	isActingMaster := func(n *node) bool { return !n.faulty && n.isMaster() }
	return len(upgraded) <= g.k && slices.ContainsFunc(upgraded, isActingMaster)
}

// upgradeIfBlocked upgrades as many replicas as a blocked group needs. All faults must be repaired.
func (g *group) upgradeIfBlocked() {
	if !g.isUpgrading() {
		return
	}
	blocked := false
	g.await("a healthy group, or one that needs an upgrade", func() error {
		blocked = g.needsUpgrade()
		if blocked {
			return nil
		}
		return g.healthy()
	})
	if !blocked {
		return
	}
	g.result.blocks++
	// The pause lets the clients try a group that must not acknowledge their writes.
	g.linger(3 * downAfter)
	for g.needsUpgrade() {
		replica := g.any(g.outdated())
		g.step("upgrade of a blocked group", replica)
		g.stop(replica)
		g.install(replica)
		g.start(replica)
		g.await(replica.Name+" to replicate", func() error { return g.replicates(replica) })
	}
}

func (g *group) replicates(replica *node) error {
	master, err := g.actingMaster()
	if err != nil {
		return err
	}
	info, err := replica.info()
	if err != nil {
		return err
	}
	if !follows(info, master) {
		return fmt.Errorf("%s does not replicate from the master %s", replica.Name, master.Name)
	}
	return nil
}
