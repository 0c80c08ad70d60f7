package sentinel

import "gosentinel/replication"

// snapshotFollowers remembers, when m goes SDOWN, which replicas followed it until then.
//
// Rule: E-54 (b).
func (c *Core) snapshotFollowers(m *master) {
	for _, r := range m.replicas {
		// Taken now, because later INFO may postdate another leader's promotion.
		r.wasOurs = r.infoAt != never && r.role == replication.Replica && r.followsAddr(m.addr)
		r.wasSeen = r.infoAt != never
	}
}

// mayHaveBeenPromoted reports whether somebody may have promoted a replica of
// m in this outage without announcing it: another was voted for, or we tried.
//
// Rule: E-54 (d).
func (c *Core) mayHaveBeenPromoted(m *master) bool {
	if m.election.votedForOther {
		return true
	}
	for _, r := range m.replicas {
		if r.unconfirmedPromotion {
			return true
		}
	}
	return false
}

// promotedByDeadLeader is the replica that a dead leader of this outage has promoted, nil
// if there is none: it may serve writes already, and any other choice would
// make a second history. Of several it is the one with the highest offset.
//
// Rule: E-51, E-54, W-8, W-19.
func (c *Core) promotedByDeadLeader(m *master) *replica {
	if !m.sdown || m.failover.state < stateSelectSlave || !c.mayHaveBeenPromoted(m) {
		return nil
	}
	var best *replica
	for _, r := range m.replicas {
		if c.promotedByAnother(m, r) && (best == nil || r.masterOffset() > best.masterOffset()) {
			best = r
		}
	}
	return best
}

func (c *Core) promotedByAnother(m *master, r *replica) bool {
	// The second half is for a Sentinel that knew nothing of r before the SDOWN: a promoted replica
	// goes on under a new id, and keeps that of its old master as the second.
	pedigree := r.wasOurs || !r.wasSeen && m.history().Contains(r.info.ReplID2)
	return r.role == replication.Master && !r.isNode() && r.infoAt > m.failover.electedAt && // (a)
		pedigree && // (b)
		r.roleSince > m.sdownSince && // (c)
		(m.election.votedForOther || r.unconfirmedPromotion) && // (d)
		r.info.Priority != 0 && !r.sdown && r.connected() && !r.tried // (e)
}

// masterOffset is the offset of an instance that reports to be a master, or may
// have been one.
func (i *instance) masterOffset() int64 { return max(i.info.MasterOffset, i.info.Offset) }
