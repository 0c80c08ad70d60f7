package cluster

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// The layout that the page begins with: one move brings the master back that redis3 has
// taken over.
//
// Rule: CL-51.
func TestSpread(t *testing.T) {
	seat := func(host string, master bool) Seat { return Seat{Node: host, Host: host, Master: master} }
	shards := [][]Seat{
		{seat("redis1", false), seat("redis3", true)},
		{seat("redis2", true), seat("redis1", false)},
		{seat("redis3", true), seat("redis2", false)},
	}
	require.Equal(t, []Move{{0, "redis3", "redis1"}}, Spread(shards))
	shards[0] = []Seat{seat("redis1", true), seat("redis3", false)}
	require.Empty(t, Spread(shards))
	shards[0][1].Wanted = true
	require.Equal(t, Move{0, "redis1", "redis3"}, Spread(shards)[0])
}

// No other choice of masters is more even, and where it is as even already nothing moves.
//
// Rule: CL-51.
func TestSpreadAgreesWithAllChoices(t *testing.T) {
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		hosts := 2 + rng.IntN(3)
		shards := make([][]Seat, 1+rng.IntN(6))
		for k := range shards {
			for h, host := range rng.Perm(hosts)[:1+rng.IntN(min(3, hosts))] {
				name := string(rune('a' + host))
				shards[k] = append(shards[k], Seat{Node: name, Host: name, Master: h == 0})
			}
		}
		squares := func(at []int) (sum int) {
			load := map[string]int{}
			for k, seat := range at {
				load[shards[k][seat].Host]++
			}
			for _, n := range load {
				sum += n * n
			}
			return sum
		}
		best, at := 1000, make([]int, len(shards))
		var try func(k int)
		try = func(k int) {
			if k == len(shards) {
				best = min(best, squares(at))
				return
			}
			for seat := range shards[k] {
				at[k] = seat
				try(k + 1)
			}
			at[k] = 0
		}
		try(0)
		now := squares(make([]int, len(shards)))
		moves := Spread(shards)
		after := make([]int, len(shards))
		for _, m := range moves {
			for seat, s := range shards[m.Shard] {
				if s.Node == m.To {
					after[m.Shard] = seat
				}
			}
		}
		require.Equal(t, best, squares(after), "seed %d: %v", seed, shards)
		require.Equal(t, now == best, len(moves) == 0, "seed %d", seed)
	}
}
