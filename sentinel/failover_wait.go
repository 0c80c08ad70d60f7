package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/promotion"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// This file covers the time between sending a promotion and its confirmation, on the leader and on
// its voters. A promotion is late after promotion.Grace (2 s). In a Redis Cluster, the selected node either requests its
// cluster's votes or, in a takeover, claims the slots without them.

// sentPromotion identifies the latest promotion that a replica was sent.
type sentPromotion struct {
	at    time.Duration
	on    LinkID
	runID string

	repliedAt time.Duration // its first INFO reply since; 0 = none
}

// restartedSincePromotion reports whether another process has replaced the one that was selected.
// It may report the master role without having the data.
func (r *replica) restartedSincePromotion() bool {
	return !r.isClusterNode() && r.runID != r.promotionSent.runID
}

// graceEnd is when the latest promotion starts to count as late.
func (f *failover) graceEnd() time.Duration { return f.sentAt + promotion.Grace + 1 }

// awaitsClusterElection reports whether the selected node has been ordered to request its cluster's votes.
func (f *failover) awaitsClusterElection() bool {
	return f.promoted.isClusterNode() && f.promotionWasSent && !f.isTakeover
}

// promotionLimit is when the leader stops waiting for a replica that is blocked. A takeover gets no
// long wait, because it must be withdrawn before the conditions for it change (CL-35).
func (m *master) promotionLimit() time.Duration {
	f := &m.failover
	limit := f.electedAt + m.failoverTimeout + 1
	switch {
	case f.awaitsClusterElection():
		return max(limit, f.sentAt+clusterElectionTimeout+1)
	case f.promoted.isClusterNode():
		return f.graceEnd()
	}
	return limit
}

// promotionDue is when watchPromotion has work to do without an input.
func (c *Core) promotionDue(m *master) time.Duration {
	return min(c.earliestFuture(m.failover.graceEnd(), m.promotionLimit(), c.leadershipEnd(m)), c.fallbackPauseDue(m))
}

// watchPromotion waits for the selected replica, repeats its promotion or abandons it.
//
// Rule: E-53, W-18.
func (c *Core) watchPromotion(m *master) {
	f := &m.failover
	r := f.promoted
	if f.kind.Coordinates() {
		c.stepSwitchover(m)
		return
	}
	c.renewFallbackPause(m)
	action, reason := promotion.Decide(c.pendingPromotion(m))
	switch {
	case action == promotion.Abandon:
		c.abandonPromotion(m, reason)
	case action == promotion.Retry:
		// The replica's data may have changed meanwhile, so the whole selection is repeated.
		c.logLine(event.LevelWarning, fmt.Sprintf("Repeating the selection for %s: %s", r.describe(c), reason))
		f.retries++
		c.selectAgain(m)
	case f.mustResendAlone:
		c.promoteAlone(m)
	case c.isLate(r) && !c.confirmLeadOrAbort(m):
		r.unconfirmedPromotion = true // the attempt may have ended, but r can still become a master
	}
}

// pendingPromotion collects the facts from which promotion.Decide judges the wait for the selected replica. Lost means that
// the promotion may have to be repeated. Responding means that it is not blocking the server, so a late one has failed.
func (c *Core) pendingPromotion(m *master) promotion.Pending {
	f := &m.failover
	r := f.promoted
	p := promotion.Pending{
		Elapsed: c.now.Mono - f.sentAt, TimedOut: c.now.Mono >= m.promotionLimit(), Retries: f.retries,
		Down: r.sdown, Stopped: !r.connected() && r.link.refusals.LastAt > f.sentAt,
	}
	if r.isClusterNode() {
		// A node responds during its election, and reports the master role before it reports its slots.
		electionEnd := max(f.sentAt, r.promotionSent.repliedAt, r.roleSince) + clusterElectionTimeout
		p.Responding = r.infoError || r.infoSentAt > electionEnd
		p.LastResort = r.sdown && f.kind.IsManual() && c.isLastResort(m)
		return p
	}
	isReplica := r.role != replication.Master
	reconnected := r.link.cmd.id != r.promotionSent.on && r.reportedOnThisConnection()
	p.Lost = r.restartedSincePromotion() || (reconnected && isReplica && !f.mustResendAlone)
	p.Responding = r.infoError || (isReplica && r.infoSentAt > f.sentAt)
	p.LastResort = r.sdown && c.isLastResort(m)
	return p
}

// isLastResort reports whether to keep waiting for a selected replica that is SDOWN. Its promotion may simply take longer
// than down-after. The leader waits only if no other replica is eligible, and the wait does not keep clients from a working
// master.
func (c *Core) isLastResort(m *master) bool {
	f := &m.failover
	switch {
	case f.forced:
		return false // without votes, this Sentinel cannot detect that another leader has taken over
	case c.decision(m).replica() != nil:
		return false
	case m.sdown, m.role == replication.Replica:
		return true
	}
	// The master works, but proxies hold its writers until the failover ends.
	return f.kind.IsManual() && !m.usesLeases()
}

