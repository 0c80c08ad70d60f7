package sim

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

var (
	seedCount = flag.Int("seeds", -1, "the number of random runs of TestSeeds; -1 = 10 in the quick tier, and otherwise 100")
	seedFirst = flag.Uint64("first", 1, "the seed of the first of them")
	seedStep  = flag.Uint64("step", 1, "play every so many seeds: 8 from 5 on are the worlds with faults of machines")
	seedOne   = flag.Uint64("seed", 0, "play this world only, and tell all of it")
)

// countSeeds returns -seeds, or the default of a tier. The first ten seeds include each feature that NewPlan selects by seed.
func countSeeds(isSlowTier bool) int {
	switch {
	case *seedCount >= 0:
		return *seedCount
	case isSlowTier:
		return 100
	}
	return 10
}

// Random worlds: faults, then peace.
//
// Rule: I-1, I-2, I-3, I-4, I-5, I-6, I-7, I-9, I-10, I-11, I-13, I-14, I-15, I-16, I-37, I-40, I-41, I-44, I-50, I-51, I-52, I-53, I-54, I-55, I-56, I-57, I-58, I-59, and with them B-1204 and P-4.
func TestSeeds(t *testing.T) {
	if *seedOne != 0 {
		o := NewPlan(*seedOne).Play(tellAll)
		fmt.Println(o.Report())
		require.Empty(t, o.Violations, "seed %d", *seedOne)
		return
	}
	var seeds []uint64
	count := countSeeds(tier.Includes(t, tier.SlowTier))
	for k := range count {
		seeds = append(seeds, *seedFirst+uint64(k)**seedStep)
	}
	if *seedFirst == 1 {
		for k := range count / 4 { // one costs as much as several others
			seeds = append(seeds, []uint64{ClusterWorlds, HazardWorlds}[k%2]+uint64(k/2))
		}
	}
	if len(seeds) == 0 {
		tier.NotApplicable(t, "-seeds is 0")
	}
	outcomes := playAll(t, seeds)
	var took []time.Duration
	slowest, sum := 0, figures{}
	for i, s := range seeds {
		o := &outcomes[i]
		took = append(took, o.settled)
		if o.settled > took[slowest] {
			slowest = i
		}
		sum.add(o.figures)
		if len(o.violations) > 0 {
			t.Errorf("go test ./internal/testkit/sim -run TestSeeds -seed %d\n%v\n%s", s, NewPlan(s), strings.Join(o.violations, "\n"))
		}
	}
	slices.Sort(took)
	t.Logf("%d worlds, settled after p50 %v p95 %v max %v (seed %d); %v",
		len(took), took[len(took)/2], took[len(took)*95/100], took[len(took)-1], seeds[slowest], sum)
	fmt.Printf("lease check I-40: %d runs with proxies, of which %d (%.1f%%) used an exemption: %d forced, %d minority, %d lost vote\n",
		sum.proxied, sum.exempt, 100*float64(sum.exempt)/float64(max(sum.proxied, 1)), sum.forced, sum.minority, sum.lostVote)
}

// figures are counts of a world that are no violations.
type figures struct {
	simulated, elections, promotions, late, second, tried, acked, lost int

	proxied, exempt, forced, minority, lostVote int // runs with proxies, and those in which the lease checks used an exemption

	sync SyncCounts
}

func (f *figures) add(g figures) {
	f.simulated += g.simulated
	f.elections += g.elections
	f.promotions += g.promotions
	f.late += g.late
	f.second += g.second
	f.tried += g.tried
	f.acked += g.acked
	f.lost += g.lost
	f.proxied += g.proxied
	f.exempt += g.exempt
	f.forced += g.forced
	f.minority += g.minority
	f.lostVote += g.lostVote
	f.sync.Writes += g.sync.Writes
	f.sync.Reads += g.sync.Reads
	f.sync.Records += g.sync.Records
	f.sync.AcceptedLosses += g.sync.AcceptedLosses
	f.sync.Previews += g.sync.Previews
	f.sync.Stopped += g.sync.Stopped
}

func (f figures) String() string {
	return fmt.Sprintf("%d simulated seconds, %d elections, %d promotions, %d of them late, %d outages with a second one; %d writes, %d acknowledged, %d of them lost",
		f.simulated, f.elections, f.promotions, f.late, f.second, f.tried, f.acked, f.lost)
}

// result is what is kept of a world.
type result struct {
	settled    time.Duration
	violations []string
	copies     CopyCounts
	exemptions []string
	figures
}

func playOne(seed uint64) result {
	o := NewPlan(seed).Play(nil)
	r := result{settled: o.Settled, violations: o.Violations}
	if w := o.World; w != nil {
		r.figures = figures{simulated: int(w.Now() / time.Second), elections: w.Elections(), promotions: w.Promotions(), late: w.LatePromotions(), second: w.SecondPromotions()}
		r.tried, r.acked, r.lost = w.ClientWrites(w.Sentinels()[0])
		r.sync = w.SyncCounts()
		r.copies = w.CopyCounts()
		r.exemptions = w.UsedExemptions()
		e := w.LeaseExemptions()
		r.proxied, r.exempt = b2i(len(w.Proxies()) > 0), b2i(e != 0)
		r.forced, r.minority, r.lostVote = b2i(e&ExemptForced != 0), b2i(e&ExemptMinority != 0), b2i(e&ExemptLostVote != 0)
	}
	return r
}

const (
	// gcPercent is that of GOGC while worlds are played: one takes some
	// megabytes, and half of the time went into collecting garbage.
	gcPercent = 1000
	// progress is after how many worlds -v tells how far it is.
	progress = 2000
)

// playAll plays the worlds of all seeds, on as many threads as may run.
func playAll(t *testing.T, seeds []uint64) []result {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	out := make([]result, len(seeds))
	var next, done atomic.Int64
	var wg sync.WaitGroup
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(seeds); i = int(next.Add(1)) - 1 {
				out[i] = playOne(seeds[i])
				if len(out[i].violations) > 0 {
					t.Logf("seed %d fails: %s", seeds[i], out[i].violations[0])
				}
				if n := done.Add(1); n%progress == 0 {
					t.Logf("%d of %d worlds, %.1f a second", n, len(seeds), float64(n)/time.Since(began).Seconds())
				}
			}
		})
	}
	wg.Wait()
	return out
}

func tellAll(w *World) {
	w.OnEvent = func(r Record) {
		text := r.Event.Line()
		for _, n := range w.nodes {
			text = strings.ReplaceAll(text, n.ID(), "<"+n.name+">")
		}
		fmt.Println(r.Node.name, stampText(r.At), text)
	}
}

// The same seed gives the same world, event for event.
//
// Rule: S2.8.
func TestSameSeedSameWorld(t *testing.T) {
	play := func() string {
		var b strings.Builder
		NewPlan(3).Play(func(w *World) {
			w.OnEvent = func(r Record) { fmt.Fprintln(&b, r.At, r.Node.name, r.Event.Line()) }
		})
		return b.String()
	}
	first := play()
	require.NotEmpty(t, first)
	require.Equal(t, first, play())
}
