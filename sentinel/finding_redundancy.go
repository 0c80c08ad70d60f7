package sentinel

import (
	"slices"

	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// Lost redundancy is measured against the servers and Sentinels that the group is known to have, not
// against a recommended number. A small group therefore has lost none, nor has one that forgot a server.
//
// Rule: O-141.

func (c *Core) findLostRedundancy(m *master, add addFinding) {
	for _, r := range m.replicas {
		switch {
		case r.sdown:
			add(diagnose.CodeReplicaDown, &r.instance, "replica %s is down", r.name).Advise("%s", c.stepForDown(&r.instance))
		case c.hasBrokenLink(r):
			add(diagnose.CodeReplicaLinkDown, &r.instance, "replica %s is not replicating", r.name).Advise("Its log has the cause, such as a full disk, a rejected login or a network error")
		}
	}
	for _, p := range m.peers {
		if p.sdown && p.counts() {
			add(diagnose.CodePeerDown, &p.instance, "Sentinel %s is down and cannot vote", c.replicaName(p.addr)).Advise("%s", c.stepForDown(&p.instance))
		}
	}
}

// stepForDown says what to do about a replica or peer that is down.
//
// Rule: O-142.
func (c *Core) stepForDown(i *instance) string {
	failure := c.connectionError(i)
	if failure != nil && failure.Fault.IsErrorReply() {
		return "It is running, but replies with an error; " + failure.Advice
	}
	absence := advice.Absence{Group: c.advised(i.of), Host: i.addr.Shown(c.announceHostnames)}
	switch {
	case failure == nil:
	case failure.Fault == status.FaultRefused:
		absence.Contact = advice.Refused
	case failure.Fault == status.FaultNetwork:
		absence.Contact = advice.NoRoute
	default:
		return "To repair it, " + failure.Advice
	}
	switch {
	case i.kind != kindPeer:
		absence.Servers = []advice.Server{{Address: c.replicaName(i.addr), Master: i.of.name}}
	case i.addr.Port == 0:
		// Another Sentinel has taken its address, so its host must stay and only its ID names it.
		absence.Sentinels, absence.Deployment, absence.Contact = []string{i.name}, advice.SelfManaged, advice.Refused
	default:
		absence.Sentinels = []string{c.replicaName(i.addr)}
	}
	return absence.NextStep()
}

// hasBrokenLink reports whether r responds, but does not replicate from a working master.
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
