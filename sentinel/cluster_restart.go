package sentinel

import "gosentinel/internal/rules/cluster"

// This file recognizes the failures of a shard's master that the cluster does not detect, because a server
// still responds at its address: the master has lost data or cannot write, or another node has replaced it.
//
// Rule: CL-45, CL-46, CL-48.

// isDownButVoting reports whether m is SDOWN although it still takes part in the cluster's elections.
func (c *Core) isDownButVoting(m *master) bool {
	return c.respondsUnfit(m) || c.respondsWithDiskError(m)
}

// respondsWithDiskError reports whether m is SDOWN because it replies to PING with MISCONF.
func (c *Core) respondsWithDiskError(m *master) bool {
	// The error outlasts a second failure. A running server repeats it for the PING of every second.
	isRecent := c.now.Mono-m.link.errorReplyAt <= 2*c.params.PingPeriod
	return m.sdown && m.link.failure.RejectsWrites() && m.connected() && isRecent
}

// respondsUnfit reports whether m is SDOWN only because it has lost data. The unfit mark alone does not show that,
// because it remains if the server then stops responding.
func (c *Core) respondsUnfit(m *master) bool {
	return m.copies.unfit && m.reportedOnThisConnection() && m.link.silence(c) <= m.downAfter
}

// isOtherNode reports whether the node with this ID, which replies at i's address, cannot be i.
func (rc *redisCluster) isOtherNode(i *instance, id string) bool {
	switch {
	case rc.view.Node(id) == nil:
		return true
	case i.kind != kindMaster, rc.view.Owns(id):
		return false
	}
	// A recreated master that has joined the cluster again has a new ID and none of its slots.
	return i.of.ownerHasStayed()
}

// ownerHasStayed reports whether the shard's slots still belong to the node that had m's address, and
// that node has not reappeared elsewhere.
func (m *master) ownerHasStayed() bool {
	view := m.shard.of.view
	if view == nil || !view.Owns(m.shard.owner) {
		return false
	}
	addr := view.Node(m.shard.owner).Addr
	return addr.Port == 0 || addr.Same(m.addr)
}

// hasOtherNode reports whether this Sentinel has found another node in the place of the shard's owner.
func (m *master) hasOtherNode() bool {
	return m.shard.of.members.ReplacedAt(m.addr) < farAway && m.ownerHasStayed()
}

// isReplaced reports whether another node has the owner's address, according to this Sentinel or to the cluster's flag
// noaddr. Redis never marks such a master as failed, so the cluster would not replace it.
func (m *master) isReplaced() bool {
	if m.hasOtherNode() {
		return true
	}
	return m.ownerHasStayed() && m.shard.of.view.Node(m.shard.owner).Lost
}

// copiedOtherNode reports whether r has exchanged the shard's data for that of the node which has
// replaced its master. Replication goes by address and ignores node IDs.
func (r *replica) copiedOtherNode() bool {
	m := r.of
	return m.isReplaced() && cluster.Replacement{Owner: m.shard.ownerData, HadKeys: m.copies.history.Keys != 0, OtherReplID: m.info.ReplID}.WasCopiedBy(&r.info)
}

// noteForeignCopy remembers that r has copied another node than the owner, until r has synchronized with the owner.
// An owner that returns with its data files would otherwise look older than that copy, and be replaced by it.
func (r *replica) noteForeignCopy() {
	m := r.of
	member := m.shard.of.members.Writable(r.addr)
	switch {
	case r.copiedOtherNode():
		member.ForeignReplID = r.info.ReplID
	case r.info.LinkUp && r.info.ReplID == m.shard.ownerData.ReplID:
		member.ForeignReplID = ""
	}
}
