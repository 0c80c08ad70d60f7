package supervised

import (
	"slices"

	"gosentinel/replication"
)

// Journal is a supervisor's summary of its journal. It belongs to an address, so that it outlasts the failover
// after that host's crash.
type Journal struct {
	Addr    replication.Addr
	Summary string
}

// Journals are those of a group's servers. A Sentinel only relays them, and no decision depends on them.
//
// Rule: M-85.
type Journals []Journal

// Set replaces the summary of the server at addr. An empty one removes it.
func (all *Journals) Set(addr replication.Addr, summary string) {
	*all = slices.DeleteFunc(*all, func(j Journal) bool { return j.Addr.Same(addr) })
	if summary != "" {
		*all = append(*all, Journal{addr, summary})
	}
}

// Of returns the summary of the server at addr, or "" if its supervisor has reported none.
func (all Journals) Of(addr replication.Addr) string {
	for _, j := range all {
		if j.Addr.Same(addr) {
			return j.Summary
		}
	}
	return ""
}
