package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel"
)

// copyRig is a master m with the replicas a and b. Its Sentinels run but cannot connect, so the test
// makes every decision, and the results do not depend on the core.
type copyRig struct {
	*restartRun
	m, a, b *Instance
}

func newCopyRig(t *testing.T, persistence Persistence) copyRig {
	p := NewPlan(RestartSeeds)
	p.Restarts = &RestartPlan{Servers: slices.Repeat([]ServerPlan{{Persistence: persistence}}, 3)}
	p.Core = plant(func(core *planted) {
		core.effects = func(effects []sentinel.Effect) []sentinel.Effect {
			return slices.DeleteFunc(effects, func(e sentinel.Effect) bool {
				_, dials := e.Action.(sentinel.Dial)
				return dials
			})
		}
	}, nil)
	w := p.Make()
	for _, i := range w.insts {
		i.opt.SyncTakes = 100 * time.Millisecond
	}
	g := copyRig{&restartRun{p: p, w: w}, w.insts[0], w.insts[1], w.insts[2]}
	w.Run(2 * infoRound)
	require.True(t, g.write(g.m))
	w.Run(time.Second)
	require.Len(t, g.b.writes, 1)
	return g
}

// leaveBehind gives m and b a write that a lacks, then stops m and b. Server a runs afterwards.
func (g copyRig) leaveBehind() {
	g.a.Stop()
	g.write(g.m)
	g.w.Run(2 * time.Second)
	g.m.Stop()
	g.b.Stop()
	g.a.Start(false)
}

// follow starts a server if necessary and makes it a replica of master.
func (g copyRig) follow(i, master *Instance) {
	i.Start(false)
	i.Follow(master.addr.IP, master.addr.Port)
	g.w.Run(2 * time.Second)
}

// returnEmpty wipes the master and starts it after an outage.
func (g copyRig) returnEmpty(outage time.Duration) {
	g.m.Wipe()
	g.w.Run(outage)
	g.m.Start(false)
}

// fails is the expected result of a case that no exemption covers.
const fails CopyExemption = ""

