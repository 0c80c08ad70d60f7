package sentinel

import (
	"slices"

	"gosentinel/replication"
)

// preferenceOrder is the position of the named replica in the order of promotion, from 1.
//
// Rule: G-88.
func (c *Core) preferenceOrder(m *master, name string) int {
	at := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.name == name })
	own, order := c.candidate(m.replicas[at]), 1
	for _, other := range m.replicas {
		if other.name != name && replication.Better(c.candidate(other), own) {
			order++
		}
	}
	return order
}