// isLate reports whether r's promotion has taken so long that another leader may have finished a
// failover since. From then on, the leader needs fresh votes to keep waiting and to announce it.
func (c *Core) isLate(r *replica) bool {
	return !r.isClusterNode() && c.now.Mono-r.promotionSent.at > promotion.Grace
}

// mayConfirm reports whether the master role of r completes this attempt's promotion. It does not if r has restarted,
// possibly without its data, or if the promotion is late and another leader may have been elected.
func (c *Core) mayConfirm(m *master, r *replica) bool {
	if r.restartedSincePromotion() {
		return false
	}
	return !c.isLate(r) || c.checkLeadership(m) == promotion.Held
}

// acceptLatePromotion returns to an abandoned replica that has become a master before its replacement. It may already accept
// writes, which its demotion would lose.
//
// Rule: E-53.
func (c *Core) acceptLatePromotion(m *master, r *replica) {
	f := &m.failover
	switch {
	case f.state != stateWaitPromotion, !r.tried, r.promotionSent.at < f.electedAt:
		return
	case r.role != replication.Master, r.sdown, r.isClusterNode():
		return
	case m.synchronous():
		return // SY-6 verifies only the latest selection
	case !c.mayConfirm(m, r):
		return
	}
	c.logLine(event.LevelNotice, fmt.Sprintf("Promotion of %s completed late, so %s is no longer needed", r.describe(c), f.promoted.name))
	c.deselect(m)
	r.promoted, r.tried = true, false
	f.promoted, f.sentAt = r, r.promotionSent.at
}

// abandonPromotion abandons the selected replica and selects another one in the same epoch.
//
// Rule: E-53, B-712.
func (c *Core) abandonPromotion(m *master, why string) {
	r := m.failover.promoted
	invariant.That(r != nil && r.promoted, "E-53", "abandoning a replica of %s that was not selected", m.name)
	c.logLine(event.LevelWarning, fmt.Sprintf("Promotion of %s aborted: %s", r.describe(c), why))
	r.tried = m.failover.promotionWasSent
	// A replica that gave way to r may now be the best one.
	for _, other := range m.replicas {
		if other.isPassedOver {
			other.tried, other.isPassedOver = false, false
		}
	}
	c.selectAgain(m)
}

// deselect drops the selected replica, and remembers that a promotion may still reach it. If it becomes a master later,
// this Sentinel then knows the cause, and can adopt it, or demote it without the usual wait if another has been promoted.
func (c *Core) deselect(m *master) {
	f := &m.failover
	r := f.promoted
	c.withdrawOrder(r) // closes the connection if a CLUSTER FAILOVER is in flight, so that it cannot arrive late
	// It may still become a master, long after this (E-54).
	r.unconfirmedPromotion = r.unconfirmedPromotion || f.promotionWasSent
	r.promoted, f.promoted = false, nil
	c.touch(&r.instance)
}

// selectAgain returns to the selection, or aborts the attempt if no candidate or no time is left.
func (c *Core) selectAgain(m *master) {
	c.deselect(m)
	if c.decision(m).replica() == nil || c.now.Mono > m.failover.electedAt+m.failoverTimeout {
		c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
		c.endFailedAttempt(m, m.timing(c).AttemptPause())
		return
	}
	c.restartSelection(m)
}

// restartSelection begins another selection in the same attempt. What delayed the previous one may have
// been a network outage that has now ended, so the master gets a fresh attempt first.
//
// Rule: E-49.
func (c *Core) restartSelection(m *master) {
	c.enterFailoverState(m, stateSelectSlave)
	if m.sdown && m.abortsOnRecovery() {
		c.retryMaster(m)
	}
	for _, o := range m.replicas {
		// The first selection did not wait for every replica (E-50).
		if !c.hasFreshInfo(m, o) {
			o.infoPoll.request()
			c.touch(&o.instance)
		}
	}
	c.touch(&m.node)
}

// lockExtension is how much longer than usual a renewed vote locks this Sentinel, because its own view of the replicas
// suggests that a promotion is in progress. Without such a sign, the leader may be the one that is partitioned, and a peer
// must be able to replace it. While it is locked, this Sentinel votes for no other candidate.
//
// Rule: E-11.
func (c *Core) lockExtension(m *master) time.Duration {
	if !m.ballot.Unfinished(m.configEpoch) {
		return 0
	}
	votedAt := m.ballot.CastAt()
	// The leader has probably seen the same reason to retry the master, and selects only afterwards (E-49).
	extension := max(0, c.retryEnd(m)-votedAt)
	for _, r := range m.replicas {
		switch {
		case r.sdown:
			extension = max(extension, r.sdownSince-votedAt) // the leader selects again from then
		case r.link.refusals.Count > 0:
		case r.link.silence(c) > replyWait+r.link.rtt, !r.reportedOnThisConnection():
			return m.failoverTimeout // the promotion blocks it, and then closes its connections
		case r.startedUnchecked(): // its role comes from its configuration file, not from a promotion
		case r.role == replication.Master:
			extension = max(extension, r.roleSince-votedAt) // the announcement is due
		}
	}
	return min(extension, m.failoverTimeout)
}
