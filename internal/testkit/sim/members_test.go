package sim

import (
	"flag"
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
	"gosentinel/sentinel"
)

var memberSeeds = flag.Int("member-seeds", -1, "the number of runs of TestMemberSeeds and TestFailbackSeeds; -1 = a twentieth of -seeds, and at least 2")

func memberSeedList(isSlowTier bool) (seeds []uint64) {
	count := *memberSeeds
	if count < 0 {
		count = max(2, countSeeds(isSlowTier)/20)
	}
	for k := range count {
		seeds = append(seeds, *seedFirst+uint64(k))
	}
	return seeds
}

// withOptions makes Sentinels whose configuration file sets further options.
func withOptions(set func(*conf.Options)) MakeCore {
	return func(now sentinel.Stamp, boot conf.State, seed uint64) (Core, error) {
		for _, m := range boot.Masters {
			set(&m.Options)
		}
		return realCore(now, boot, seed)
	}
}

func smallPlan(seed uint64, set func(*conf.Options)) *Plan {
	return &Plan{
		Seed: seed, Sentinels: 3, Masters: 1, Replicas: 2, Quorum: 2, DownAfter: time.Second, Timeout: 6 * time.Second, Parallel: 1,
		Options: Options{Seed: seed}, Core: withOptions(set),
	}
}

const testForgetAfter = 10 * time.Second

func expectThree(o *conf.Options) {
	o.ExpectedSentinels, o.ExpectedReplicas, o.ForgetAfter = 3, 2, testForgetAfter
}

// addNewcomer starts a Sentinel with a new address and ID, which the proxies discover.
func addNewcomer(p *Plan, w *World, number int) *Node {
	at, options := w.namedMost("m1"), conf.DefaultOptions(p.Quorum)
	options.DownAfter, options.FailoverTimeout = p.DownAfter, p.Timeout
	master := &conf.Master{Name: "m1", Addr: conf.Endpoint{Host: at.IP, Port: at.Port}, Options: options}
	n := w.AddSentinel(SentinelOptions{
		Name: fmt.Sprint("new", number), Addr: Addr{fmt.Sprint("10.0.10.", number+1), conf.DefaultPort}, Make: p.Core,
		Boot: conf.State{Port: conf.DefaultPort, MyID: w.hex40(), Masters: []*conf.Master{master}},
	})
	for _, proxy := range w.proxies {
		proxy.sources = append(proxy.sources, &source{of: n})
		proxy.dialSentinel(proxy.sources[len(proxy.sources)-1])
	}
	return n
}

// retire ends a Sentinel permanently.
func retire(w *World, n *Node) {
	w.HostDown(n.host.ip)
	w.nodes = slices.DeleteFunc(w.nodes, func(other *Node) bool { return other == n })
}

func knowsExactly(w *World, nodes []*Node, replicas int) bool {
	return !slices.ContainsFunc(nodes, func(n *Node) bool {
		m := masterIn(n.Disk.saved, "m1")
		return len(m.Sentinels) != len(nodes)-1 || len(m.Replicas) != replicas
	})
}

func partition(w *World, left, right []string) {
	for _, a := range left {
		for _, b := range right {
			w.Cut(a, b)
			w.Cut(b, a)
		}
	}
}

// A surge of one leaves the newest Sentinel able to lead. After a surge of three, all must first forget the old ones.
//
// Rule: E-71, E-72.
func TestFailoverFollowsARollout(t *testing.T) {
	for surge, limit := range map[int]time.Duration{1: 5 * routineDownAfter, 3: time.Minute} {
		g := newRoutineGroup(1, []func(*conf.Options){expectThree, func(o *conf.Options) { o.ForgetAfter = 40 * time.Second }})
		g.w.Run(discovery)
		g.replaceSentinels(3, surge, 3*time.Second)
		g.master().Crash()
		crashed := g.w.now + time.Second
		require.True(t, g.w.RunUntil(limit, func() bool { return g.w.proxies[0].ackedAt > crashed }), "surge %d", surge)
		require.Empty(t, g.w.Violations())
	}
}

