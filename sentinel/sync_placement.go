package sentinel

import (
	"slices"

	"gosentinel/internal/rules/failback"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/names"
)

// A failover can promote a server that the operator does not prefer. In synchronous mode it promotes
// the member with the most data, which can be a distant one. This file ranks the servers and reports that.
// A failback uses the same ranking to move the master back to a preferred server.
//
// Rule: SY-28, G-99.

// serverPriority is a server's last known replica-priority. A master's INFO has none.
type serverPriority struct {
	addr     replication.Addr
	priority int
}

// rememberPriorities stores each replica's current priority, so that it is still known after that replica has been
// promoted.
func (m *master) rememberPriorities() {
	for _, r := range m.replicas {
		if r.hasConfiguredPriority() {
			m.setPriority(r.addr, r.info.Priority)
		}
	}
}

// isConfiguredPriority excludes the values that a supervisor (`gosentinel server`) sets while its server starts or stops:
// PreparingPriority, ShortenedPriority and 0. They must not replace the operator's ranking. A configured 0 is excluded too.
func isConfiguredPriority(priority int) bool {
	return priority != 0 && priority != membership.PreparingPriority && priority != membership.ShortenedPriority
}

func (r *replica) hasConfiguredPriority() bool {
	return r.info.Role == replication.Replica && isConfiguredPriority(r.info.Priority)
}

// setPriority stores the priority of the server at addr. Before it adds an entry, it drops those of servers that are
// no longer monitored, which bounds the list.
func (m *master) setPriority(addr replication.Addr, priority int) {
	for k, known := range m.priorities {
		if known.addr.Same(addr) {
			m.priorities[k].priority = priority
			return
		}
	}
	isGone := func(p serverPriority) bool { return m.instanceAt(p.addr) == nil }
	m.priorities = append(slices.DeleteFunc(m.priorities, isGone), serverPriority{addr, priority})
}

// placement returns how much the operator wants i to be the master: its candidate setting, replica-priority and zone,
// which count in that order, and of which lower values are better. Comparing two placements shows whether a failover has
// left the master on a less preferred server, and which replica a failback should choose. Data and health play no part.
func (c *Core) placement(i *instance) failback.Placement {
	p := failback.Placement{Preference: preferenceRanks[c.candidateSettingOf(i)], Zone: c.zoneRank(i), IsPriorityUnknown: true}
	if c.candidateSettingOf(i) == names.CandidateNever {
		p.Preference = preferenceRanks["avoid"] + 1 // the worst rank, so any promotable server outranks such a master
	}
	// The stored priority is used because a master's INFO has none. It stays unknown if none was ever stored.
	for _, known := range i.of.priorities {
		if known.addr.Same(i.addr) {
			p.Priority, p.IsPriorityUnknown = known.priority, false
		}
	}
	return p
}

// outranksMaster returns the criterion by which r ranks above its master, or NoCriterion. isCertain is false if the
// master's unknown priority could change the result.
func (c *Core) outranksMaster(r *replica) (by replication.Criterion, isCertain bool) {
	own := c.placement(&r.instance)
	if own.IsPriorityUnknown {
		return replication.NoCriterion, true // it has never been promotable
	}
	return own.Outranks(c.placement(&r.of.instance))
}

// isSwitchoverCandidate reports whether a failback may promote r, or a finding may recommend it. In synchronous mode, only a
// process that the record lists as a member can be shown to have every acknowledged write.
func (c *Core) isSwitchoverCandidate(r *replica) bool {
	m := r.of
	isMember := !m.synchronous() || m.sync.record.HasProcess(r.runID)
	return !r.sdown && r.info.LinkUp && isMember && r.hasConfiguredPriority() && c.mayJoin(&r.instance)
}

// bestPlaced returns the highest-ranked replica for which admits returns true, or nil.
func (c *Core) bestPlaced(m *master, admits func(*replica) bool) (best *replica) {
	for _, r := range m.replicas {
		if !admits(r) {
			continue
		}
		if best == nil {
			best = r
		}
		by, _ := c.placement(&r.instance).Outranks(c.placement(&best.instance))
		worseBy, _ := c.placement(&best.instance).Outranks(c.placement(&r.instance))
		// Sentinels discover the replicas in different orders, and must name the same one.
		if by != replication.NoCriterion || (worseBy == replication.NoCriterion && r.runID < best.runID) {
			best = r
		}
	}
	return best
}

// preferredServer returns the address of the best replica and the criterion by which it outranks the master, or "". The
// finding master-not-preferred shows them. It skips a replica that cannot save, or whose version is too new for another
// server to follow.
func (c *Core) preferredServer(m *master) (address, by string) {
	hasPreference := m.synchronous() || m.options.FailbackAfter > 0
	if !hasPreference || m.sdown || m.failover.state != stateNone {
		return "", ""
	}
	best := c.bestPlaced(m, func(r *replica) bool {
		return c.isSwitchoverCandidate(r) && !r.process.cannotSave && !r.isNewerThanAnother()
	})
	if best == nil {
		return "", ""
	}
	criterion, _ := c.outranksMaster(best)
	if criterion == replication.NoCriterion {
		return "", ""
	}
	return c.replicaName(best.addr), criterion.String()
}
