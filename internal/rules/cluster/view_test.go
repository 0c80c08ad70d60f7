package cluster

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func node(name string, epoch uint64, slots ...Range) Node {
	return Node{ID: id(name), Addr: replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1", Port: int(name[0])}, Master: true, Epoch: epoch, Slots: slots}
}

func (n Node) myself() Node { n.Myself = true; return n }

func (n Node) follows(name string, epoch uint64) Node {
	n.Master, n.Of, n.Epoch, n.Slots = false, id(name), epoch, nil
	return n
}

// The highest config epoch owns a slot, whichever node reports it. Within one epoch a node's own claim
// takes precedence, and among equal claims the smaller ID wins.
//
// Rule: CL-12.
func TestView(t *testing.T) {
	all := Range{0, Slots - 1}
	t.Run("a shard has switched, and its old master is not asked", func(t *testing.T) {
		var m Map
		require.True(t, m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, 0))
		require.False(t, m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, time.Second))
		require.True(t, m.Hear([]Node{node("a", 1, all), node("b", 2, all).myself()}, 2*time.Second))
		v := m.View()
		require.Len(t, v.Shards, 1)
		require.Equal(t, id("b"), v.Shards[0].Owner)
		require.Equal(t, Slots, v.Covered)
		require.Nil(t, v.ShardOf(id("a")), "it claims slots that it does not own, and follows no master yet")
		require.True(t, m.Hear([]Node{node("a", 0).follows("b", 2), node("b", 2, all).myself()}, 3*time.Second))
		require.Equal(t, []string{id("a")}, m.View().Shards[0].Replicas)
	})
	t.Run("others are behind", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, Range{0, 9}).myself(), node("b", 2, Range{10, 19})}, 0)
		m.Hear([]Node{node("a", 1, Range{0, 19}), node("c", 0).myself()}, time.Second)
		require.Equal(t, []Range{{0, 9}}, m.View().Shards[0].Slots)
		m.Hear([]Node{node("a", 1, Range{0, 4}), node("c", 0).myself()}, time.Minute/2)
		require.Equal(t, []Range{{0, 4}}, m.View().Shards[0].Slots, "what it has said of itself is old")
	})
	t.Run("it is silent", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, Range{0, 9}).myself()}, 0)
		m.Silent(id("a"))
		m.Silent(id("b"))
		m.Hear([]Node{node("a", 1, Range{0, 4}), node("c", 0).myself()}, time.Second)
		require.Equal(t, []Range{{0, 4}}, m.View().Shards[0].Slots)
	})
	t.Run("it was reset", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 4, all), node("b", 2).myself()}, 0)
		behind := []Node{node("a", 4, all), node("b", 6, all), node("c", 0).myself()}
		require.True(t, m.Left([]Node{node("b", 6).myself()}, time.Second))
		m.Hear(behind, 2*time.Second)
		require.Equal(t, id("a"), m.View().Shards[0].Owner, "others are not told that it has no slots any more")
		require.False(t, m.Left([]Node{node("x", 9, all).myself(), node("y", 3)}, 3*time.Second), "no known node lists it")
		m.Left([]Node{node("b", 90, all).myself(), node("y", 3)}, 4*time.Second)
		require.EqualValues(t, 6, m.View().Node(id("b")).Epoch, "epochs of another cluster mean nothing here")
		require.Len(t, m.View().Shards, 1)
	})
	t.Run("one epoch", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("b", 2, all).myself(), node("a", 2, Range{5, 6})}, 0)
		v := m.View()
		require.Equal(t, []int{5, 6}, v.Disputed)
		require.Equal(t, []Range{{5, 6}}, v.Shards[1].Slots)
		require.Equal(t, id("a"), v.Shards[1].Owner)
	})
	t.Run("forgotten", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, 0)
		require.True(t, m.Hear([]Node{node("a", 1, all).myself()}, 2*time.Minute))
		require.Len(t, m.View().Nodes, 1)
	})
	t.Run("a ring of replicas", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 0).follows("b", 1).myself(), node("b", 0).follows("a", 1)}, 0)
		require.Nil(t, m.View().ShardOf(id("a")))
	})
}

