package sentinel

import (
	"slices"

	"gosentinel/replication"
)

// snapshotFollowers remembers, when m goes SDOWN, which replicas followed it until then. If one of them later reports the
// master role, this shows that it had m's data, so a leader may adopt it. An attempt without SDOWN takes the snapshot at its
// start.
//
// Rule: E-54 (b).
func (c *Core) snapshotFollowers(m *master) {
	for _, r := range m.replicas {
		// Taken now, because later INFO may postdate another leader's promotion.
		r.followedAtSDown = r.infoAt != never && r.role == replication.Replica && r.followsAddr(m.addr)
	}
}

// mayHaveBeenPromoted reports whether a replica of m may have been promoted in this outage without an announcement: this
// Sentinel knows of a vote for a peer, or has itself sent a promotion that was never confirmed. The selection then needs
// INFO from after its own election, to find that replica instead of promoting a second one.
//
// Rule: E-54 (d).
func (c *Core) mayHaveBeenPromoted(m *master) bool {
	return m.election.votedForOther || slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.unconfirmedPromotion })
}

// turnedMaster reports whether r has become a master during m's outage, by INFO that is newer than the election, and
// a leader may have caused that. Such a replica may already accept writes, so promoting another would create a second
// history.
//
// Rule: E-54.
func (m *master) turnedMaster(r *replica) bool {
	reported := r.role == replication.Master && !r.isClusterNode() && r.infoAt > m.failover.electedAt
	return reported && r.roleSince > m.sdownSince && (m.election.votedForOther || r.unconfirmedPromotion)
}
