package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: D-10.
func TestRestartedAndFailedNeedsARecentLoss(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	exempt := func(chosen, other *Instance) bool {
		return g.w.check.undoesFailedRestart(g.w.nodes[0], g.m.opt.Group, chosen, other)
	}
	g.m.Save()
	g.write(g.m)
	g.w.Run(100 * time.Millisecond)
	g.a.Follow(noMaster.IP, 0)
	g.m.Crash()
	require.False(t, exempt(g.a, g.b), "the master has not restarted")

	g.m.Start(false)
	g.w.Run(2 * time.Second)
	g.m.Crash()
	require.True(t, exempt(g.a, g.b))
	require.False(t, exempt(g.b, g.a), "the chosen replica shares the loss")

	g.w.Run(restartWindow)
	require.False(t, exempt(g.a, g.b), "the restart is too old")
}

// Rule: I-60.
func TestOnlyAnUnwrittenMasterStaysReplaceable(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	g.a.Stop()
	g.b.Stop()
	g.returnEmpty(0)
	g.w.Run(2 * lossLimit)
	require.True(t, g.w.check.copies.restartServedFor(restartWindow))
	require.True(t, g.write(g.m))
	require.False(t, g.w.check.copies.restartServedFor(restartWindow))
}

// Rule: I-60, D-3.
func TestKilledSentinelForgetsOnlyANewReplicationID(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	early, late := g.w.nodes[0], g.w.nodes[1]
	g.m.Stop()
	g.m.Start(false)
	g.w.Run(time.Second)
	early.Crash()
	g.w.Run(reactionTime)
	late.Crash()
	g.w.Run(time.Second)
	require.False(t, g.w.check.copies.knows(early, g.m.replID))
	require.True(t, g.w.check.copies.knows(late, g.m.replID))
}

// Rule: I-60.
func TestWriteAfterADrainCountsAsALiveKey(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	g.a.Follow(noMaster.IP, 0)
	require.False(t, g.w.check.copies.hasNoLiveKeys(g.a))
	g.m.keys = 0
	g.w.Run(time.Second)
	require.True(t, g.write(g.m))
	g.w.Run(time.Second)
	require.True(t, g.w.check.copies.hasNoLiveKeys(g.a))
	require.False(t, g.w.check.copies.hasNoLiveKeys(g.b))
}

// Rule: D-8.
func TestOnlyAnUnlistedServerIsUndiscovered(t *testing.T) {
	p := NewPlan(RestartSeeds)
	w := p.Make()
	w.Run(2 * infoRound)
	for _, i := range w.insts {
		i.Crash()
		require.True(t, w.check.anySentinelLists(i), i.name)
	}
	added := &Instance{opt: w.insts[0].opt}
	added.addr = Addr{"10.0.1.99", 6379}
	require.False(t, w.check.anySentinelLists(added))
}

// Rule: B-711.
func TestDrainedReplicaNeedsEveryWrite(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	g.a.Follow(noMaster.IP, 0)
	require.True(t, g.w.check.hasEveryWrite(g.a))
	require.True(t, g.write(g.m))
	require.False(t, g.w.check.hasEveryWrite(g.a))
}

// Rule: D-8.
func TestEmptyGroupNeedsTheWaitAndAnEmptyServer(t *testing.T) {
	g := newCopyRig(t, AppendOnly)
	k, n := g.w.check, g.w.nodes[0]
	g.m.Wipe()
	g.a.Stop()
	require.False(t, k.waitedForEmptyServer(n, g.m))
	g.w.Run(k.copies.downAfter + k.copies.wait)
	require.True(t, k.waitedForEmptyServer(n, g.m))
	require.False(t, k.waitedForEmptyServer(n, g.a))
}

// Rule: D-13.
func TestOperatorChoiceEndsWithTimeOrARestart(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	k := g.w.check
	k.manuallyChosenAt[g.a] = g.w.now
	k.manuallyChosenAt[g.b] = g.w.now
	g.b.Stop()
	g.b.Start(false)
	require.True(t, k.repeatsManualChoice(g.a))
	require.False(t, k.repeatsManualChoice(g.b))
	require.False(t, k.repeatsManualChoice(g.m))
	g.w.Run(restartWindow + time.Second)
	require.False(t, k.repeatsManualChoice(g.a))
}

// Rule: D-12.
func TestUnseenSwapNeedsTwoUnseenRestarts(t *testing.T) {
	p := NewPlan(RestartSeeds)
	w := p.Make()
	w.Run(2 * infoRound)
	a, b := w.insts[0], w.insts[1]
	a.Stop()
	a.Start(false)
	require.Empty(t, w.check.missedBothRestarts(a, b))
	b.Stop()
	b.Start(false)
	require.Len(t, w.check.missedBothRestarts(a, b), len(w.nodes))
	w.Run(reactionTime)
	require.Empty(t, w.check.missedBothRestarts(a, b))
}

// Rule: I-60, D-10.
func TestNoMajorityDoesNotCoverWritesAfterTheAcceptedLoss(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	k := g.w.check.copies
	g.a.Stop()
	g.w.nodes[0].Crash()
	g.w.nodes[1].Crash()
	g.returnEmpty(0)
	require.True(t, g.write(g.m))
	g.w.Run(agreementLimit)
	g.returnEmpty(0)
	g.a.Start(false)
	require.True(t, k.keptWithoutMajority(g.a, k.server(g.m).term))
	require.False(t, k.keptWithoutMajority(g.b, k.server(g.m).term))
}

// Rule: I-11.
func TestCycleIsExemptOnlyBeforeDiscovery(t *testing.T) {
	p := NewPlan(RestartSeeds)
	w := p.Make()
	w.check.fresh = true
	master, replica := w.insts[0], w.insts[1]
	master.Follow(replica.addr.IP, replica.addr.Port)
	require.True(t, w.inUndiscoveredCycle(master))
	master.Follow("", 0)
	w.Run(2 * infoRound)
	master.Follow(replica.addr.IP, replica.addr.Port)
	require.False(t, w.inUndiscoveredCycle(master))
}

// Rule: G-12.
func TestLateInfoNeedsTheWholeWait(t *testing.T) {
	p := NewPlan(RestartSeeds)
	w := p.Make()
	w.Run(2 * infoRound)
	n, silent, healthy, began := w.nodes[0], w.insts[1], w.insts[2], w.now
	silent.Stop()
	require.Empty(t, w.check.missedPreview(n, began))
	w.Run(infoRound)
	require.True(t, w.check.missedPreview(n, began)[silent])
	require.False(t, w.check.missedPreview(n, began)[healthy])
}
