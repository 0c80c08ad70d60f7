package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

// requireExemptions checks that the runs pass, and how many of them use each exemption. An exemption
// would otherwise absorb a regression. Before raising a count, replay the seeds that are new to it.
func requireExemptions(t *testing.T, seeds []uint64, results []result, want map[string]int) {
	t.Helper()
	counts, usedBy := map[string]int{}, map[string][]uint64{}
	for k, r := range results {
		require.Empty(t, r.violations, "seed %d", seeds[k])
		for _, name := range r.exemptions {
			counts[name]++
			usedBy[name] = append(usedBy[name], seeds[k])
		}
	}
	require.Equal(t, want, counts, "seeds by exemption: %v", usedBy)
}

// Rule: I-40, I-60.
func TestExemptionCounts(t *testing.T) {
	tier.Slow(t)
	var seeds []uint64
	for _, batch := range []struct{ base, runs uint64 }{{0, 100}, {SyncSeeds, 20}, {RestartSeeds, 300}} {
		for k := range batch.runs {
			seeds = append(seeds, batch.base+k+1)
		}
	}
	requireExemptions(t, seeds, playAll(t, seeds), map[string]int{
		"bounded-wait": 17, "deposed-master": 2, "diverged": 6, "lease-forced": 3, "leftover": 12, "may-be-restore": 8,
		"no-keys": 15, "no-majority": 4, "no-offset": 4, "no-persistence": 5, "replaced-master": 3, "resync-pending": 2,
		"too-late": 1, "too-soon": 10,
	})
}
