package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

const testFailbackAfter = 10 * time.Second

// newFailbackGroup prefers the first master, which has the lowest priority.
func newFailbackGroup(p *Plan) (*World, *Instance) {
	w := p.Make()
	w.check.handover = true
	for k, i := range w.insts {
		i.SetPriority(10 + 10*min(k, 1))
	}
	w.Run(discovery)
	return w, w.insts[0]
}

func failbackPlan(seed uint64) *Plan {
	return smallPlan(seed, func(o *conf.Options) { o.FailbackAfter = testFailbackAfter })
}

// failAndReturn returns how long a master needs to get its role back once it is in sync again, or limit.
func failAndReturn(w *World, preferred *Instance, limit time.Duration) time.Duration {
	preferred.Crash()
	w.Run(10 * time.Second)
	preferred.Start(false)
	w.RunUntil(time.Minute, preferred.Synced)
	since := w.now
	w.RunUntil(limit, preferred.IsMaster)
	took := w.now - since
	w.Run(5 * time.Second)
	return took
}

func explanation(n *Node) string {
	x, _ := n.Explanation("m1")
	return x.Text()
}

// Rule: G-99.
func TestFailbackWaitsLongerAfterEachFailure(t *testing.T) {
	w, preferred := newFailbackGroup(failbackPlan(1))
	require.Contains(t, explanation(w.nodes[0]), "no server ranks above the master")
	const slack = 15 * time.Second // for one INFO period and the Sentinels' turns
	for _, wait := range []time.Duration{1, 2, 4, 1} {
		if wait == 1 {
			w.Run(10 * testFailbackAfter)
		}
		took := failAndReturn(w, preferred, time.Hour)
		require.GreaterOrEqual(t, took, wait*testFailbackAfter)
		require.Less(t, took, wait*testFailbackAfter+slack)
	}
	require.Equal(t, 8, w.Promotions())
	require.Empty(t, w.Violations())
}

// Rule: G-99.
func TestFailbackNeverUndoesAPlannedSwitchover(t *testing.T) {
	w, preferred := newFailbackGroup(failbackPlan(1))
	leader := w.nodes[0]
	leader.Command(nil, "SENTINEL", "FAILOVER", "m1", "COORDINATED")
	w.Run(5 * time.Second)
	for _, n := range w.nodes {
		n.Crash()
	}
	w.nodes[1].Start()
	w.nodes[2].Start()
	w.Run(20 * testFailbackAfter)
	require.False(t, preferred.IsMaster())
	require.Contains(t, explanation(w.nodes[1]), "moved on purpose")

	// The preferred server misses the next failover, which ends the hold also on the Sentinel that was down.
	preferred.Crash()
	w.Run(5 * time.Second)
	w.Instance(w.namedMost("m1")).Crash()
	w.Run(10 * time.Second)
	leader.Start()
	preferred.Start(false)
	require.True(t, w.RunUntil(time.Minute, preferred.IsMaster))
	require.Empty(t, w.Violations())
}

// Rule: G-99.
func TestHeldServerDoesNotHideAnotherOfTheSameRank(t *testing.T) {
	for restarted := range 2 {
		for seed := uint64(1); seed <= 3; seed++ { // the run IDs break the tie
			w, _ := newFailbackGroup(failbackPlan(seed))
			w.insts[1].SetPriority(0)
			w.Run(15 * time.Second)
			w.nodes[0].Command(nil, "SENTINEL", "FAILOVER", "m1", "COORDINATED")
			w.Run(5 * time.Second)
			w.insts[1].SetPriority(10)
			w.Run(5 * testFailbackAfter)
			require.True(t, w.insts[2].IsMaster())
			require.Less(t, failAndReturn(w, w.insts[restarted], time.Minute), time.Minute, explanation(w.nodes[0]))
		}
	}
}

// Rule: G-99.
func TestRebootOfThePreferredHostEndsTheHold(t *testing.T) {
	p := failbackPlan(1)
	w, preferred := newFailbackGroup(p)
	(&routineGroup{p: p, w: w}).reboot(preferred, 20*time.Second)
	require.False(t, preferred.IsMaster())
	require.True(t, w.RunUntil(time.Minute, preferred.IsMaster), explanation(w.nodes[1]))
	w.Run(5 * time.Second)
	isFailback := func(r *status.Report) bool { return r.Cause == "failback" && r.Result == "switched" }
	require.True(t, slices.ContainsFunc(w.nodes, func(n *Node) bool { return slices.ContainsFunc(n.reports, isFailback) }))
	require.Empty(t, w.Violations())
}

