package sim

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

var restartSeedCount = flag.Int("restart-seeds", 0, "how many random runs TestRestartSeeds plays; 0 = a fifth of -seeds, and at least 10")

// Random restarts never overwrite a reachable better copy, and the group serves again afterwards.
// TestSeeds plays a single run with -seed.
//
// Rule: I-60, I-61.
func TestRestartSeeds(t *testing.T) {
	if *seedOne != 0 {
		return
	}
	var seeds []uint64
	count := countSeeds(tier.Includes(t, tier.SlowTier))
	for k := range cmp.Or(*restartSeedCount, max(10, count/5)) {
		seeds = append(seeds, RestartSeeds+*seedFirst%ClusterWorlds+uint64(k))
	}
	var sum figures
	failed := 0
	exempt := map[CopyExemption]int{}
	for k, o := range playAll(t, seeds) {
		sum.add(o.figures)
		for name, n := range o.copies.Exempt {
			exempt[name] += n
		}
		if len(o.violations) > 0 {
			failed++
			t.Errorf("go test ./internal/testkit/sim -run TestSeeds -seed %d\n%v\n%s", seeds[k], NewPlan(seeds[k]), strings.Join(o.violations, "\n"))
		}
	}
	fmt.Printf("restarts: %d runs, %d failed, %d simulated seconds, %d promotions, exempt full syncs: %v\n", len(seeds), failed, sum.simulated, sum.promotions, exempt)
	require.NotZero(t, sum.simulated)
}

// Rule: I-60, SY-2.
func TestSeedsThatFoundFaults(t *testing.T) {
	tier.Slow(t)
	var seeds []uint64
	var results []result
	for fault, seed := range map[string]uint64{
		"a replica has writes from a restart that no Sentinel saw":    4000007101231,
		"a copy of the restarted master bars the replicas with more":  4000007106119,
		"the master fails while synchronous mode is being turned on":  3000007101009,
		"a new master crashes before a replica has caught up":         3000007105025,
		"an empty server wins over one that has been missing briefly": 3000008201412,
		"a Sentinel that missed a failover detaches the new master":   4000008300393,
		"peers miss the detachment of a promoted server without keys": 4002612304549,
		"a lone Sentinel accepts a loss when its peers become SDOWN":  4002612305579,
		"the preferred replica restarts during the election":          1798632815,
		"only one Sentinel knows that restarted members are back":     3002612402002,
		"a fault restores a priority after the dry run":               3002612403505,
		"a Redis 6.2 master loads no keys and then accepts writes":    4002612405518,
		"split Sentinels meet again during a handover":                276,
		"two snapshots have the same offset and different writes":     4001798645168,
		"peers first see a server without keys after its promotion":   4002612500142,
		"a replica restarts with a dead former master as its source":  4002612502105,
		"an unwritten master is replaced minutes after its restart":   4002612500654,
		"the leader was down while a snapshot's ID was served":        4002612503429,
		"a master crashes right after its restore is accepted":        4002612503512,
		"a Sentinel is killed before it has saved a replication ID":   4002612504076,
		"an outdated replica has only keys that have expired":         4002612511792,
		"replicas copy a former master that has restarted empty":      1798664560,
		"the newest snapshot has no keys while the mode is off":       3001798691013,
		"the only stopped servers were never discovered":              3001798688545,
		"the newest copy has no keys when the master returns empty":   4001798681031,
		"both masters restart after an unannounced promotion":         3001798676698,
		"a new master restarts, is copied and fails again":            1798661787,
		"a new master enters a crash loop after its promotion":        1798669892,
		"a restarted master stops before its replicas have resynced":  4001798713718,
		"a master restarts again after a minority accepted its loss":  4001798712768,
		"a master is drained, restarts empty and is drained again":    4001798729188,
		"a replica's source restarts while no Sentinel is running":    4001798730702,
		"Sentinels disagree about a manually promoted empty server":   1798707801,
		"an empty group fails over after the ordinary wait":           1798722651,
		"a master restarts empty, is copied and fails again":          1798726027,
		"an operator swaps two servers after undetected restarts":     1798722173,
		"the mode is turned off in the epoch of a forced failover":    3001798692554,
		"an empty former master replaces its restarted successor":     3001798691076,
		"the master is in a cycle with an undiscovered server":        2612605796,
		"a replica's INFO arrives too late for the dry run":           3002612605521,
		"a former master has the only snapshot after a long outage":   4001798780790,
		"a replica restarts as a master during a stalled election":    1798783609,
		"three Sentinels that need all votes interrupt each other":    3001798926054,
		"a replica copies a master whose keys have all expired":       4001798889428,
		"a round trip shrinks during a coordinated failover":          3001798790013,
	} {
		played := playAll(t, []uint64{seed})[0]
		require.Empty(t, played.violations, fault)
		seeds, results = append(seeds, seed), append(results, played)
	}
	requireExemptions(t, seeds, results, map[string]int{
		"bounded-wait": 1, "diverged": 1, "late-info": 1, "lease-forced": 1, "may-be-restore": 1,
		"no-keys": 1, "no-majority": 3, "replaced-master": 2, "replication-lag": 1, "restarted-and-failed": 1, "resync-pending": 1, "too-soon": 3,
		"undiscovered": 1, "undiscovered-cycle": 1, "unknown-history": 1,
	})
}
