package sentinel

import (
	"slices"
	"time"

	"gosentinel/sentinel/event"
)

// As a network outage begins, a replica's INFO is still recent although the replica is already unreachable.
// A promotion that is sent then can take effect when the outage ends, although the
// master has served throughout. An automatic failover therefore promotes a replica only after it has
// replied during the selection.
//
// Rule: E-48.

// needsReplyFrom reports whether r must reply before this attempt may promote it.
func (f *failover) needsReplyFrom(r *replica) bool {
	// A cluster node is promoted only if its cluster has lost the master too, and that command is withdrawn (CL-35).
	if !f.kind.EndsOnRecovery() || r.isClusterNode() {
		return false
	}
	// An error is a reply too. The promotion then shows whether the replica is usable (E-53).
	return r.infoAt < f.stateSince && !r.infoError
}

// queryCandidate suspends the selection until r replies, and requests INFO unless this selection has already done so.
func (c *Core) queryCandidate(m *master, r *replica) {
	m.failover.awaited = r
	if r.infoQueriedAt < m.failover.stateSince {
		c.requestInfoNow(&r.instance)
	}
}

// candidateLimit is when the leader stops waiting for a candidate's reply. It waits as long for a promotion (E-53).
func (m *master) candidateLimit() time.Duration {
	return m.failover.electedAt + m.failoverTimeout + 1
}

// awaitCandidate reports whether the selection cannot continue in this step because of the awaited candidate.
func (c *Core) awaitCandidate(m *master) bool {
	f := &m.failover
	r := f.awaited
	if r == nil {
		return false
	}
	if c.mayStillReply(m, r) {
		if c.now.Mono < m.candidateLimit() {
			c.confirmLeadOrAbort(m) // ends the attempt if another leader has taken over
			return true
		}
		c.logLine(event.LevelWarning, "Not promoted: "+r.describe(c)+": it has not replied within failover-timeout")
		c.abortWithoutReplica(m)
		return true
	}
	f.awaited = nil
	// After a long wait (over 500 ms), what the leader knows about the master and the other replicas is outdated.
	if c.now.Mono-f.stateSince > replyWait {
		c.restartSelection(m)
	}
	return false
}

// mayStillReply reports whether the reply of r is outstanding and worth waiting for.
func (c *Core) mayStillReply(m *master, r *replica) bool {
	f := &m.failover
	switch {
	case r.isDropped, !f.needsReplyFrom(r):
		return false
	case !r.connected() && r.link.refusals.LastAt >= f.stateSince:
		return false // its process has ended
	case r.sdown:
		// A long command can block the only candidate for longer than down-after.
		return c.isLastResort(m)
	}
	// The next best candidate may have less data, so a replica that is merely slow keeps its place.
	return true
}

// withdrawPromotions resets each connection on which a promotion has had no reply. That discards a command
// which the network has not delivered yet, and which would create a second master now that the old one has recovered.
func (c *Core) withdrawPromotions(m *master) {
	isPromotion := func(p pending) bool { return p.kind == sendOrder && p.order.promotes() }
	for _, r := range m.replicas {
		if slices.ContainsFunc(r.link.cmd.pending.All(), isPromotion) {
			c.reconnectLink(r.link)
		}
	}
}
