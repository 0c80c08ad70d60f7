package sentinel

import "gosentinel/internal/rules/cluster"

// This file recognizes the failures of a shard's master that the cluster does not detect, because a server
// still responds at its address: the master has lost data or cannot write, or another node has replaced it.
//
// Rule: CL-45, CL-46, CL-48.

// isDownButVoting reports whether m is SDOWN although it still takes part in the cluster's elections. It then counts toward
// the majority of masters that can elect its replica.
func (c *Core) isDownButVoting(m *master) bool {
	return c.respondsUnfit(m) || c.respondsWithDiskError(m)
}

// respondsWithDiskError reports whether m is SDOWN because it replies to PING with MISCONF.
func (c *Core) respondsWithDiskError(m *master) bool {
	// The recorded error remains if the server then stops responding. A running server repeats it for every PING.
	isRecent := c.now.Mono-m.link.errorReplyAt <= 2*c.params.PingPeriod
	return m.sdown && m.link.failure.RejectsWrites() && m.connected() && isRecent
}

// respondsUnfit reports whether m is SDOWN only because it has lost data. The unfit mark alone does not show that,
// because it remains if the server then stops responding.
func (c *Core) respondsUnfit(m *master) bool {
	return m.copies.unfit && m.reportedOnThisConnection() && m.link.silence(c) <= m.downAfter
}

// copiedOtherNode reports whether r has exchanged the shard's data for that of the node which has
// replaced its master. Replication goes by address and ignores node IDs. Promoting r would then lose the shard's data.
// OwnerData describes the master's data when it last identified itself, and m.info now comes from the other node.
func (r *replica) copiedOtherNode() bool {
	m := r.of
	return m.shard.IsReplaced(m.addr) && cluster.Replacement{Owner: m.shard.OwnerData, HadKeys: m.copies.history.Keys != 0, OtherReplID: m.info.ReplID}.WasCopiedBy(&r.info)
}
