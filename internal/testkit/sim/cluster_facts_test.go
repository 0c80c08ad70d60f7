package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// shards3 is a cluster of three shards on three hosts, each with a master and the replica
// of another one: m1 s2, m2 s3, m3 s1.
type shards3 struct {
	w    *World
	c    *RedisCluster
	m, s [3]*Instance
	from time.Duration // when it was hurt
}

// newShards3 makes one that is in order; the seed says where in their rounds the nodes are.
func newShards3(t *testing.T, seed uint64, o ClusterOptions) *shards3 {
	return placed(t, seed, o, func(k int) int { return (k + 2) % 3 })
}

// placed is newShards3 with the replica of shard k on the host of number where(k).
func placed(t *testing.T, seed uint64, o ClusterOptions, where func(k int) int) *shards3 {
	w := New(Options{Seed: seed})
	o.Name, o.Shards = "drx", 3
	f := &shards3{w: w, c: w.AddCluster(o)}
	for k := range f.m {
		f.m[k] = w.AddInstance(InstanceOptions{Addr: Addr{fmt.Sprintf("10.0.0.%d", k+1), 6381}, Cluster: "drx"})
	}
	for k := range f.s {
		f.s[k] = w.AddInstance(InstanceOptions{Addr: Addr{fmt.Sprintf("10.0.0.%d", where(k)+1), 6382}, Cluster: "drx", Master: f.m[k].addr})
	}
	w.Run(20*time.Second + w.rng.Duration(10*time.Second))
	require.True(t, f.allOK())
	f.from = w.now
	return f
}

func (f *shards3) allOK() bool {
	return !slices.ContainsFunc(f.c.nodes, func(i *Instance) bool { return i.up && !i.node.ok })
}

// serves reports whether each of the shards has a node that accepts writes.
func (f *shards3) serves(shards ...int) bool {
	for _, k := range shards {
		if !slices.ContainsFunc(f.c.nodes, func(i *Instance) bool { return i.Serves(k) }) {
			return false
		}
	}
	return true
}

// takes lets time pass until done, and says how long that took; negative = not within a minute.
func (f *shards3) takes(done func() bool) time.Duration {
	start := f.w.now
	if !f.w.RunUntil(time.Minute, done) {
		return -1
	}
	return f.w.now - start
}

func (f *shards3) order(t *testing.T, to *Instance, words ...string) {
	v := to.Command(append([]string{"CLUSTER"}, words...)...)
	require.NotEqual(t, resp.Error, v.Kind, v.Str)
}

// measured is a row of the facts: what was seen on redis-server, in ms.
type measured struct {
	name string
	nt   time.Duration
	seen []int // -1 = never
	run  func(t *testing.T, f *shards3) time.Duration
}

// check compares the times of the model with those of the server: each that was measured lies in the
// range of twenty worlds, or a tenth of itself beside.
//
// Rule: CL-90.
func (m measured) check(t *testing.T) {
	var got []time.Duration
	for seed := range uint64(20) {
		got = append(got, m.run(t, newShards3(t, seed+1, ClusterOptions{NodeTimeout: m.nt})))
	}
	slices.Sort(got)
	least, most := got[0], got[len(got)-1]
	t.Logf("%v to %v, median %v; measured %v", least, most, got[len(got)/2], m.seen)
	for _, ms := range m.seen {
		seen := time.Duration(ms) * time.Millisecond
		require.Less(t, least-seen, seen/10+grain, "the model is never so fast")
		require.Less(t, seen-most, seen/10+grain, "the model is never so slow")
	}
}

// grain is by how much times of a few milliseconds may differ: the server shared two cores.
const grain = 50 * time.Millisecond

func killOne(_ *testing.T, f *shards3) time.Duration {
	f.m[0].Crash()
	return f.takes(func() bool { return f.serves(0) })
}

func (f *shards3) killTwo() {
	f.m[0].Crash()
	f.m[1].Crash()
}

