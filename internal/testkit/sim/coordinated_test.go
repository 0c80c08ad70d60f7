package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
)

// A coordinated failover loses no write that was acknowledged before the new master is announced, and
// delays no writer for long, whichever process other than the master dies or hangs meanwhile.
//
// Rule: I-20, I-21, I-23, G-17, G-20, G-23, G-35, G-36.
func TestCoordinatedLosesNothing(t *testing.T) {
	tier.Slow(t)
	t.Run("with FAILOVER", func(t *testing.T) { interruptCoordinated(t, false) })
	t.Run("Redis 6.2", func(t *testing.T) { interruptCoordinated(t, true) })
}

func interruptCoordinated(t *testing.T, redis6 bool) {
	promoted, longest := 0, time.Duration(0)
	for seed := range uint64(60) {
		r := rng.New(seed)
		p := &Plan{
			Seed: seed, Sentinels: 3, Masters: 1, Replicas: 2, Quorum: 2, DownAfter: 5 * time.Second, Timeout: 20 * time.Second, Parallel: 1,
			Options: Options{Seed: seed, Latency: 250 * time.Microsecond, Fsync: time.Millisecond},
		}
		w := p.Make()
		w.check.handover = true
		for _, i := range w.insts {
			i.opt.Redis6 = redis6
		}
		for k := range 4 {
			w.AddClient("m1", "10.0.8.1", 10*time.Millisecond, seed<<8+uint64(k))
		}
		w.Run(discovery)
		target, leader := w.Instance(memberAddr(0, 1)), w.nodes[r.IntN(3)]
		announced := false
		w.OnEvent = func(e Record) { announced = announced || e.Event.Name == "+promoted-slave" }
		leader.Command(nil, "SENTINEL", "FAILOVER", "m1", "COORDINATED", "TO", target.addr.IP, "6379")
		if seed%4 != 0 { // the roles change after the writers have been paused for 30 ms, and the clients listed
			w.Run(30*time.Millisecond + 2*p.Options.Latency)
		}
		w.Run(r.Duration(10 * time.Millisecond))
		before := !announced
		hurt := r.IntN(5)
		if hurt == 1 || hurt == 2 {
			leader.Crash()
		}
		if hurt == 2 || hurt == 3 {
			target.Pause()
		}
		if hurt == 4 && before {
			target.Crash()
		}
		w.Run(20 * time.Second)
		_, why := w.Settle(time.Minute)
		require.Empty(t, why, "seed %d, hurt %d", seed, hurt)
		require.Empty(t, w.Violations(), "seed %d, hurt %d", seed, hurt)
		if _, _, lost := w.ClientWrites(w.nodes[0]); before || hurt < 2 {
			require.Zero(t, lost, "seed %d, hurt %d: writes lost", seed, hurt)
		}
		longest = max(longest, w.LongestWrite())
		require.LessOrEqual(t, w.LongestWrite(), 8*time.Second, "seed %d, hurt %d", seed, hurt)
		if w.Instance(memberAddr(0, 0)).IsMaster() {
			continue
		}
		promoted++
	}
	t.Logf("%d of 60 switched, a writer waited for at most %v", promoted, longest)
	require.Greater(t, promoted, 20)
}
