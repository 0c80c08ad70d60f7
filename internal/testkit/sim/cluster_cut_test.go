package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// becomesReplica is how long an instance takes for it.
func (f *shards3) becomesReplica(i *Instance) time.Duration {
	return f.takes(func() bool { return i.up && !i.IsMaster() })
}

// Rule: CL-90. Facts 4.
func TestWhoComesBack(t *testing.T) {
	for seed := range uint64(10) {
		f := newShards3(t, seed, ClusterOptions{NodeTimeout: time.Second})
		f.killTwo()
		f.w.Run(3 * time.Second)
		f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
		f.w.Run(5 * time.Second)
		f.m[0].Start(true)
		require.Less(t, f.becomesReplica(f.m[0]), 200*time.Millisecond, "measured: 16 to 195 ms")
		f.m[1].Start(true)
		require.Less(t, f.becomesReplica(f.m[1]), 200*time.Millisecond)
	}
}

// Rule: CL-90. Facts 4.
func TestHungMastersComeBack(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: time.Second})
	clients := f.clients("10.0.9.1", "10.0.9.2")
	f.m[0].Pause()
	f.w.Run(5 * time.Second)
	require.True(t, f.s[0].IsMaster())
	back := f.w.now
	f.m[0].Resume()
	require.Less(t, f.becomesReplica(f.m[0]), 20*time.Millisecond, "measured: 11 to 16 ms")
	f.w.Run(5 * time.Second)
	for _, l := range clients {
		_, lost := l.Acked(0, back)
		require.Equal(t, 1, lost, "the write that it had in its socket")
	}
}

// A master that raised its epoch unnoticed before it died wins its slots back, with its old data,
// unless another node has raised the epoch before the takeover.
//
// Rule: CL-90, CL-37. Facts 4.
func TestUnheardEpoch(t *testing.T) {
	for _, heard := range []bool{false, true} {
		f := newShards3(t, 1, ClusterOptions{NodeTimeout: time.Second})
		l := f.clients("10.0.9.1")[0]
		f.order(t, f.s[0], "BUMPEPOCH")
		f.w.Run(5 * time.Second)
		f.order(t, f.m[0], "BUMPEPOCH")
		f.killTwo()
		f.w.Run(3 * time.Second)
		if heard {
			f.order(t, f.m[2], "BUMPEPOCH")
			f.w.Run(time.Second)
		}
		f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
		f.w.Run(10 * time.Second)
		taken := f.w.now
		f.w.Run(time.Second)
		f.m[0].Start(false)
		f.w.Run(10 * time.Second)
		acked, lost := l.Acked(0, taken)
		require.Positive(t, acked)
		require.Equal(t, !heard, f.m[0].IsMaster())
		require.Equal(t, !heard, lost > 50, "%d lost of %d", lost, acked)
	}
}

// Rule: CL-90. Facts 4.
func TestEpochSpreads(t *testing.T) {
	for _, m := range []struct{ nt, least, most time.Duration }{{time.Second, 200 * time.Millisecond, 500 * time.Millisecond}, {15 * time.Second, time.Second, 2700 * time.Millisecond}} {
		var took []time.Duration
		for seed := range uint64(20) {
			f := newShards3(t, seed, ClusterOptions{NodeTimeout: m.nt})
			f.order(t, f.m[0], "BUMPEPOCH")
			took = append(took, f.takes(func() bool { return f.s[0].node.current == f.m[0].node.current }))
		}
		t.Log(slices.Min(took), slices.Max(took))
		require.Greater(t, slices.Max(took), m.least)
		require.Less(t, slices.Min(took), m.most)
	}
}

// redis3 holds two of three masters and is cut off, alive.
//
// Rule: CL-90, CL-33. Facts 5.
func TestMajorityCutOff(t *testing.T) {
	for seed, partial := range []bool{false, true} {
		f := newShards3(t, uint64(seed), ClusterOptions{NodeTimeout: 2 * time.Second, Partial: partial})
		f.order(t, f.s[0], "FAILOVER")
		f.w.Run(20 * time.Second)
		inside, outside := f.clients("10.0.9.3", "10.0.9.1")[0], f.w.writers[1]
		f.cut([]string{"10.0.0.3", "10.0.9.3"}, []string{"10.0.0.1", "10.0.0.2", "10.0.9.1"})
		cut := f.w.now
		if partial {
			f.w.Run(60 * time.Second)
			require.True(t, f.s[0].Serves(0) && f.m[2].Serves(2), "a takeover would make two masters")
			continue
		}
		stops := f.takes(func() bool { return !f.s[0].Serves(0) && !f.m[2].Serves(2) })
		require.True(t, stops > 2*time.Second && stops < 4*time.Second, "%v; measured: 2.46 s", stops)
		f.w.RunUntil(6*time.Second-(f.w.now-cut), nil)
		f.order(t, f.m[0], "FAILOVER", "TAKEOVER")
		took := f.takes(func() bool { return f.serves(0, 1, 2) })
		require.InDelta(t, 2.0, took.Seconds(), 0.3)
		f.w.Run(5 * time.Second)
		f.w.HealAll()
		require.Less(t, f.becomesReplica(f.s[0]), 300*time.Millisecond, "measured: 256 ms")
		f.w.Run(10 * time.Second)
		for k := range f.m {
			_, lost := outside.Acked(k, cut+6*time.Second)
			require.Zero(t, lost)
			for _, a := range inside.acked {
				require.False(t, a.at > cut+stops && a.at < cut+11*time.Second, "no two masters serve at any time")
			}
		}
	}
}