// Three of six Sentinels can grant the leases, but cannot finish an election.
//
// Rule: E-16.
func TestMinorityStartsNoElectionThatWouldStopTheProxies(t *testing.T) {
	g := newRoutineGroup(1, nil)
	g.w.Run(discovery)
	g.replaceSentinels(3, 3, 3*time.Second)
	g.crashMaster(3 * routineDownAfter)
	restarted := g.w.now
	require.True(t, g.w.RunUntil(g.p.Timeout, func() bool { return g.w.proxies[0].ackedAt > restarted }))
}

// The two Sentinels that have just stopped are not SDOWN yet when the master is.
//
// Rule: E-16.
func TestPeersThatStopDuringAHangDoNotCountForAnElection(t *testing.T) {
	g := newRoutineGroup(1, nil)
	g.addSentinel()
	g.w.Run(discovery)
	master := g.master()
	master.Pause()
	g.w.Run(routineDownAfter - time.Second)
	for _, n := range g.w.nodes[2:] {
		g.w.HostDown(n.host.ip)
	}
	g.w.Run(2 * routineDownAfter)
	master.Resume()
	resumed := g.w.now
	require.True(t, g.w.RunUntil(g.p.Timeout, func() bool { return g.w.proxies[0].ackedAt > resumed+time.Second }))
}

// Rule: G-61, E-72.
func TestExpectedSentinelsMayForgetWithoutAMajority(t *testing.T) {
	g := newRoutineGroup(1, []func(*conf.Options){func(o *conf.Options) { o.ExpectedSentinels = 3 }})
	g.w.Run(discovery)
	old := g.w.nodes[0].ID()
	g.replaceSentinels(3, 3, 3*time.Second)
	g.w.Run(40 * time.Second)
	var reply resp.Value
	g.w.nodes[0].Command(func(v resp.Value) { reply = v }, "SENTINEL", "FORGET", "m1", "SENTINEL", old, "LOCAL")
	g.w.Run(time.Second)
	require.Equal(t, resp.OK, reply)
}

// Rule: E-73.
func TestProxyKeepsWritingWithOneSentinelReplacedAndAnotherLost(t *testing.T) {
	g := newRoutineGroup(1, []func(*conf.Options){func(o *conf.Options) { o.ExpectedSentinels = 3 }})
	g.w.Run(discovery)
	g.w.proxies[0].TakePause()
	g.replaceSentinels(1, 1, 4*time.Second)
	retire(g.w, g.w.nodes[0])
	g.w.Run(time.Minute)
	require.Less(t, g.w.proxies[0].TakePause(), time.Second)
}

// Rule: E-72.
func TestAdviceForAServerAtAReplacedMastersAddress(t *testing.T) {
	for replicas, follow := range map[int]func(g *routineGroup, old *Instance){
		3: func(g *routineGroup, old *Instance) { old.Command("REPLICAOF", g.master().addr.IP, "6379") },
		2: func(g *routineGroup, old *Instance) {
			g.w.nodes[0].Command(nil, "SENTINEL", "FORGET", "m1", "REPLICA", old.addr.IP, "6379")
		},
	} {
		g := newRoutineGroup(1, []func(*conf.Options){func(o *conf.Options) { o.ExpectedReplicas = 2 }})
		g.addServer(100)
		g.w.Run(discovery)
		old := g.master()
		old.Crash()
		g.w.Run(discovery)
		for _, n := range g.w.nodes {
			n.Crash()
			n.Start()
		}
		g.w.Run(discovery)
		old.StartWith(LoggedData)
		g.w.Run(discovery)
		require.True(t, old.IsMaster())
		require.Contains(t, findingCodes(t, g.w.nodes[1]), "run `REPLICAOF "+g.master().addr.IP+" 6379` on it")
		follow(g, old)
		g.w.Run(discovery)
		require.True(t, knowsExactly(g.w, g.w.nodes, replicas))
		require.NotContains(t, findingCodes(t, g.w.nodes[1]), "unrelated")
	}
}

