package sentinel

import (
	"gosentinel/sentinel/internal/names"
)

// This file applies the operator's preferences for promotion other than replica-priority: the settings candidate,
// prefer-zone and min-good-replicas.
//
// Rule: G-85, G-87.

// preferenceRanks ranks the values of the candidate setting, the best lowest. "normal" and no value rank 0.
var preferenceRanks = map[string]int{"prefer": -1, "avoid": 1}

// candidateSetting returns how the operator wants r treated in a promotion: "prefer", "normal", "avoid", "never" or "".
func (c *Core) candidateSetting(r *replica) string { return c.candidateSettingOf(&r.instance) }

// candidateSettingOf returns the value of the candidate setting for any server, or "".
func (c *Core) candidateSettingOf(i *instance) string {
	return c.names.CandidateSetting(i.of.options.Candidates, i.addr)
}

// zoneRank ranks the zone of i by prefer-zone; lower is better. Without the setting, all zones are equal.
//
// Rule: G-85.
func (c *Core) zoneRank(i *instance) int {
	if i.of.options.PreferZone == "" {
		return 0
	}
	return names.ZoneRank(i.of.options.PreferZone, c.zone(i))
}

// zone returns the zone of i, by the zone-of lines or its INFO.
func (c *Core) zone(i *instance) string { return c.names.Zone(c.globalConf.Zones, i.addr, i.info.Zone) }

// hasEnoughGoodReplicas reports whether min-good-replicas permits a failover. The setting does not restrict manual
// failovers. A value of 1 needs no count, because a promotion needs an eligible replica anyway.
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