var copyCases = []struct {
	name        string
	persistence Persistence
	want        CopyExemption
	play        func(g copyRig)
}{
	{"the master returns empty immediately", Snapshots, ExemptTooSoon, func(g copyRig) { g.returnEmpty(0) }},
	{"Redis 6.2 returns empty together with its replicas", Snapshots, ExemptLoadUnreported, returnEmptyTogether(true)},
	{"the same on a server that reports its load", Snapshots, fails, returnEmptyTogether(false)},
	{"the master returns empty after a long outage", Snapshots, fails, func(g copyRig) { g.returnEmpty(time.Minute) }},
	{"the same without a majority of the Sentinels", Snapshots, ExemptTooSoon, func(g copyRig) {
		g.w.nodes[0].Crash()
		g.w.nodes[1].Crash()
		g.returnEmpty(time.Minute)
	}},
	{"a Sentinel whose peers are SDOWN points a replica to the empty master", Snapshots, ExemptNoMajority, reattachAloneAfter(time.Minute)},
	{"the same when its peers have only just stopped", Snapshots, fails, reattachAloneAfter(0)},
	{"the empty master accepts more writes during a slow sync", Snapshots, fails, func(g copyRig) {
		g.a.opt.SyncTakes = 5 * time.Second
		g.returnEmpty(0)
		g.write(g.m)
		g.write(g.m)
	}},
	{"the empty master accepts a write while the replicas are down", Snapshots, ExemptDiverged, func(g copyRig) {
		g.a.opt.SyncTakes = 5 * time.Second
		g.a.Stop()
		g.b.Stop()
		g.returnEmpty(0)
		g.write(g.m)
		g.w.Run(time.Second)
		g.a.Start(false)
	}},
	{"a stale replica is promoted without waiting", Snapshots, fails, promoteAfter(time.Minute)},
	{"a stale replica is promoted after the wait", Snapshots, ExemptBoundedWait, promoteAfter(3 * time.Minute)},
	{"the promoted replica stopped just before the master", Snapshots, ExemptStoppedTogether, func(g copyRig) {
		g.a.Stop()
		g.write(g.m)
		g.m.Stop()
		g.b.Stop()
		g.a.Start(false)
		g.a.Follow("", 0)
		g.follow(g.m, g.a)
	}},
	{"the Sentinels start long after a master that accepts writes", Snapshots, ExemptTooLate, func(g copyRig) {
		g.a.opt.SyncTakes, g.b.opt.SyncTakes = 20*time.Second, 20*time.Second
		g.w.nodes[0].Crash()
		g.w.nodes[1].Crash()
		g.returnEmpty(0)
		g.write(g.m)
		g.w.Run(12 * time.Second)
		g.w.nodes[0].Start()
	}},
	{"a restarted master is replaced after it has accepted a write", Snapshots, ExemptReplacedMaster, func(g copyRig) {
		g.a.opt.SyncTakes, g.b.opt.SyncTakes = 5*time.Second, 5*time.Second
		g.returnEmpty(0)
		g.write(g.m)
		g.w.Run(time.Second)
		g.a.Follow("", 0)
		g.follow(g.b, g.a)
		g.follow(g.m, g.a)
	}},
	{"the replica that replaces it is ahead only in its offset", Snapshots, ExemptIdleOffset, func(g copyRig) {
		g.a.opt.SyncTakes, g.b.opt.SyncTakes = 5*time.Second, 5*time.Second
		g.m.Stop()
		g.a.offset += 100
		g.m.Start(false)
		g.write(g.m)
		g.w.Run(time.Second)
		g.a.Follow("", 0)
		g.follow(g.m, g.a)
	}},
	{"the master ran only for a moment after its restart", AppendOnly, ExemptBriefMaster, stopAgainAfter(time.Second, false)},
	{"it stopped again during the full sync", AppendOnly, ExemptResyncPending, stopAgainAfter(4*time.Second, false)},
	{"the same, but the promoted replica has restarted too", AppendOnly, fails, stopAgainAfter(4*time.Second, true)},
	{"the promoted replica had the time for a full sync", AppendOnly, fails, func(g copyRig) {
		g.a.Follow(noMaster.IP, 0)
		g.b.Stop()
		stopAgainAfter(9*time.Second, false)(g)
	}},
	{"the missing servers have no persistence", NoPersistence, ExemptNoPersistence, func(g copyRig) {
		g.b.Save()
		g.m.Crash()
		g.b.Crash()
		g.a.Wipe()
		g.a.Start(false)
		g.a.Follow("", 0)
		g.follow(g.b, g.a)
	}},
	{"an empty replica is promoted without waiting", Snapshots, fails, func(g copyRig) {
		g.a.Wipe()
		promoteAfter(time.Minute)(g)
	}},
	{"an empty replica is promoted after the wait", Snapshots, ExemptBoundedWait, func(g copyRig) {
		g.a.Wipe()
		promoteAfter(3 * time.Minute)(g)
	}},
	{"the abandoned copy overwrites the new master", Snapshots, fails, func(g copyRig) {
		g.leaveBehind()
		g.w.Run(3 * time.Minute)
		g.a.Follow("", 0)
		g.w.nodes[0].Crash()
		g.w.nodes[1].Crash()
		g.write(g.a)
		g.m.Start(false)
		g.w.Run(time.Second)
		g.follow(g.a, g.m)
	}},
	{"the worse of two snapshots is promoted", Snapshots, fails, promoteWorse},
	{"the worse of two append-only files is promoted", AppendOnly, ExemptNoOffset, promoteWorse},
	{"a write is in flight at the crash", AppendOnly, ExemptReplicationLag, func(g copyRig) {
		g.w.Cut(g.m.host.ip, g.a.host.ip)
		g.w.Cut(g.m.host.ip, g.b.host.ip)
		crashAfterWrite(g)
	}},
	{"another replica has received that write", AppendOnly, fails, func(g copyRig) {
		g.w.Cut(g.m.host.ip, g.a.host.ip)
		crashAfterWrite(g)
	}},
	{"a write follows the selection", AppendOnly, ExemptAfterSelection, writeAfterSelection(0)},
	{"a write follows the selection of an earlier attempt", AppendOnly, fails, writeAfterSelection(time.Second)},
	{"the old master accepts a write after the promotion", Snapshots, ExemptDeposedMaster, func(g copyRig) {
		g.a.Follow("", 0)
		g.write(g.m)
		g.follow(g.m, g.a)
	}},
}

