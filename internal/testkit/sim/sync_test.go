package sim

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

var syncSeedCount = flag.Int("sync-seeds", 0, "how many random runs TestSyncSeeds plays; 0 = a tenth of -seeds, and at least 3")

// Random runs in synchronous mode lose no write that a client was shown, and recover when the
// faults end. TestSeeds plays a single one with -seed.
//
// Rule: SY-1, SY-2, SY-3, SY-4, SY-5, SY-6, SY-7, SY-8, SY-9, SY-10, SY-11, SY-12, SY-13, SY-14.
func TestSyncSeeds(t *testing.T) {
	if *seedOne != 0 {
		return
	}
	var seeds []uint64
	count := countSeeds(tier.Includes(t, tier.SlowTier))
	for k := range cmp.Or(*syncSeedCount, max(3, count/10)) {
		seeds = append(seeds, SyncSeeds+*seedFirst%ClusterWorlds+uint64(k))
	}
	var sum figures
	for k, o := range playAll(t, seeds) {
		sum.add(o.figures)
		if len(o.violations) > 0 {
			t.Errorf("go test ./internal/testkit/sim -run TestSeeds -seed %d\n%v\n%s", seeds[k], NewPlan(seeds[k]), strings.Join(o.violations, "\n"))
		}
	}
	fmt.Printf("synchronous mode: %d runs, %d simulated seconds, %d promotions, %+v\n", len(seeds), sum.simulated, sum.promotions, sum.sync)
	require.NotZero(t, sum.sync.Writes)
	require.NotZero(t, sum.sync.Reads)
	require.NotZero(t, sum.sync.Previews)
}

// The same faults and the same checker do lose acknowledged writes with the mode off.
//
// Rule: SY-5.
func TestSyncCheckerFindsLossWithModeOff(t *testing.T) {
	for seed := uint64(SyncSeeds); seed < SyncSeeds+50; seed++ {
		p := NewPlan(seed)
		p.Sync, p.Force = &SyncPlan{}, false
		if slices.ContainsFunc(p.Play(nil).Violations, func(v string) bool { return strings.Contains(v, " SY-5: ") }) {
			return
		}
	}
	t.Fatal("no run lost an acknowledged write")
}