// Rule: E-72.
func TestUnrelatedGroupAtReplacedAddressesStaysSeparate(t *testing.T) {
	g := newRoutineGroup(1, []func(*conf.Options){func(o *conf.Options) { o.ExpectedReplicas = 2 }})
	w := g.w
	w.Run(discovery)
	dead := g.replicas()
	for _, i := range dead {
		i.Crash()
		g.addServer(100)
	}
	w.Run(discovery)
	master := g.master()
	other := w.AddInstance(InstanceOptions{Addr: dead[0].addr})
	follower := w.AddInstance(InstanceOptions{Addr: dead[1].addr, Master: other.addr})
	w.Run(time.Minute)
	require.Equal(t, other.addr, follower.Master())

	// An isolated Sentinel accepts a hello from any Sentinel on its replicas.
	isolated := w.nodes[0]
	partition(w, []string{isolated.host.ip}, slices.DeleteFunc((&faults{w: w}).hosts(), func(ip string) bool {
		return ip == isolated.host.ip || ip == other.addr.IP
	}))
	w.Run(3 * routineDownAfter)
	hello := fmt.Sprintf("10.0.6.1,26379,%s,5,m1,%s,6379,5", strings.Repeat("f", 40), other.addr.IP)
	other.Command("PUBLISH", "__sentinel__:hello", hello)
	w.Run(time.Second)
	w.HealAll()
	w.Run(time.Minute)
	require.Equal(t, master.addr, g.master().addr)
}

// Rule: E-72.
func TestUnrelatedServerAtAReplacedAddressKeepsItsData(t *testing.T) {
	tier.Slow(t)
	for name, tc := range map[string]struct{ wasMaster, isReplaced, isReplica bool }{
		"replica's address":            {isReplaced: true},
		"master's address":             {isReplaced: true, wasMaster: true},
		"another group's replica":      {isReplaced: true, isReplica: true},
		"a member without a successor": {},
	} {
		g := newRoutineGroup(1, []func(*conf.Options){func(o *conf.Options) { o.ExpectedReplicas = 2 }})
		w := g.w
		w.Run(discovery)
		old := g.replicas()[0]
		if tc.wasMaster {
			old = g.master()
		}
		old.Crash()
		w.Run(discovery)
		if tc.isReplaced {
			g.addServer(100)
		}
		w.Run(discovery)
		o := InstanceOptions{Addr: old.addr}
		if tc.isReplica {
			o.Master = w.AddInstance(InstanceOptions{Addr: memberAddr(5, 0)}).addr
		}
		returned := w.AddInstance(o)
		w.Run(time.Minute)
		if tc.wasMaster {
			// Neither a failover nor restarts during the resulting shortage of replicas reconfigure it.
			g.master().Crash()
			w.Run(discovery)
			for _, n := range w.nodes {
				n.Crash()
				n.Start()
			}
			w.Run(15 * time.Minute)
			for _, n := range w.nodes {
				require.Contains(t, findingCodes(t, n), old.addr.IP+":6379 may be a former master or an unrelated server")
				var replicas string
				n.Command(func(v resp.Value) { replicas = fmt.Sprint(v) }, "SENTINEL", "REPLICAS", "m1")
				w.Run(time.Second)
				require.Contains(t, replicas, "master-link-status")
				require.NotContains(t, replicas, old.addr.IP+":6379")
			}
		}
		require.Equal(t, tc.isReplaced, returned.Master() == o.Master, name)
		require.True(t, knowsExactly(w, w.nodes, 2), name)
	}
}

// Rule: E-71, E-72.
func TestNothingIsForgottenWithoutAReplacementOrInMaintenance(t *testing.T) {
	p := smallPlan(1, expectThree)
	w := p.Make()
	w.Run(discovery)
	a, b := w.nodes[0], w.nodes[1]
	retire(w, w.nodes[2])
	w.insts[2].Crash()
	known := func(n *Node) string {
		m := masterIn(n.Disk.saved, "m1")
		return fmt.Sprint(len(m.Sentinels), len(m.Replicas))
	}
	w.Run(time.Minute)
	require.Equal(t, "2 2", known(a))

	a.Command(nil, "SENTINEL", "MAINTENANCE", "m1", "ON", "90")
	addNewcomer(p, w, 0)
	w.AddInstance(InstanceOptions{Addr: memberAddr(0, 3), Group: "m1", Master: memberAddr(0, 0)})
	w.Run(time.Minute)
	require.Equal(t, "3 3", known(b))
	w.Run(time.Minute)
	require.True(t, knowsExactly(w, w.nodes, 2))
	require.Empty(t, w.Violations())
}

