package sentinel

import (
	"slices"

	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// hasBrokenLink reports whether r responds, but does not replicate from a working master.
//
// Rule: O-141.
func (c *Core) hasBrokenLink(r *replica) bool {
	responds := !r.sdown && r.connected() && r.infoAt != never
	linkDown := r.role == replication.Replica && !r.info.LinkUp && !r.info.Syncing && !r.info.Loading
	if !responds || !linkDown {
		return false
	}
	m := r.of
	return !m.sdown && !m.loading() && m.failover.state == stateNone && c.unreachable(m) == nil
}

// lostSpare returns a replica whose absence leaves a synchronous group without a spare member, or nil.
func (c *Core) lostSpare(m *master, members []status.SyncMember) *replica {
	var absent *replica
	valid := 0
	for _, r := range m.replicas {
		isValid := slices.ContainsFunc(members, func(member status.SyncMember) bool { return member.RunID == r.runID && member.Valid() })
		switch {
		case isValid:
			valid++
		case r.sdown, c.mayJoin(&r.instance): // a supervisor sets priority 0 before it stops its server
			absent = r
		}
	}
	if valid > m.sync.record.Replicas {
		return nil
	}
	return absent
}

// holdsOtherDataSet reports whether r replicates a history that is unrelated to its master's.
func (r *replica) holdsOtherDataSet() bool {
	// A stopped replica's last INFO still shows a working link, while failovers give the master new IDs.
	if !r.reportedOnThisConnection() || r.role != replication.Replica || !r.info.LinkUp {
		return false
	}
	own, master := &r.info, &r.of.info
	if own.ReplID == "" || master.ReplID == "" {
		return false
	}
	return own.ReplID != master.ReplID && own.ReplID != master.ReplID2 && own.ReplID2 != master.ReplID
}