// Each exemption applies to its own case, and the checker fails in the neighbouring case.
//
// Rule: I-60.
func TestCopyChecker(t *testing.T) {
	for _, tc := range copyCases {
		t.Run(tc.name, func(t *testing.T) {
			g := newCopyRig(t, tc.persistence)
			tc.play(g)
			g.w.Run(10 * time.Second)
			failed := slices.ContainsFunc(g.w.Violations(), func(v string) bool { return strings.Contains(v, " I-60: ") })
			require.Equal(t, tc.want == fails, failed, "%v", g.w.Violations())
			if !failed {
				exempt := g.w.CopyCounts().Exempt
				require.Contains(t, exempt, tc.want)
				require.Len(t, exempt, 1)
			}
		})
	}
}

func reattachAloneAfter(outage time.Duration) func(copyRig) {
	return func(g copyRig) {
		g.b.Stop()
		g.a.Follow(noMaster.IP, 0)
		g.w.nodes[0].Crash()
		g.w.nodes[1].Crash()
		g.returnEmpty(outage)
		g.w.Run(time.Second)
		g.w.check.copies.server(g.a).pointedAt = g.w.now
		g.follow(g.a, g.m)
	}
}

func promoteAfter(wait time.Duration) func(copyRig) {
	return func(g copyRig) {
		g.leaveBehind()
		g.w.Run(wait)
		g.a.Follow("", 0)
		g.follow(g.m, g.a)
	}
}

// writeAfterSelection promotes server a without a write that b has received.
func writeAfterSelection(delay time.Duration) func(copyRig) {
	return func(g copyRig) {
		g.w.check.copies.noteSelection(g.a)
		g.w.Run(delay)
		g.w.Cut(g.m.host.ip, g.a.host.ip)
		g.write(g.m)
		g.w.Run(20 * time.Millisecond)
		g.a.Follow("", 0)
		g.follow(g.b, g.a)
	}
}

func promoteWorse(g copyRig) {
	g.leaveBehind()
	g.b.Start(false)
	g.w.Run(10 * time.Second)
	g.a.Follow("", 0)
	g.follow(g.b, g.a)
}

func crashAfterWrite(g copyRig) {
	g.write(g.m)
	g.w.Run(20 * time.Millisecond)
	g.m.Crash()
	g.w.Run(time.Second)
	g.a.Follow("", 0)
	g.w.HealAll()
	g.follow(g.b, g.a)
	g.follow(g.m, g.a)
}

// Rule: I-61.
func TestRecoveryCheckerFindsGroupWithoutMaster(t *testing.T) {
	g := newCopyRig(t, Snapshots)
	_, serving := g.recover()
	require.True(t, serving)
	g.m.Follow(noMaster.IP, 0)
	_, serving = g.recover()
	require.False(t, serving)
	require.Contains(t, strings.Join(g.w.Violations(), "\n"), " I-61: ")
}

// stopAgainAfter restarts the master, which accepts a write and stops again. Then a is promoted without a wait.
func stopAgainAfter(uptime time.Duration, restartReplica bool) func(copyRig) {
	return func(g copyRig) {
		g.a.opt.SyncTakes, g.b.opt.SyncTakes = 5*time.Second, 5*time.Second
		g.m.Stop()
		g.w.Run(time.Second)
		g.m.Start(false)
		g.write(g.m)
		g.w.Run(uptime)
		g.m.Stop()
		g.w.Run(time.Second)
		if restartReplica {
			g.a.Stop()
			g.a.Start(false)
		}
		g.a.Follow("", 0)
		g.follow(g.m, g.a)
	}
}

func returnEmptyTogether(redis6 bool) func(copyRig) {
	return func(g copyRig) {
		g.m.opt.Redis6 = redis6
		for _, replica := range []*Instance{g.a, g.b} {
			replica.opt.SyncTakes = 5 * time.Second
			replica.Stop()
		}
		g.returnEmpty(0)
		g.a.Start(false)
		g.b.Start(false)
	}
}