// raise sends BUMPEPOCH to one node after the other, each when it knows the epoch of the last.
func (f *shards3) raise(t *testing.T, nodes ...*Instance) {
	for _, i := range nodes {
		f.order(t, i, "BUMPEPOCH")
		f.w.Run(time.Second)
	}
}

// Two sites, A with m1 m2 s3 and B with m3 s1 s2, are cut from each other for ten seconds, and a
// takeover in B makes two masters of each shard.
//
// Rule: CL-90, CL-37. Facts 5.
func TestTwoSites(t *testing.T) {
	for _, tc := range []struct {
		name     string
		run      func(t *testing.T, f *shards3) // after the rescue
		survives [3]string                      // the side whose writes are kept, by shard
	}{
		{"the highest epoch wins, shard by shard", func(*testing.T, *shards3) {}, [3]string{"B", "B", "A"}},
		{"A raises its epochs", func(t *testing.T, f *shards3) { f.raise(t, f.m[0], f.m[1], f.s[2], f.m[0], f.m[1], f.s[2]) }, [3]string{"A", "A", "A"}},
		{"B raises its epochs", func(t *testing.T, f *shards3) { f.raise(t, f.m[2], f.s[0], f.s[1]) }, [3]string{"B", "B", "B"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f, clients := twoSites(t, 4)
			tc.run(t, f)
			both := f.w.now
			f.w.Run(2 * time.Second)
			f.w.HealAll()
			healed := f.w.now
			require.Less(t, f.takes(func() bool {
				return f.m[0].IsMaster() != f.s[0].IsMaster() && f.m[1].IsMaster() != f.s[1].IsMaster() && f.m[2].IsMaster() != f.s[2].IsMaster()
			}), 200*time.Millisecond, "measured: 91 to 146 ms")
			f.w.Run(5 * time.Second)
			for k, side := range tc.survives {
				for s, l := range clients {
					lost := 0
					for _, a := range l.acked {
						if f.c.shardOf(a.id) == k && a.at > both && a.at < healed && !holds(f.c.Owner(k), a.id) {
							lost++
						}
					}
					require.Equal(t, side != "AB"[s:s+1], lost > 50, "shard %d: %d of %s lost", k, lost, "AB"[s:s+1])
				}
			}
		})
	}
}

// twoSites cuts A from B, and takes the first shard over in B.
func twoSites(t *testing.T, seed uint64) (*shards3, []*ClusterClient) {
	f := placed(t, seed, ClusterOptions{NodeTimeout: time.Second}, func(k int) int { return []int{3, 4, 1}[k] })
	clients := f.clients("10.0.9.1", "10.0.9.2")
	f.cut([]string{"10.0.0.1", "10.0.0.2", "10.0.9.1"}, []string{"10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.9.2"})
	f.w.Run(1700 * time.Millisecond)
	f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
	took := f.takes(func() bool { return f.s[0].Serves(0) && f.s[1].Serves(1) && f.m[2].Serves(2) })
	require.InDelta(t, 1.0, took.Seconds(), 0.25)
	f.w.Run(3 * time.Second)
	require.True(t, f.m[0].Serves(0) && f.m[1].Serves(1) && f.s[2].Serves(2), "each shard has two masters")
	return f, clients
}

// One raised epoch is not enough where the sides have reached the same one apart: of two masters with
// equal epochs, whichever shards they have, that with the smaller id then rises above all,
// unless it hears first that its own slots are another's.
//
// Rule: CL-37, CL-90.
func TestEqualEpochsOfTwoSites(t *testing.T) {
	won := 0
	for seed := range uint64(20) {
		f, _ := twoSites(t, seed)
		require.Equal(t, f.s[0].node.me.epoch, f.s[2].node.me.epoch)
		f.raise(t, f.m[2])
		f.w.HealAll()
		f.w.Run(5 * time.Second)
		if f.s[2].IsMaster() {
			require.Less(t, f.s[2].node.me.id, f.s[0].node.me.id)
			won++
		}
	}
	require.NotZero(t, won)
	t.Log(won)
}

func holds(i *Instance, id uint64) bool {
	for _, w := range i.writes {
		if w == id {
			return true
		}
	}
	return false
}

// redis1 with one master of three is cut off, alive.
//
// Rule: CL-90. Facts 5.
func TestMinorityCutOff(t *testing.T) {
	for _, forced := range []bool{true, false} {
		f := newShards3(t, 1, ClusterOptions{NodeTimeout: 5 * time.Second})
		f.cut([]string{"10.0.0.1"}, []string{"10.0.0.2", "10.0.0.3"})
		stops := time.Duration(0)
		f.w.Run(time.Second)
		if forced {
			f.order(t, f.s[0], "FAILOVER", "FORCE")
		}
		served := f.takes(func() bool { return f.s[0].Serves(0) }) + time.Second
		f.takes(func() bool { return !f.m[0].Serves(0) })
		stops = f.w.now - f.from
		if forced {
			require.InDelta(t, 1.11, served.Seconds(), 0.1)
			require.InDelta(t, 6.34, stops.Seconds(), 1.3)
			continue
		}
		require.True(t, served > 6*time.Second && served < 10*time.Second, "%v; measured: 9.3 s", served)
	}
}
