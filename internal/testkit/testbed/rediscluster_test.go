package testbed

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// What a load tells of a shard whose master dies after 100 ms, and whose replica takes writes
// from 450 ms on; or whose old master goes on for a while.
func TestLoad(t *testing.T) {
	begin := time.Now()
	at := func(ms int) time.Time { return begin.Add(time.Duration(ms) * time.Millisecond) }
	acks := func(from, to int) (all []Attempt) {
		for ms := from; ms <= to; ms += 10 {
			all = append(all, Attempt{Number: ms, End: at(ms)})
		}
		return all
	}
	m, s := &Node{Redis: &Redis{Process: &Process{Name: "m1"}}}, &Node{Redis: &Redis{Process: &Process{Name: "s1"}}}
	c := &RedisCluster{Nodes: []*Node{m, s}}
	l := &Load{cluster: c, writers: map[*Node]*Writer{m: {acknowledged: acks(-50, 100)}, s: {acknowledged: acks(450, 900)}}}

	got := l.Served(0, begin)
	require.Equal(t, 11+46, got.Writes)
	require.Equal(t, 350*time.Millisecond, got.Gap)
	require.Equal(t, 450*time.Millisecond, got.Writable)
	require.Equal(t, 100*time.Millisecond, l.Last(m, begin, at(900)))
	require.Equal(t, 50*time.Millisecond, l.Last(m, begin, at(55)))
	require.Zero(t, l.Last(m, at(101), at(900)))
	require.Zero(t, l.Twice([]*Node{m}, []*Node{s}, begin, at(900)))
	require.Zero(t, l.Served(0, at(460)).Writable, "there was no gap since")

	l.writers[m].acknowledged = acks(0, 700)
	require.Equal(t, 250*time.Millisecond, l.Twice([]*Node{m}, []*Node{s}, begin, at(900)))
	require.Equal(t, 150*time.Millisecond, l.Twice([]*Node{s}, []*Node{m}, begin, at(601)))
}

// The file of a node has what CLUSTER NODES would say there, and the epochs.
func TestTableOfNodes(t *testing.T) {
	node := func(shard int, id string) *Node {
		return &Node{Redis: &Redis{Host: "127.1.1.1", Port: 7000 + shard}, Shard: shard, ID: id, bus: 8000 + shard}
	}
	c := &RedisCluster{Nodes: []*Node{node(0, "aa"), node(0, "bb"), node(1, "cc")}}
	require.Equal(t, `aa 127.1.1.1:7000@8000 master - 0 0 1 connected 0-8191
bb 127.1.1.1:7000@8000 myself,slave aa 0 0 1 connected
cc 127.1.1.1:7001@8001 master - 0 0 2 connected 8192-16383
vars currentEpoch 2 lastVoteEpoch 0
`, c.table(c.Nodes[1], 2, Release{Product: ProductRedis, Major: 7}))
}
