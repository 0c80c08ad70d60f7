package cluster

import (
	"slices"

	"gosentinel/replication"
)

// Monitored is a shard as a Sentinel last recorded it.
type Monitored struct {
	Name     string
	Addr     replication.Addr // its master's
	Replicas []replication.Addr
	// HasOwnerAtAddr means that the node which now has Addr owns slots in the view.
	HasOwnerAtAddr bool
	// Owner is the ID of the node that owned its slots, or "" if no view has shown it since the Sentinel started.
	Owner string
	Nodes []string // the IDs of all its nodes
	Slots []Range  // nil until a view has shown the shard
}

// NoMatch is the result of Match for a shard that is not monitored yet.
const NoMatch = -1

// Match returns, for each shard of the view, the index of the monitored shard that it continues, or NoMatch. Stronger
// evidence is applied to all shards first, because a replica that was moved can make one monitored shard look like two.
//
// Rule: CL-4.
func (v *View) Match(monitored []Monitored, naming Naming) []int {
	byOwner := make(map[string]int, len(monitored))
	for index := range slices.Backward(monitored) {
		byOwner[monitored[index].Owner] = index
	}
	matched, taken := make([]int, len(v.Shards)), make([]bool, len(monitored))
	var open []int                      // the shards whose owner no monitored shard has
	var rules [][]func(*Monitored) bool // for each of those
	for k := range v.Shards {
		s := &v.Shards[k]
		if index, found := byOwner[s.Owner]; found {
			matched[k], taken[index] = index, true
			continue
		}
		matched[k] = NoMatch
		open, rules = append(open, k), append(rules, v.matchRules(s, naming.Name(v, s)))
	}
	for rank := 0; len(open) > 0 && rank < len(rules[0]); rank++ {
		for n, k := range open {
			s := &v.Shards[k]
			for index := range monitored {
				m := &monitored[index]
				if matched[k] != NoMatch || taken[index] || !rules[n][rank](m) {
					continue
				}
				// A replica that was moved to another shard and promoted there does not take its former shard along.
				if m.Slots == nil || s.Overlaps(m.Slots) {
					matched[k], taken[index] = index, true
				}
			}
		}
	}
	return matched
}

// matchRules returns the tests that recognize a shard whose owner has changed, the strongest first. name is the name
// that s would get now.
func (v *View) matchRules(s *Shard, name string) []func(*Monitored) bool {
	owner := v.Node(s.Owner)
	return []func(m *Monitored) bool{
		// The owner has m's address. m's recorded owner has no slots, or is unknown, as it is after a start.
		func(m *Monitored) bool { return !v.Owns(m.Owner) && owner.Addr.Same(m.Addr) },
		// The name outranks the saved list of nodes, because replicas may have moved while this Sentinel was down.
		// If the node at m's address owns slots, m is that node's shard, whatever its name.
		func(m *Monitored) bool { return m.Owner == "" && m.Name == name && !m.HasOwnerAtAddr },
		// The owner is a known node of the shard, as after an ordinary switch.
		func(m *Monitored) bool { return slices.Contains(m.Nodes, s.Owner) },
		// The owner has a replica's address. Its ID can be missing if it briefly belonged to no shard.
		func(m *Monitored) bool { return !v.Owns(m.Owner) && slices.ContainsFunc(m.Replicas, owner.Addr.Same) },
		func(m *Monitored) bool { return v.continuesShard(s, name, m) },
	}
}

// continuesShard reports whether s is m under an owner that was not known as one of its nodes. A node can join and
// take over between two polls, and clients must still find the shard under its name.
func (v *View) continuesShard(s *Shard, name string, m *Monitored) bool {
	if !v.Owns(m.Owner) && s.Overlaps(m.Slots) {
		return true // s has slots that m's owner has lost
	}
	if slices.ContainsFunc(m.Nodes, v.Owns) {
		return false // m continues under one of its own nodes
	}
	follows := func(id string) bool { return slices.Contains(s.Replicas, id) }
	return m.Name == name || slices.ContainsFunc(m.Nodes, follows)
}
