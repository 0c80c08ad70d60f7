package sim

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
	"gosentinel/quorum"
)

var failovers = flag.Int("failovers", 200, "how many failovers TestFailoversWithAndWithoutProxies plays, each twice")

// switchover is a way to lose a master, or to move it by hand.
type switchover struct {
	name   string
	silent bool // the master is, for all Sentinels within D/4
	begin  func(w *World, p *Plan, r *rng.Rand)
}

var switchovers = []switchover{
	{"the master's host is silent", true, func(w *World, _ *Plan, _ *rng.Rand) { w.HostDown(memberAddr(0, 0).IP) }},
	{"all Sentinels lose it within D/4, no proxy does", true, func(w *World, p *Plan, r *rng.Rand) { loseMaster(w, p.DownAfter/4, r) }},
	{"they lose it within 2 D, no proxy does", false, func(w *World, p *Plan, r *rng.Rand) { loseMaster(w, 2*p.DownAfter, r) }},
	{"by hand", false, func(w *World, _ *Plan, r *rng.Rand) { moveMaster(w, r) }},
	{"by hand, while a proxy is silent", false, func(w *World, _ *Plan, r *rng.Rand) {
		w.HostDown(w.proxies[0].host.ip)
		moveMaster(w, r)
	}},
}

// loseMaster cuts the master off from each Sentinel at some time within d.
func loseMaster(w *World, d time.Duration, r *rng.Rand) {
	master := memberAddr(0, 0).IP
	for _, n := range w.nodes {
		w.At(w.now+r.Duration(d), func() {
			w.Cut(master, n.host.ip)
			w.Cut(n.host.ip, master)
		})
	}
}

func moveMaster(w *World, r *rng.Rand) {
	pick(r, w.nodes...).Command(nil, "SENTINEL", "FAILOVER", "m1")
}

// promotionTakes is how long after such a beginning a replica is the master, and the slot
// between two ranks there. Nothing is drawn while the world runs, and proxies are in it in
// any case. Without them means that they have left, so long ago that the Sentinels have
// forgotten all leases: so PINGs are sent at the same times, which makes far more of a
// difference than leases do.
func promotionTakes(t *testing.T, seed uint64, s switchover, proxies bool) (took, slot time.Duration) {
	p := NewPlan(seed)
	p.Sentinels, p.Masters, p.Replicas, p.Proxies = max(p.Sentinels, 3), 1, 2, 1+int(seed%2)
	p.Originals, p.Clients, p.Strict, p.Guards = 0, false, false, false
	p.Options.Jitter, p.Options.TickLate = 0, 0
	w, r := p.Make(), rng.New(seed)
	w.Run(8*time.Second + r.Duration(2*time.Second))
	for _, o := range w.proxies {
		if !proxies {
			w.HostDown(o.host.ip)
		}
	}
	w.Run(11 * time.Second)
	for _, o := range w.proxies {
		require.Equal(t, proxies, w.now-o.ackedAt < time.Second, "seed %d: %s writes", seed, o.name)
	}
	began := w.now
	s.begin(w, p, r)
	require.True(t, w.RunUntil(time.Minute, func() bool { return slices.ContainsFunc(w.insts[1:], (*Instance).IsMaster) }), "seed %d", seed)
	require.Empty(t, w.Violations(), "seed %d", seed)
	return w.now - began, quorum.Slot(2 * p.Options.Latency)
}

// Leases do not delay the failover of an unresponsive master, and delay no failover by more than the
// length of a lease.
//
// Rule: I-43, P-21, P-23.
func TestFailoversWithAndWithoutProxies(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	t.Logf("%-50s | %23s | %23s | %23s", "median, 95 %, most, in ms", "without proxies", "with them", "later by")
	for k, s := range switchovers {
		var without, with, later []time.Duration
		for seed := k + 1; seed <= *failovers; seed += len(switchovers) {
			a, slot := promotionTakes(t, uint64(seed), s, false)
			b, _ := promotionTakes(t, uint64(seed), s, true)
			without, with, later = append(without, a), append(with, b), append(later, b-a)
			most := proxyLease
			if s.silent {
				most = slot
			}
			require.LessOrEqual(t, b-a, most, "%s: seed %d, %v", s.name, seed, NewPlan(uint64(seed)))
		}
		t.Logf("%-50s | %s | %s | %s", s.name, tail(without), tail(with), tail(later))
	}
}

// tail is the median, the 95th percentile and the largest of some times, in ms.
func tail(ds []time.Duration) string {
	ds = slices.Sorted(slices.Values(ds))
	var out []string
	for _, k := range []int{len(ds) / 2, len(ds) * 95 / 100, len(ds) - 1} {
		out = append(out, fmt.Sprintf("%7.1f", float64(ds[k])/1e6))
	}
	return strings.Join(out, " ")
}
