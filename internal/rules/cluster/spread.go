package cluster

import (
	"cmp"
	"slices"
)

// Seat is a node that could be the master of its shard.
type Seat struct {
	Node   string // how it is named in a Move
	Host   string
	Master bool // it is
	Wanted bool // an operator has named it first
}

// Move is a master that should be another.
type Move struct {
	Shard    int
	From, To string // as Seat.Node has them
}

// Spread says which masters to move so that they are where operators want them, and else
// as evenly spread over the hosts as their nodes allow. Shards have one seat at least. No
// two moves are of one shard.
//
// Rule: CL-51.
func Spread(shards [][]Seat) []Move {
	p := newPlan(shards)
	for p.improve() {
	}
	var moves []Move
	for k, seats := range shards {
		if from, to := p.first[k], p.at[k]; from != to {
			moves = append(moves, Move{k, seats[from].Node, seats[to].Node})
		}
	}
	return moves
}

// plan is a master for each shard.
type plan struct {
	shards [][]Seat
	first  []int // the seats of today's masters, or of those that are wanted
	at     []int // … and as planned
	load   map[string]int
}

func newPlan(shards [][]Seat) *plan {
	p := &plan{shards: shards, load: map[string]int{}}
	for _, seats := range shards {
		master := max(0, slices.IndexFunc(seats, func(s Seat) bool { return s.Master }))
		p.first = append(p.first, master)
		if wanted := slices.IndexFunc(seats, func(s Seat) bool { return s.Wanted }); wanted >= 0 {
			master = wanted
		}
		p.at = append(p.at, master)
		p.load[seats[master].Host]++
	}
	return p
}

// improve moves a master off the fullest host that can give one to a host with at least
// two fewer, by the shortest way: others may have to make room. It reports whether it has.
func (p *plan) improve() bool {
	hosts := make([]string, 0, len(p.load))
	for h := range p.load { // order does not matter
		hosts = append(hosts, h)
	}
	slices.SortFunc(hosts, func(a, b string) int { return cmp.Or(cmp.Compare(p.load[b], p.load[a]), cmp.Compare(a, b)) })
	return slices.ContainsFunc(hosts, p.relieve)
}

// step is how a search has come to a host: the master of a shard would go there.
type step struct {
	host  string
	shard int
	seat  int
	from  int // the step before; -1 = the first
}

// relieve takes one master off a host, if that makes the spread more even.
func (p *plan) relieve(host string) bool {
	steps, seen := []step{{host: host, from: -1}}, map[string]bool{host: true}
	for k := 0; k < len(steps); k++ {
		here := steps[k].host
		if p.load[host]-p.load[here] >= 2 {
			p.walk(steps, k)
			return true
		}
		for shard, seats := range p.shards {
			if seats[p.at[shard]].Host != here || seats[p.at[shard]].Wanted {
				continue
			}
			for seat, s := range seats {
				if !seen[s.Host] {
					seen[s.Host] = true
					steps = append(steps, step{s.Host, shard, seat, k})
				}
			}
		}
	}
	return false
}

// walk carries out the moves that lead to a step.
func (p *plan) walk(steps []step, k int) {
	for ; steps[k].from >= 0; k = steps[k].from {
		s := steps[k]
		p.load[p.shards[s.shard][p.at[s.shard]].Host]--
		p.load[s.host]++
		p.at[s.shard] = s.seat
	}
}
