package sentinel

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/attempt"
)

// replicaAttempt is a replica's part in a failover that this Sentinel leads.
type replicaAttempt struct {
	promoted             bool // it is the selected replica
	promotionSent        sentPromotion
	reconf               reconfState   // its progress in following the new master
	sentAt               time.Duration // when it was pointed to the promoted replica
	awaitsRepoint        bool          // it did not follow the new master yet at the switch (E-56)
	tried                bool          // its promotion was tried in this failover and failed (E-53)
	isPassedOver         bool          // it counts as tried only because another replica has caught up (G-28)
	unconfirmedPromotion bool          // it was sent a promotion that has not been announced (E-53, E-54)
}

// clearAttempt discards the state of this Sentinel's attempt, and reschedules the instances whose polling it
// affected.
func (c *Core) clearAttempt(m *master) {
	c.releaseSwitchover(m) // ends a coordinated failover's pause of the writers, and closes its extra connection
	m.failover = failover{}
	c.touch(&m.instance) // it may be sent hellos again (G-17)
	c.sweepClusterOf(m)  // other failed shards of a cluster may have been waiting for this attempt
}

// endAttempt ends this Sentinel's attempt without a switch. It publishes nothing: the caller publishes the event that
// gives the reason.
//
// Rule: B-702, B-704.
func (c *Core) endAttempt(m *master) {
	for _, r := range m.replicas {
		r.promoted, r.tried, r.isPassedOver = false, false, false
		r.reconf = reconfNone
		c.touch(&r.instance)
	}
	c.clearAttempt(m)
	c.touch(&m.node)
}

// restartElectionAfterTilt restarts the election timer of a manual failover when TILT ends. No votes could be requested during TILT,
// so the attempt would otherwise time out or be forced without a real election.
//
// Rule: B-740, B-803, E-61, E-63.
func (c *Core) restartElectionAfterTilt(m *master) {
	f := &m.failover
	if !f.kind.RestartsAfterTilt() || f.state != stateWaitStart {
		return
	}
	f.startedAt = c.now.Mono
	for _, r := range m.replicas {
		r.infoPoll.request()
	}
}

// begin starts an attempt, which first waits for its election.
func (f *failover) begin(kind attempt.Kind, epoch quorum.Epoch, now time.Duration) {
	*f = failover{state: stateWaitStart, epoch: epoch, startedAt: now, stateSince: now, kind: kind}
}

// startManual starts a failover that follows the rules of a manual one, although no client awaits a reply. restoreRole uses
// it to move a cluster's master back to its preferred node.
func (c *Core) startManual(m *master, want failoverRequest) {
	c.startAttempt(m, attempt.Manual)
	m.failover.manualOptions = want
}

// notePromotionSent records that some server may become a master through this attempt. That cannot be taken back, so an
// abandoned replica is then remembered as possibly promoted.
func (f *failover) notePromotionSent() { f.promotionWasSent = true }

// restartPromotionWait gives the promoted replica the full time to report its new role. It is used while a cluster node that
// has taken over gets a higher epoch: that node accepts writes, which another candidate would discard.
func (f *failover) restartPromotionWait(now time.Duration) { f.sentAt = now }

// awaitLearnedReplicas delays the selection, so that replicas that a peer has just named can reply.
func (f *failover) awaitLearnedReplicas(now time.Duration) { f.learnedReplicasUntil = now + replyWait }

// countPoll counts an INFO reply of the promoted replica. The polling interval doubles with each, from 10 ms to 100 ms.
func (f *failover) countPoll() { f.polls++ }