// saysFail is when the master that is left says that the cluster is down.
func saysFail(_ *testing.T, f *shards3) time.Duration {
	f.killTwo()
	return f.takes(func() bool { return !f.m[2].node.ok })
}

// rescue gives orders when all say that the cluster is down, and waits till all shards are served.
func rescue(orders func(t *testing.T, f *shards3)) func(t *testing.T, f *shards3) time.Duration {
	return func(t *testing.T, f *shards3) time.Duration {
		f.killTwo()
		f.takes(func() bool { return !f.m[2].node.ok && !f.s[0].node.ok && !f.s[1].node.ok })
		orders(t, f)
		return f.takes(func() bool { return f.serves(0, 1, 2) })
	}
}

func takeOne(t *testing.T, f *shards3)  { f.order(t, f.s[0], "FAILOVER", "TAKEOVER") }
func takeBoth(t *testing.T, f *shards3) { takeOne(t, f); f.order(t, f.s[1], "FAILOVER", "TAKEOVER") }

func takeAndForce(t *testing.T, f *shards3) {
	takeOne(t, f)
	f.w.Run(5 * time.Millisecond)
	f.order(t, f.s[1], "FAILOVER", "FORCE")
}

// early orders a failover before the nodes have noticed that a master is dead.
func early(t *testing.T, f *shards3) time.Duration {
	f.m[0].Crash()
	f.w.Run(time.Second)
	f.order(t, f.s[0], "FAILOVER", "FORCE")
	took := f.takes(func() bool { return f.serves(0) })
	require.True(t, f.allOK(), "the cluster never says fail")
	return took
}

// earlyTwo does so with two of three masters dead: one is taken over, then the other's
// replica can be elected.
func earlyTwo(t *testing.T, f *shards3) time.Duration {
	f.killTwo()
	f.w.Run(time.Second)
	start := f.w.now
	takeAndForce(t, f)
	require.Positive(t, f.takes(func() bool { return f.serves(0, 1, 2) }))
	require.True(t, f.allOK(), "no node was marked as failed, so none waits to rejoin")
	return f.w.now - start
}

// Rule: CL-90. Facts 1 and 2.
func TestClusterTimes(t *testing.T) {
	const s = time.Second
	for _, m := range []measured{
		{"one master killed", 1 * s, []int{2530, 2579}, killOne},
		{"one master killed", 5 * s, []int{8257, 8789}, killOne},
		{"one master killed", 15 * s, []int{21481, 20787, 19025}, killOne},
		{"survivors say fail", 1 * s, []int{1100, 1700}, saysFail},
		{"survivors say fail", 2 * s, []int{2200}, saysFail},
		{"survivors say fail", 5 * s, []int{6700, 7200}, saysFail},
		{"survivors say fail", 15 * s, []int{17000, 19300}, saysFail},
		{"one TAKEOVER", 1 * s, []int{1008, 1013, 1107, 1193}, rescue(takeOne)},
		{"one TAKEOVER", 5 * s, []int{5061, 5045}, rescue(takeOne)},
		{"one TAKEOVER", 15 * s, []int{5014}, rescue(takeOne)},
		{"two TAKEOVERs", 1 * s, []int{972, 1064}, rescue(takeBoth)},
		{"two TAKEOVERs", 15 * s, []int{5041}, rescue(takeBoth)},
		{"TAKEOVER and FORCE", 1 * s, []int{1006, 1016}, rescue(takeAndForce)},
		{"FORCE before it is noticed", 15 * s, []int{93, 68}, early},
		{"FORCE before it is noticed", 5 * s, []int{59}, early},
		{"TAKEOVER and FORCE before it is noticed", 15 * s, []int{114, 50}, earlyTwo},
		{"TAKEOVER and FORCE before it is noticed", 5 * s, []int{47}, earlyTwo},
	} {
		t.Run(fmt.Sprintf("%s, node timeout %v", m.name, m.nt), m.check)
	}
}
