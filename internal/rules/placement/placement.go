package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gosentinel/internal/rules/cluster"
)

const (
	// MinShards is the smallest number of masters that keeps a majority without one of them.
	MinShards = 3
	// MaxShards keeps the nodes of three hosts, each with its supervisor, at 43 per host.
	MaxShards = 64
	// Copies is the number of nodes of each shard.
	Copies = 2
)

// Shards has the hosts of each shard. The first one is the master when the cluster is formed.
type Shards [][]string

// Name returns the label of a shard, given its index.
func Name(shard int) string { return "s" + strconv.Itoa(shard+1) }

// Slots returns a shard's share of the slots.
func Slots(shard, count int) cluster.Range {
	return cluster.Range{First: shard * cluster.Slots / count, Last: (shard+1)*cluster.Slots/count - 1}
}

// New places shards on at least two hosts.
//
// Rule: M-100.
func New(count int, hosts []string) Shards {
	s := make(Shards, count)
	for k := range s {
		s[k] = []string{hosts[k%len(hosts)], hosts[(k+1)%len(hosts)]}
	}
	return s.Rebalance(hosts)
}

// On returns the indexes of the shards that have a node on a host.
func (s Shards) On(host string) (shards []int) {
	for k, hosts := range s {
		if slices.Contains(hosts, host) {
			shards = append(shards, k)
		}
	}
	return shards
}

// Rebalance returns a placement on these hosts in which their numbers of nodes differ by at most one.
// Each move costs a full sync, so a node moves only if its host has left or has too many.
//
// Rule: M-100.
func (s Shards) Rebalance(hosts []string) Shards {
	next := make(Shards, len(s))
	for k := range s {
		next[k] = slices.Clone(s[k])
	}
	byLoad := func(a, b string) int { return len(next.On(a)) - len(next.On(b)) }
	for _, own := range next {
		for k, host := range own {
			if !slices.Contains(hosts, host) {
				others := slices.DeleteFunc(slices.Clone(hosts), func(other string) bool { return slices.Contains(own, other) })
				// Among equals, a new host comes first, because it is meant to replace this one.
				own[k] = slices.MinFunc(others, func(a, b string) int { return cmp.Or(byLoad(a, b), len(s.On(a))-len(s.On(b))) })
			}
		}
	}
	for {
		fullest, emptiest := slices.MaxFunc(hosts, byLoad), slices.MinFunc(hosts, byLoad)
		if byLoad(fullest, emptiest) <= 1 {
			return next
		}
		next.moveOne(fullest, emptiest)
	}
}

// moveOne prefers a second copy, so that the first masters stay evenly spread. The fuller host always has
// a shard that the other lacks.
func (s Shards) moveOne(from, to string) {
	for k := Copies - 1; k >= 0; k-- {
		for _, own := range s {
			if own[k] == from && !slices.Contains(own, to) {
				own[k] = to
				return
			}
		}
	}
}

// CheckSize returns why a cluster cannot have these numbers of shards and hosts.
func CheckSize(shards, hosts int) error {
	switch {
	case shards < MinShards || shards > MaxShards:
		return fmt.Errorf("a cluster has %d to %d shards, not %d", MinShards, MaxShards, shards)
	case hosts < MinShards:
		return errors.New("a cluster needs at least three hosts, so that most Sentinels survive the loss of one")
	case hosts > Copies*shards:
		return fmt.Errorf("%d shards have only %d nodes, so they cannot use %d hosts", shards, Copies*shards, hosts)
	}
	return nil
}

// Check validates a placement that an operator may have edited.
func (s Shards) Check(hosts []string) error {
	for k, own := range s {
		if len(own) != Copies || own[0] == own[1] || !slices.Contains(hosts, own[0]) || !slices.Contains(hosts, own[1]) {
			return fmt.Errorf("shard %s must list two different hosts of the group", Name(k))
		}
	}
	for _, host := range hosts {
		if s.On(host) == nil {
			return fmt.Errorf("no shard lists the host %s", host)
		}
	}
	return CheckSize(len(s), len(hosts))
}
