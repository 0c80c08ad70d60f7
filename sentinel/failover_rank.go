package sentinel

import (
	"slices"

	"gosentinel/replication"
)

// preferenceOrder is the position of the named replica in the order of promotion, from 1.
//
// Rule: G-88.
func (d *decision) preferenceOrder(name string) int {
	at := slices.IndexFunc(d.m.replicas, func(r *replica) bool { return r.name == name })
	own, order := d.replicas()[at].Candidate, 1
	for k, other := range d.replicas() {
		if k != at && replication.Better(other.Candidate, own) {
			order++
		}
	}
	return order
}
