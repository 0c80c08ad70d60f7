package sentinel

import (
	"slices"
	"strings"

	"gosentinel/sentinel/internal/names"
)

// This file applies the operator's preferences for promotion other than replica-priority: the settings candidate,
// prefer-zone and min-good-replicas.
//
// Rule: G-85, G-87.

// preferenceRanks ranks the values of the candidate setting, the best lowest. "normal" and no value rank 0.
var preferenceRanks = map[string]int{"prefer": -1, "avoid": 1}

// candidateNever is the value of the candidate setting for a replica that is never promoted.
const candidateNever = "never"

// candidateSetting returns the value of the candidate setting for r, or "".
func (c *Core) candidateSetting(r *replica) string { return c.candidateSettingOf(&r.instance) }

// candidateSettingOf returns the value of the candidate setting for any server, or "". If several lines match, "never" wins,
// then the line with the host by which r is known, then the first.
func (c *Core) candidateSettingOf(r *instance) (word string) {
	for _, p := range r.of.options.Candidates {
		switch host, _ := names.CandidateHost(p); {
		case !c.names.IsCandidate(p, r.addr):
		case p.Value == candidateNever:
			return candidateNever
		case word == "" || equalFold(host, r.addr.Host):
			word = p.Value
		}
	}
	return word
}

// zoneRank is the index of the zone of r in prefer-zone; lower is better. Unlisted zones come last, and without the
// setting all zones are equal.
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

// zone returns the zone of i: that of the longest matching zone-of line, or else the one in its INFO.
//
// Rule: G-87.
func (c *Core) zone(i *instance) string {
	zone, longest := i.info.Zone, -1
	for _, p := range c.globalConf.Zones {
		if bits := c.names.ZoneMatch(p.Key, i.addr); bits > longest {
			zone, longest = p.Value, bits
		}
	}
	return zone
}

// hasEnoughGoodReplicas reports whether min-good-replicas permits a failover. The setting does not restrict manual failovers.
//
// Rule: G-46.
func (c *Core) hasEnoughGoodReplicas(m *master) bool {
	least := m.options.MinGoodReplicas
	return least <= 1 || m.failover.kind.IsManual() || c.goodReplicas(m) >= least
}

// goodReplicas counts the eligible replicas. During an outage it counts only those that
// have replied since it began, because the others may have failed with the master.
func (c *Core) goodReplicas(m *master) (n int) {
	d := c.decision(m)
	for k, r := range m.replicas {
		if d.eligible(k) && (!m.sdown || c.hasFreshInfo(m, r)) {
			n++
		}
	}
	return n
}
