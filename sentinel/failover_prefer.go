package sentinel

import (
	"slices"
	"strings"

	"gosentinel/sentinel/internal/names"
)

// What an operator has said of the replicas of a master, beside their priorities:
// which are good candidates, and which zones.
//
// Rule: G-85, G-87.

// Ranks of the words of candidate; normal is that of who has none.
var preferenceRanks = map[string]int{"prefer": -1, "avoid": 1}

// notPreferred is the word for who is never promoted.
const notPreferred = "never"

// candidacy is the word that candidate has for r, "" if none. Several lines can match one
// replica: never wins, then the line with the host by which r is known, then the first.
func (c *Core) candidacy(r *replica) string { return c.candidacyOf(&r.instance) }

func (c *Core) candidacyOf(r *instance) (word string) {
	for _, p := range r.of.options.Candidates {
		switch host, _ := names.CandidateHost(p); {
		case !c.names.IsCandidate(p, r.addr):
		case p.Value == notPreferred:
			return notPreferred
		case word == "" || equalFold(host, r.addr.Host):
			word = p.Value
		}
	}
	return word
}

// zoneRank is the place of r's zone among those preferred; all have the same where
// none is.
//
// Rule: G-85.
func (c *Core) zoneRank(r *instance) int {
	wanted := r.of.options.PreferZone
	if wanted == "" {
		return 0
	}
	all := strings.Split(wanted, ",")
	if at := slices.Index(all, strings.ToLower(c.zone(r))); at >= 0 {
		return at
	}
	return len(all)
}

// zone is where i is: as zone-of has it, whose longest match counts, else as it says
// itself.
//
// Rule: G-87.
func (c *Core) zone(i *instance) string {
	zone, longest := i.info.Zone, -1
	for _, p := range c.general.Zones {
		if bits := c.names.ZoneMatch(p.Key, i.addr); bits > longest {
			zone, longest = p.Value, bits
		}
	}
	return zone
}

// enoughGood reports whether as many replicas are fit for promotion as the operator
// wants of an automatic failover.
//
// Rule: G-46.
func (c *Core) enoughGood(m *master) bool {
	least := m.options.MinGoodReplicas
	return least <= 1 || m.failover.kind.isManual() || c.goodReplicas(m) >= least
}

// goodReplicas counts the eligible replicas. During an outage it counts only those that
// have replied since it began, because the others may have failed with the master.
func (c *Core) goodReplicas(m *master) (n int) {
	d := c.decision(m)
	for k, r := range m.replicas {
		if d.eligible(k) && (!m.sdown || c.fresh(m, r)) {
			n++
		}
	}
	return n
}