// Rule: G-99.
func TestSentinelsWithDifferentPreferencesMoveNothing(t *testing.T) {
	w, _ := newFailbackGroup(failbackPlan(1))
	prefer := func(n *Node) {
		n.Command(nil, "SENTINEL", "SET", "m1", "gosentinel-candidate", w.insts[1].name, "prefer")
	}
	prefer(w.nodes[0])
	prefer(w.nodes[1])
	w.Run(20 * testFailbackAfter)
	require.Zero(t, w.Promotions())
	require.Contains(t, explanation(w.nodes[0]), "has not reported the same target")
	prefer(w.nodes[2])
	require.True(t, w.RunUntil(time.Minute, w.insts[1].IsMaster))
}

// Rule: G-99.
func TestSentinelsAgreeOnOneOfTwoEqualTargets(t *testing.T) {
	w, master := newFailbackGroup(failbackPlan(1))
	w.nodes[0].Crash()
	slices.Reverse(masterIn(w.nodes[0].Disk.saved, "m1").Replicas)
	w.nodes[0].Start()
	w.insts[1].SetPriority(1)
	w.insts[2].SetPriority(1)
	require.True(t, w.RunUntil(time.Minute, func() bool { return !master.IsMaster() }), explanation(w.nodes[1]))
}

// Rule: G-99.
func TestSentinelThatCannotRankBlocksNoFailback(t *testing.T) {
	w, preferred := newFailbackGroup(failbackPlan(1))
	preferred.Crash()
	w.nodes[0].Crash()
	w.Run(10 * time.Second)
	w.Instance(w.namedMost("m1")).Denied = []string{"CONFIG"}
	w.nodes[0].Start()
	preferred.Start(false)
	w.Run(5 * time.Second)
	require.Contains(t, explanation(w.nodes[0]), "replica-priority is unknown")
	require.True(t, w.RunUntil(time.Minute, preferred.IsMaster), explanation(w.nodes[1]))
}

// Rule: G-99.
func TestHoldOfThePreviousReleaseEndsWithTheNextRestart(t *testing.T) {
	w, preferred := newFailbackGroup(failbackPlan(1))
	w.nodes[0].Command(nil, "SENTINEL", "FAILOVER", "m1", "COORDINATED")
	w.Run(5 * time.Second)
	for _, n := range w.nodes {
		n.Crash()
		masterIn(n.Disk.saved, "m1").FailbackHold = "1"
	}
	w.HealFaults()
	w.Run(10 * testFailbackAfter)
	require.False(t, preferred.IsMaster())
	preferred.Crash()
	preferred.Start(false)
	require.True(t, w.RunUntil(time.Minute, preferred.IsMaster), explanation(w.nodes[1]))
}

// Rule: G-83, G-99.
func TestFailbackDoesNotCountTowardTheFailoverLimit(t *testing.T) {
	w, preferred := newFailbackGroup(smallPlan(1, func(o *conf.Options) {
		o.FailbackAfter, o.FailoverLimit = testFailbackAfter, conf.FailoverLimit{Most: 2, Within: time.Hour}
	}))
	failAndReturn(w, preferred, time.Minute)
	for _, n := range w.nodes {
		require.NotContains(t, explanation(n), "failover-limit reached")
	}
	preferred.Crash()
	w.Run(10 * time.Second)
	require.Equal(t, 3, w.Promotions())
}

// Rule: G-99.
func TestNoFailbackToAServerThatIsNewerOrCannotSave(t *testing.T) {
	for reason, set := range map[string]func(w *World, isOn bool){
		"cannot write to its disk": func(w *World, isOn bool) { w.insts[0].DiskFull = isOn },
		"newer version": func(w *World, isOn bool) {
			w.insts[0].opt.Redis6, w.insts[1].opt.Redis6, w.insts[2].opt.Redis6 = false, isOn, isOn
			w.insts[1].ChangeRunID()
			w.insts[2].ChangeRunID()
		},
	} {
		w, preferred := newFailbackGroup(failbackPlan(1))
		preferred.Crash()
		w.Run(10 * time.Second)
		preferred.opt.Redis6 = true // which replies to PING although it cannot save
		set(w, true)
		preferred.Start(false)
		w.Run(10 * testFailbackAfter)
		require.Equal(t, 1, w.Promotions(), reason)
		require.Contains(t, explanation(w.nodes[0]), reason)
		require.NotContains(t, findingCodes(t, w.nodes[0]), "master-not-preferred", reason)
		set(w, false)
		require.True(t, w.RunUntil(time.Minute, preferred.IsMaster), reason)
	}
}

