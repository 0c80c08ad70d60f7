package sentinel

import (
	"slices"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/refusal"
)

// In synchronous mode, the record lists the members: the master and the replicas of which k must acknowledge each write.
// SENTINEL FORGET stops monitoring a member immediately, but the member counts for a failover until
// an election changes the record. If the master fails first, the Sentinel therefore polls the member
// again. The operator may have reused the server, so it is neither promoted nor reconfigured unless
// it proves to be a replica of this group.
//
// Rule: SY-8.

// forgetMemberRefusal returns the reason why SENTINEL FORGET must not remove r, or nil. The members cannot change while
// the master is down, and the master and k replicas must remain to acknowledge writes.
//
// Rule: SY-8.
func (m *master) forgetMemberRefusal(r *replica) refusal.Reason {
	s := &m.sync
	switch {
	case !s.isMember(r.addr):
	case m.sdown:
		return refusal.MembersFrozen{Replica: r.name}
	case len(s.record.Members)-len(s.forgotten) <= s.record.Replicas+1:
		return refusal.LastMembers{Replica: r.name, Needed: s.record.Replicas}
	}
	return nil
}

// forgetMember marks the member at addr for removal from the next record, and clears the backoff so that the election
// for that record can start immediately.
func (m *master) forgetMember(addr replication.Addr) {
	s := &m.sync
	if s.isMember(addr) && !m.isForgotten(addr) {
		s.forgotten = append(s.forgotten, s.recordedAddr(addr))
		s.change.EndPause()
	}
}

// isForgotten reports whether the removal of the member at addr is pending. Discovery must not add such a server again.
func (m *master) isForgotten(addr replication.Addr) bool {
	return slices.ContainsFunc(m.sync.forgotten, m.sync.recordedAddr(addr).Same)
}

// reviewForgotten cancels the removal of members that have returned, and stops monitoring the
// others once no failover needs them.
func (c *Core) reviewForgotten(m *master) {
	m.sync.forgotten = slices.DeleteFunc(m.sync.forgotten, func(addr replication.Addr) bool {
		switch r, index := m.findReplica(addr), m.sync.record.MemberAt(addr); {
		case index == 0: // another Sentinel has seen it return and promoted it
			return true
		case r == nil:
			return index < 0 // the removal is complete once the record omits it
		case !r.reportedOnThisConnection() || r.role != replication.Replica:
			return false
		case c.isMember(r) || r.info.StartedAsReplica(): // it has the group's history, or waits for a master
			c.logLine(event.LevelWarning, "Replica "+r.name+" of '"+m.name+"' returned before it left the synchronous group, so SENTINEL FORGET is cancelled")
			c.requestInfoNow(&r.instance)
			return true
		}
		return false
	})
	if m.sdown || m.failover.state != stateNone {
		return
	}
	for _, addr := range m.sync.forgotten {
		if r := m.findReplica(addr); r != nil && m.infoEntryOf(r) == nil { // the master no longer lists it
			c.removeReplica(m, r)
		}
	}
}