// Nodes join, vanish, are replaced and forgotten.
//
// Rule: CL-3, CL-12.
func TestMembers(t *testing.T) {
	all := Range{0, Slots - 1}
	t.Run("it has just joined", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, all).myself(), node("b", 6)}, 0)
		m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, time.Second)
		require.Equal(t, []string{id("b")}, m.View().Shards[0].Replicas)
	})
	t.Run("who answers where it was is another", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, 0)
		lost := Node{ID: id("b"), Of: id("a"), Epoch: 1, Lost: true}
		require.True(t, m.Hear([]Node{node("a", 1, all).myself(), lost}, time.Second))
		b := m.View().Node(id("b"))
		require.Equal(t, node("b", 0).Addr, b.Addr, "where it was last")
		require.False(t, b.IsUp())
	})
	t.Run("no other node knows it", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1)}, 0)
		for at := time.Second; at < 20*time.Second; at += time.Second {
			require.Equal(t, at > unlisted+time.Second, m.View().Node(id("b")).Missing, "at %v", at)
			m.Hear([]Node{node("a", 1, all).myself()}, at)
			m.Hear([]Node{node("a", 1, all), node("b", 0).follows("a", 1).myself()}, at)
		}
		require.False(t, m.View().Node(id("a")).Missing)
	})
	t.Run("a dispute is over", func(t *testing.T) {
		var m Map
		m.Hear([]Node{node("b", 2, all, all).myself(), node("a", 2, Range{5, 6})}, 0)
		require.Equal(t, []int{5, 6}, m.View().Disputed, "each slot once, however often it is claimed")
		m.Hear([]Node{node("c", 3, Range{5, 9}).myself(), node("b", 2, all), node("a", 2, Range{5, 6})}, time.Second)
		require.Empty(t, m.View().Disputed)
	})
	t.Run("who was in it before", func(t *testing.T) {
		var m Map
		require.False(t, m.Belongs([]Node{node("a", 0).myself()}), "a cluster has a node with slots")
		require.True(t, m.Belongs([]Node{node("a", 1, all).myself()}))
		m.Remember([]string{id("a"), id("b")})
		require.False(t, m.Belongs([]Node{node("a", 9, all).myself()}), "it was reset, and made a cluster of its own")
		require.False(t, m.Belongs([]Node{node("x", 1, all).myself(), node("y", 0)}))
		require.True(t, m.Belongs([]Node{node("x", 1, all).myself(), node("b", 0)}))
	})
}

// What a replica says of whom it follows goes before what others say, in whatever epoch that is.
//
// Rule: CL-12.
func TestReplicaKnowsBest(t *testing.T) {
	all := Range{0, Slots - 1}
	var m Map
	m.Hear([]Node{node("a", 1, all).myself(), node("b", 0).follows("a", 1), node("c", 0).follows("a", 1)}, 0)
	m.Hear([]Node{node("a", 1, all), node("b", 0).follows("a", 1).myself(), node("c", 0).follows("a", 1)}, 0)
	behind := []Node{node("a", 1, all), node("b", 0).follows("c", 9), node("c", 0).follows("a", 1).myself()}
	m.Hear(behind, time.Second) // c's epoch was raised, and it takes b for a replica of its own
	require.Equal(t, id("a"), m.View().Node(id("b")).Of)
	m.Hear(behind, time.Minute/2)
	require.Equal(t, id("c"), m.View().Node(id("b")).Of, "what it has said of itself is old")
}

// View agrees with asking, for each slot, who has the best claim to it.
func TestViewAgreesWithEachSlot(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var m Map
		for range 6 {
			name := string(rune('a' + rng.IntN(6)))
			first := rng.IntN(200)
			n := node(name, uint64(rng.IntN(4)), Range{first, first + rng.IntN(50)})
			if rng.IntN(2) == 0 {
				n = n.myself()
			}
			m.Hear([]Node{n}, time.Duration(seed))
		}
		v := m.View()
		for slot := range 260 {
			best := ""
			for k := range v.Nodes {
				n := &v.Nodes[k]
				if r := n.Slots[0]; r.First <= slot && slot <= r.Last && (best == "" || n.Epoch > v.Node(best).Epoch) {
					best = n.ID
				}
			}
			is := ""
			for _, s := range v.Shards {
				for _, r := range s.Slots {
					if r.First <= slot && slot <= r.Last {
						is = s.Owner
					}
				}
			}
			require.Equal(t, best, is, "seed %d, slot %d", seed, slot)
		}
	}
}

// Rule: CL-12.
func TestForgottenNodesDoNotVouchForEachOther(t *testing.T) {
	master, first, second := Node{ID: "m", Master: true, Slots: []Range{{0, 5}}}, Node{ID: "a", Of: "m"}, Node{ID: "b", Of: "m"}
	reply := func(self Node, others ...Node) []Node {
		self.Myself = true
		return append(others, self)
	}
	var m Map
	for at := time.Duration(0); at <= 2*unlisted; at += unlisted / 3 {
		m.Hear(reply(master), at)
		m.Hear(reply(first, master, second), at)
		m.Hear(reply(second, master, first), at)
	}
	view := m.View()
	require.True(t, view.Node("a").Missing && view.Node("b").Missing)
	require.False(t, view.Node("m").Missing)
}
