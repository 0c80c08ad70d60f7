package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/testkit/tier"
)

// trial is one failover of the model's figures: three Sentinels, r = 1 ms,
// writes of 1 to 4 ms, every phase drawn by the seed.
type trial struct {
	w                       *World
	down                    time.Duration // the quorum-th SDOWN
	elected, writable, know time.Duration // after that
	sdowns                  int
	leader                  *Node
}

func newTrial(seed uint64, masters int) *trial {
	p := &Plan{Seed: seed, Sentinels: 3, Masters: masters, Replicas: 2, Quorum: 2, DownAfter: time.Second, Timeout: 180 * time.Second, Parallel: 1,
		Options: Options{Seed: seed, Latency: 450 * time.Microsecond, Jitter: 100 * time.Microsecond, Fsync: time.Millisecond}}
	tr := &trial{w: p.Make()}
	for _, n := range tr.w.nodes {
		n.Disk.Jitter = 3 * time.Millisecond
	}
	tr.w.Run(20*time.Second + tr.w.rng.Duration(5*time.Second))
	tr.w.OnEvent = tr.hear
	return tr
}

func (tr *trial) hear(r Record) {
	switch {
	case r.Event.Name == "+sdown" && r.Event.Kind == "master":
		if tr.sdowns++; tr.sdowns == 2 {
			tr.down = r.At
		}
	case r.Event.Name == "+elected-leader":
		tr.leader = r.Node
		if tr.elected == 0 {
			tr.elected = r.At - tr.down
		}
	}
}

// agreed reports whether all that run name another master than was.
func (tr *trial) agreed(group string, was Addr) bool {
	for _, n := range tr.w.nodes {
		if at, ok := n.View(group); n.up && !n.host.down && (!ok || at == was) {
			return false
		}
	}
	return true
}

// finish lets the failover of m1 end.
func (tr *trial) finish(t *testing.T) {
	was := memberAddr(0, 0)
	done := tr.w.RunUntil(time.Minute, func() bool {
		if tr.writable == 0 {
			for _, i := range tr.w.insts {
				if i.opt.Group == "m1" && i.addr != was && i.IsMaster() {
					tr.writable = tr.w.now - tr.down
				}
			}
		}
		return tr.writable != 0 && tr.agreed("m1", was)
	})
	require.True(t, done, "no failover")
	require.Empty(t, tr.w.Violations())
	tr.know = tr.w.now - tr.down
}

// spread is the median and the largest of some times.
func spread(ds []time.Duration) (median, most time.Duration) {
	ds = slices.Sorted(slices.Values(ds))
	return ds[len(ds)/2], ds[len(ds)-1]
}

// The figures of election.md sections 9 and 11, on the real core.
//
// Rule: L-1, L-3, L-4, L-5.
func TestModelFigures(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const runs = 60
	ms := time.Millisecond
	var elected, writable, know []time.Duration
	for seed := range uint64(runs) {
		tr := newTrial(seed+1, 1)
		tr.w.Instance(memberAddr(0, 0)).Crash()
		tr.finish(t)
		elected, writable, know = append(elected, tr.elected), append(writable, tr.writable), append(know, tr.know)
	}
	for _, row := range []struct {
		name         string
		took         []time.Duration
		median, most time.Duration
	}{
		{"healthy: elected", elected, 8 * ms, 12 * ms},
		{"healthy: writable", writable, 9 * ms, 14 * ms},
		{"healthy: all know", know, 14 * ms, 22 * ms},
	} {
		checkFigure(t, row.name, row.took, row.median, row.most)
	}
	for _, at := range []string{"+try-failover", "+elected-leader", "+failover-state-wait-promotion", "+promoted-slave"} {
		for _, silent := range []bool{false, true} {
			var took []time.Duration
			for seed := range uint64(runs / 2) {
				took = append(took, leaderDies(t, seed+1, at, silent))
			}
			if silent {
				checkFigure(t, "leader's host silent at "+at+": all know", took, 580*ms, 700*ms)
			} else {
				checkFigure(t, "leader's process dies at "+at+": all know", took, 40*ms, 120*ms)
			}
		}
	}
}

func checkFigure(t *testing.T, name string, took []time.Duration, median, most time.Duration) {
	m, x := spread(took)
	t.Logf("%-75s median %6.1f ms, at most %6.1f ms", name, float64(m)/1e6, float64(x)/1e6)
	require.LessOrEqual(t, m, median, name)
	require.LessOrEqual(t, x, most, name)
}

// leaderDies kills the first leader, or its host, when it tells an event.
func leaderDies(t *testing.T, seed uint64, at string, silent bool) time.Duration {
	tr := newTrial(seed, 1)
	dead := false
	tr.w.OnEvent = func(r Record) {
		tr.hear(r)
		if r.Event.Name == at && !dead {
			dead = true
			tr.w.At(tr.w.now, func() {
				if silent {
					tr.w.HostDown(r.Node.host.ip)
				} else {
					r.Node.Crash()
				}
			})
		}
	}
	tr.w.Instance(memberAddr(0, 0)).Crash()
	tr.finish(t)
	require.True(t, dead)
	return tr.know
}

// Three hundred masters die at once: longer than the model's 26 ms, since they
// are seen down over a ping period, and since what a Sentinel asks behind a vote
// is heard when that vote is written.
//
// Rule: E-21.
func TestMassFigure(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	if invariant.Enabled {
		tier.NotApplicable(t, "invariant checks would change the counts")
	}
	const masters = 300
	tr := newTrial(1, masters)
	for m := range masters {
		tr.w.Instance(memberAddr(m, 0)).Crash()
	}
	start := tr.w.now
	require.True(t, tr.w.RunUntil(time.Minute, func() bool {
		for m := range masters {
			if !tr.agreed(fmt.Sprintf("m%d", m+1), memberAddr(m, 0)) {
				return false
			}
		}
		return true
	}))
	took := tr.w.now - start - time.Second
	t.Logf("300 masters at once: the last one is known to all %v after down-after", took)
	require.Less(t, took, 1500*time.Millisecond)
}