// Rule: E-71.
func TestCountOutlastsAResetAndReportsAnExtraSentinel(t *testing.T) {
	p := smallPlan(1, expectThree)
	p.Quorum = 1
	w := p.Make()
	w.Run(discovery)
	lone := w.nodes[0]
	partition(w, []string{lone.host.ip}, []string{w.nodes[1].host.ip, w.nodes[2].host.ip})
	for _, i := range w.insts {
		partition(w, []string{i.host.ip}, []string{w.nodes[1].host.ip, w.nodes[2].host.ip})
	}
	var findings string
	w.OnEvent = func(r Record) { findings += r.Event.Line() + "\n" }
	lone.Command(nil, "SENTINEL", "RESET", "m1")
	w.Run(30 * time.Second)
	w.insts[0].Crash()
	w.Run(30 * time.Second)
	require.Zero(t, w.Promotions())
	require.Contains(t, findings, "expected-sentinels is 3, but this Sentinel knows only 1")

	w.HealFaults()
	addNewcomer(p, w, 0)
	w.Run(time.Minute)
	require.Contains(t, findings, "expected-sentinels is 3, but 4 Sentinels are running")
}

// Rule: E-73.
func TestProxyKeepsWritingThroughAReplacementAndATypo(t *testing.T) {
	p := smallPlan(1, expectThree)
	p.Proxies, p.DownAfter = 1, 30*time.Second
	w := p.Make()
	w.Run(discovery)
	longestPause := func() (longest time.Duration) {
		w.RunUntil(time.Minute, func() bool {
			longest = max(longest, w.now-w.proxies[0].ackedAt)
			return false
		})
		return longest
	}
	retire(w, w.nodes[2])
	newcomer := addNewcomer(p, w, 0)
	require.Less(t, longestPause(), time.Second)
	newcomer.Command(nil, "SENTINEL", "SET", "m1", "gosentinel-expected-sentinels", "7")
	require.Less(t, longestPause(), time.Second)
}

// commonFaults leave out the documented exceptions to the election guarantees: RESET, FORCE and lost votes.
var commonFaults = []func(*faults) string{
	(*faults).crashInstance, (*faults).crashMaster, (*faults).pauseMaster, (*faults).crashSentinel, (*faults).pauseSentinel,
	(*faults).cutPair, (*faults).isolate, (*faults).split, (*faults).split, (*faults).breakLinks, (*faults).slowDisk,
}

// hurt injects faults for a while, and waits until each has been undone.
func (f *faults) hurt(period time.Duration) {
	for f.end = f.w.now + period; f.w.now < f.end; f.w.Run(f.r.Duration(4 * time.Second)) {
		f.p.Faults = append(f.p.Faults, stampText(f.w.now)+" "+pick(f.r, commonFaults...)(f))
	}
	f.w.Run(30 * time.Second)
}

func requireSettled(t *testing.T, p *Plan, w *World) {
	_, why := w.Settle(p.settleWithin())
	report := Outcome{Plan: p, Violations: w.Violations()}.Report()
	require.Empty(t, why, report)
	require.Empty(t, w.Violations(), report)
	require.Zero(t, w.LeaseExemptions(), report)
}

// Each round replaces a Sentinel, with or without a surge, and injects faults before or after it is forgotten.
//
// Rule: E-71, E-72, E-73.
func TestMemberSeeds(t *testing.T) {
	for _, seed := range memberSeedList(tier.Includes(t, tier.SlowTier)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := smallPlan(seed, expectThree)
			p.Proxies, p.Strict = int(seed%2), true
			w := p.Make()
			f := &faults{p: p, w: w, r: rng.New(seed)}
			w.Run(discovery)
			for round := range 2 {
				old := f.node()
				addNewcomer(p, w, round)
				w.Run(pick(f.r, 0, discovery))
				retire(w, old)
				w.Run(f.r.Duration(2 * testForgetAfter))
				f.hurt(20 * time.Second)
				requireSettled(t, p, w)
				require.True(t, w.RunUntil(2*time.Minute, func() bool { return knowsExactly(w, w.nodes, 2) }), "round %d", round)
			}
			w.keepPassing()
			requireSettled(t, p, w)
		})
	}
}
