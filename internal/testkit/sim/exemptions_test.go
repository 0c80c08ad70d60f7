package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

// requireExemptions checks that the runs pass, and that no more of them use an exemption than its ceiling.
// An exemption would otherwise absorb a regression. Before raising a ceiling, replay the seeds that use it.
func requireExemptions(t *testing.T, seeds []uint64, results []result, ceilings map[string]int) {
	t.Helper()
	usedBy := map[string][]uint64{}
	for k, r := range results {
		require.Empty(t, r.violations, "seed %d", seeds[k])
		for _, name := range r.exemptions {
			usedBy[name] = append(usedBy[name], seeds[k])
		}
	}
	for name, users := range usedBy {
		assert.LessOrEqual(t, len(users), ceilings[name], "the exemption %s is used by the seeds %v", name, users)
	}
}

// Rule: I-40, I-60.
func TestExemptionCounts(t *testing.T) {
	tier.Gate(t)
	var seeds []uint64
	for _, batch := range []struct{ base, runs uint64 }{{0, 100}, {SyncSeeds, 20}, {RestartSeeds, 300}} {
		for k := range batch.runs {
			seeds = append(seeds, batch.base+k+1)
		}
	}
	// Any change of timing reshuffles the runs, so each ceiling is a measured count plus its square root.
	requireExemptions(t, seeds, playAll(t, seeds), map[string]int{
		"bounded-wait": 22, "deposed-master": 4, "diverged": 9, "lease-forced": 5, "leftover": 16, "may-be-restore": 11,
		"no-keys": 19, "no-majority": 6, "no-offset": 6, "no-persistence": 8, "replaced-master": 5, "resync-pending": 4,
		"too-late": 2, "too-soon": 14,
	})
}
