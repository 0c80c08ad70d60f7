package sentinel

import (
	"slices"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// In synchronous mode, a failover promotes the member with the most data, which can be a distant one.
// This file reports that. It moves nothing.
//
// Rule: SY-28.

// serverPriority is what a server last reported as a replica. A master's INFO has no priority.
type serverPriority struct {
	addr     hostAddr
	priority int
}

// rememberPriorities keeps the master's entry, and renews those of the replicas.
func (m *master) rememberPriorities() {
	for _, r := range m.replicas {
		if r.hasConfiguredPriority() {
			m.setPriority(r.addr, r.info.Priority)
		}
	}
}

// hasConfiguredPriority excludes the values that a supervisor sets while its server starts or stops.
func (r *replica) hasConfiguredPriority() bool {
	return r.info.Role == replication.Replica && r.info.Priority != 0 && !membership.Preparing(&r.info)
}

func (m *master) setPriority(addr hostAddr, priority int) {
	for k, known := range m.sync.priorities {
		if known.addr.Same(addr) {
			m.sync.priorities[k].priority = priority
			return
		}
	}
	isGone := func(p serverPriority) bool { return m.instanceAt(p.addr) == nil }
	m.sync.priorities = append(slices.DeleteFunc(m.sync.priorities, isGone), serverPriority{addr, priority})
}

// placement has only what an operator configures.
func (c *Core) placement(i *instance, priority int) replication.Candidate {
	return replication.Candidate{Preference: preferenceRanks[c.candidacyOf(i)], Priority: priority, Zone: c.zoneRank(i)}
}

func (c *Core) findMisplacedMaster(m *master, add addFinding) {
	if !m.synchronous() || m.sdown || m.failover.state != stateNone {
		return
	}
	var best *replica
	for _, r := range m.replicas {
		isCurrent := !r.sdown && r.info.LinkUp && m.sync.record.HasProcess(r.runID)
		if !isCurrent || !r.hasConfiguredPriority() || !c.mayJoin(&r.instance) {
			continue
		}
		if best == nil || replication.Better(c.placement(&r.instance, r.info.Priority), c.placement(&best.instance, best.info.Priority)) {
			best = r
		}
	}
	if best == nil {
		return
	}
	priority := best.info.Priority // an unknown priority decides nothing
	for _, known := range m.sync.priorities {
		if known.addr.Same(m.addr) {
			priority = known.priority
		}
	}
	preferred, present := c.placement(&best.instance, best.info.Priority), c.placement(&m.instance, priority)
	if !replication.Better(preferred, present) {
		return
	}
	by, _ := replication.Advantage(preferred, present)
	target := c.replicaName(best.addr)
	add(findingMasterNotPreferred, &m.instance, "master %s is not on a preferred server: %s ranks higher by %s. To move it, run `gosentinel failover %s --to %s`",
		c.replicaName(m.addr), target, by, syntax.ShellWord(m.name), syntax.ShellWord(target))
}
