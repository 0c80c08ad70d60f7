package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
)

// Ready is a promise: if a Sentinel said so at the moment when the master died,
// and nothing else fails, there is a failover. And when all but the master are well
// it is said.
//
// Rule: O-32.
func TestReadyIsAPromise(t *testing.T) {
	tier.Slow(t)
	ready, not := 0, 0
	for seed := range uint64(300) {
		r := rng.New(seed)
		p := &Plan{
			Seed: seed, Sentinels: 1 + r.IntN(5), Masters: 1, Replicas: r.IntN(4), DownAfter: 2 * time.Second, Timeout: 10 * time.Second, Parallel: 1,
			Options: Options{Seed: seed, Latency: 250 * time.Microsecond, Fsync: time.Millisecond},
		}
		p.Quorum = 1 + r.IntN(p.Sentinels)
		w := p.Make()
		w.Run(discovery)
		hurt := false
		for _, n := range w.nodes {
			if r.IntN(5) == 0 {
				n.Crash()
				hurt = true
			}
		}
		for _, i := range w.insts[1:] {
			switch r.IntN(8) {
			case 0:
				i.Crash()
				hurt = true
			case 1:
				i.Pause()
				hurt = true
			case 2:
				i.SetPriority(0)
				hurt = true
			}
		}
		w.Run(15*time.Second + r.Duration(10*time.Second)) // till all of that is known
		said := ""
		for _, n := range w.nodes {
			if x, ok := n.Explanation("m1"); ok && x.Ready {
				said = n.name
			} else if ok && !hurt && p.Replicas > 0 {
				t.Errorf("seed %d: all is well, and %s says: %s", seed, n.name, x.Sentence)
			}
		}
		master := w.insts[0]
		master.Crash()
		switched := w.RunUntil(20*time.Second, func() bool {
			for _, i := range w.insts[1:] {
				if i.up && i.IsMaster() {
					return true
				}
			}
			return false
		})
		if said == "" {
			not++
			continue
		}
		ready++
		require.True(t, switched, "seed %d: %s was ready, of %d Sentinels, quorum %d", seed, said, p.Sentinels, p.Quorum)
	}
	require.Greater(t, ready, 50)
	require.Greater(t, not, 50)
}