// Rule: G-99.
func TestOperatorsLimitsHoldAFailback(t *testing.T) {
	for reason, tc := range map[string]struct{ hold, release []string }{
		"maintenance mode is on": {[]string{"MAINTENANCE", "m1", "ON", "3600"}, []string{"MAINTENANCE", "m1", "OFF"}},
		"failover-limit":         {[]string{"SET", "m1", "gosentinel-failover-limit", "1", "1h"}, []string{"ACK", "m1"}},
		"has not reported":       {[]string{"SET", "m1", "gosentinel-failback-after", "0"}, []string{"SET", "m1", "gosentinel-failback-after", "10s"}},
	} {
		w, preferred := newFailbackGroup(failbackPlan(1))
		preferred.Crash()
		w.Run(10 * time.Second)
		preferred.Start(false)
		w.RunUntil(time.Minute, preferred.Synced)
		nodes := w.nodes
		if reason == "has not reported" {
			nodes = nodes[1:]
		}
		for _, n := range nodes {
			n.Command(nil, append([]string{"SENTINEL"}, tc.hold...)...)
		}
		w.Run(10 * testFailbackAfter)
		require.Equal(t, 1, w.Promotions(), reason)
		require.Contains(t, explanation(w.nodes[0]), reason)
		for _, n := range nodes {
			n.Command(nil, append([]string{"SENTINEL"}, tc.release...)...)
		}
		require.True(t, w.RunUntil(time.Minute, preferred.IsMaster), reason)
	}
}

// Sentinels that have restarted together see the preferred server in sync at the same moment.
//
// Rule: G-99.
func TestSentinelsOnOneHostTakeTurns(t *testing.T) {
	p := failbackPlan(1)
	p.Sentinels = 0
	w, preferred := newFailbackGroup(p)
	for k := range 3 {
		options := conf.DefaultOptions(2)
		master := &conf.Master{Name: "m1", Addr: conf.Endpoint{Host: preferred.addr.IP, Port: preferred.addr.Port}, Options: options}
		boot := conf.State{Port: conf.DefaultPort + k, MyID: w.hex40(), Masters: []*conf.Master{master}}
		w.AddSentinel(SentinelOptions{Name: fmt.Sprint("s", k), Addr: Addr{preferred.addr.IP, boot.Port}, Boot: boot, Make: p.Core})
	}
	w.insts[1].SetPriority(1)
	attempts := 0
	w.OnEvent = func(r Record) { attempts += b2i(r.Event.Name == "+try-failover") }
	require.True(t, w.RunUntil(time.Minute, w.insts[1].IsMaster))
	require.Equal(t, 1, attempts)
}

// Rule: G-99.
func TestUnknownPriorityIsReportedAndMovesNothing(t *testing.T) {
	w, master := newFailbackGroup(failbackPlan(1))
	master.Denied = []string{"CONFIG"}
	w.insts[1].SetPriority(1)
	for _, n := range w.nodes {
		n.Crash()
		n.Start()
	}
	w.Run(10 * testFailbackAfter)
	require.Zero(t, w.Promotions())
	require.Contains(t, explanation(w.nodes[0]), "replica-priority is unknown")
	master.Denied = nil
	require.True(t, w.RunUntil(time.Minute, w.insts[1].IsMaster))
}

// Rule: G-99.
func TestUndoneFailoverDoesNotHoldTheFailback(t *testing.T) {
	w, preferred := newFailbackGroup(smallPlan(1, func(o *conf.Options) { o.FailbackAfter = 30 * time.Second }))
	master := func() *Instance { return w.Instance(w.namedMost("m1")) }
	preferred.Crash()
	w.Run(10 * time.Second)
	former := master()
	partition(w, []string{former.host.ip}, slices.DeleteFunc((&faults{w: w}).hosts(), func(ip string) bool { return ip == former.host.ip }))
	require.True(t, w.RunUntil(time.Minute, func() bool { return master() != former }))
	preferred.Start(false)
	require.True(t, w.RunUntil(time.Minute, preferred.Synced))
	// A Sentinel that still has the previous configuration sends this.
	master().Command("REPLICAOF", former.addr.IP, "6379")
	w.Run(10 * time.Second) // one INFO period, in which the Sentinels notice it
	w.HealAll()
	require.True(t, w.RunUntil(10*time.Second, func() bool { return master() == former }))
	require.True(t, w.RunUntil(time.Minute, func() bool { return master() == preferred }), explanation(w.nodes[0]))
}

// Rule: G-99.
func TestFailbackSeeds(t *testing.T) {
	for _, seed := range memberSeedList(tier.Includes(t, tier.SlowTier)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := smallPlan(seed, func(o *conf.Options) { o.FailbackAfter = 2 * time.Second })
			p.Proxies, p.Strict = int(seed%2), true
			w, preferred := newFailbackGroup(p)
			(&faults{p: p, w: w, r: rng.New(seed)}).hurt(time.Minute)
			requireSettled(t, p, w)
			// The longest wait is 64 times failback-after.
			require.True(t, w.RunUntil(3*time.Minute, preferred.IsMaster), "%s\n%s", strings.Join(p.Faults, "\n"), explanation(w.nodes[0]))
			requireSettled(t, p, w)
		})
	}
}

func findingCodes(t *testing.T, n *Node) (codes string) {
	n.Command(func(v resp.Value) { codes = fmt.Sprint(v) }, "SENTINEL", "FINDINGS")
	n.w.Run(time.Second)
	require.NotContains(t, codes, "ERR")
	return codes
}
