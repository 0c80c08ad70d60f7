package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

// withOutdatedReplicas returns a group whose replicas have missed writes, and can start but not synchronize.
func withOutdatedReplicas() (*routineGroup, *Instance) {
	g := newRoutineGroup(1, nil)
	g.w.Run(discovery)
	master := g.master()
	for _, i := range g.replicas() {
		i.Crash()
		partition(g.w, []string{i.host.ip}, []string{master.host.ip})
	}
	g.w.Run(discovery)
	for _, i := range g.replicas() {
		i.StartWith(LoggedData)
	}
	g.w.Run(discovery)
	return g, master
}

var errorReplies = map[string]func(master *Instance){
	"MISCONF": func(master *Instance) { master.DiskFull = true },
	"BUSY":    func(master *Instance) { master.Busy, master.Unkillable = true, true },
	"NOAUTH": func(master *Instance) {
		master.SetPassword("changed")
		for _, n := range master.w.nodes {
			master.w.Break(n.host.ip, master.host.ip)
		}
	},
}

// Rule: D-8.
func TestOutdatedReplicaDoesNotReplaceAMasterThatReplies(t *testing.T) {
	tier.Slow(t)
	for reply, begin := range errorReplies {
		g, master := withOutdatedReplicas()
		w := g.w
		begin(master)
		w.Run(5 * g.p.Timeout)
		require.Zero(t, w.Promotions(), reply)
		require.Regexp(t, "is running, and no replica is known to have its data. Correct its error \\("+reply+".*`gosentinel failover m1`", explanation(w.nodes[0]))

		// Once it has stopped, it gets the whole wait for a missing server, and no more.
		master.Crash()
		w.Run(g.p.Timeout - 2*time.Second)
		require.Zero(t, w.Promotions(), reply)
		w.Run(10 * time.Second)
		require.Equal(t, 1, w.Promotions(), reply)
	}
}

// Rule: D-8.
func TestExplicitWaitEndsAlthoughTheMasterReplies(t *testing.T) {
	for reply, begin := range errorReplies {
		g, master := withOutdatedReplicas()
		w := g.w
		for _, n := range w.nodes {
			n.Command(nil, "SENTINEL", "SET", "m1", "gosentinel-wait-for-best-copy", "30s")
		}
		begin(master)
		w.Run(30 * time.Second)
		require.Zero(t, w.Promotions(), reply)
		require.Regexp(t, "which is promoted in .* unless you correct the master's error \\("+reply, explanation(w.nodes[0]))
		w.Run(10 * time.Second)
		require.Equal(t, 1, w.Promotions(), reply)
	}
}

// Rule: D-8.
func TestEndlessWaitNamesTheMastersError(t *testing.T) {
	g, master := withOutdatedReplicas()
	for _, n := range g.w.nodes {
		n.Command(nil, "SENTINEL", "SET", "m1", "gosentinel-wait-for-best-copy", "forever")
	}
	master.DiskFull = true
	g.w.Run(3 * g.p.Timeout)
	require.Regexp(t, "current epoch 0(?s:.*)Correct its error \\(MISCONF.*`gosentinel failover m1`", explanation(g.w.nodes[0]))
}

// Rule: D-8, D-14.
func TestWaitForAMasterThatRepliesEnds(t *testing.T) {
	for name, end := range map[string]func(w *World){
		"an operator accepts the loss": func(w *World) { w.nodes[0].Command(nil, "SENTINEL", "FAILOVER", "m1") },
		"a replica synchronizes":       (*World).HealAll,
	} {
		g, master := withOutdatedReplicas()
		master.DiskFull = true
		g.w.Run(3 * g.p.Timeout)
		end(g.w)
		require.True(t, g.w.RunUntil(g.p.Timeout, func() bool { return g.master() != master }), name)
	}
}

// Rule: D-8.
func TestOutdatedReplicaDoesNotReplaceALoadingMaster(t *testing.T) {
	tier.Slow(t)
	g, master := withOutdatedReplicas()
	writes := len(master.writes)
	master.Crash()
	master.LoadTakes, master.config.masterHost, master.config.masterPort = 5*g.p.Timeout, "127.0.0.1", 1
	master.StartWith(LoggedData)
	g.w.Run(4 * g.p.Timeout)
	require.Zero(t, g.w.Promotions())
	require.Contains(t, explanation(g.w.nodes[0]), "Wait until it has loaded its data")
	g.w.Run(2 * g.p.Timeout)
	require.Equal(t, master, g.master())
	require.Greater(t, len(master.writes), writes)
}

// Rule: D-8, D-16.
func TestSentinelThatCannotReachAReplyingMasterAsksItsPeers(t *testing.T) {
	tier.Slow(t)
	g, master := withOutdatedReplicas()
	partition(g.w, []string{g.w.nodes[0].host.ip}, []string{master.host.ip})
	master.DiskFull = true
	g.w.Run(10 * g.p.Timeout)
	require.Zero(t, g.w.Promotions())
}

// Rule: D-8.
func TestWaitNamesForceWhereItIsNeeded(t *testing.T) {
	g := newRoutineGroup(1, nil)
	g.w.Run(discovery)
	master := g.master()
	for _, i := range g.replicas() {
		partition(g.w, []string{i.host.ip}, []string{master.host.ip})
		g.w.Break(i.host.ip, master.host.ip)
	}
	g.w.Run(20 * routineDownAfter)
	master.DiskFull = true
	g.w.Run(g.p.Timeout)
	require.Contains(t, explanation(g.w.nodes[0]), "`gosentinel failover m1 --force`")
	g.w.nodes[0].Command(nil, "SENTINEL", "FAILOVER", "m1", "FORCE")
	require.True(t, g.w.RunUntil(g.p.Timeout, func() bool { return g.master() != master }))
}

// Rule: B-711.
func TestFailedSaveCountsOnlyIfTheReplicaRejectsCommands(t *testing.T) {
	for _, repliesToPing := range []bool{false, true} {
		g := newRoutineGroup(1, nil)
		preferred := g.w.insts[1]
		preferred.SetPriority(1)
		g.w.Run(discovery)
		preferred.opt.Redis6, preferred.DiskFull = repliesToPing, true
		g.w.Run(discovery)
		g.crashMaster(10 * time.Second)
		require.Equal(t, repliesToPing, preferred.Promotions > 0)
		require.NotEqual(t, g.w.insts[0].addr, g.master().addr)
	}
}

// Rule: D-8.
func TestHellosToAMasterThatRejectsWritesAreNoMissedWrites(t *testing.T) {
	g := newRoutineGroup(1, nil)
	g.w.Run(discovery)
	master := g.master()
	master.DiskFull = true
	g.w.Run(routineDownAfter - 500*time.Millisecond)
	for _, i := range g.replicas() {
		partition(g.w, []string{i.host.ip}, []string{master.host.ip})
		g.w.Break(i.host.ip, master.host.ip)
	}
	master.SetOffset(master.Offset() + 500)
	require.True(t, g.w.RunUntil(g.p.Timeout, func() bool { return g.master() != master }))
}
