package sentinel

import (
	"fmt"
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/switchover"
)

// A plain SENTINEL FAILOVER is accepted, elected and given its replica as a manual failover, so coordination changes neither
// its reply nor its choice. Only the promotion is replaced by a switchover. If that fails, the attempt falls back to the
// promotion, while the writers stay paused. A synchronous group decides before the election, and never falls back (SY-20).
//
// Rule: G-22, G-39.

// coordinatePlainFailover turns the promotion of r, which is about to be selected, into a switchover if the request and
// the servers allow that.
//
// Rule: G-22.
func (c *Core) coordinatePlainFailover(m *master, r *replica) {
	f := &m.failover
	if !f.manualOptions.triesSwitchover {
		return
	}
	f.manualOptions.triesSwitchover = false // another selection must not make the writers wait again
	found := switchover.Plain{HasVotes: !f.forced, IsMasterUp: !m.sdown && m.connected(), Role: m.role, Master: &m.info, Target: &r.info}
	if obstacle := found.Obstacle(); obstacle != nil {
		c.reportUncoordinated(m, obstacle.String())
		return
	}
	f.kind, f.switchover.Fallback.IsAllowed = attempt.Coordinated, true
	f.manualOptions.timeout = switchover.DefaultTimeout(m.downAfter, false)
	if m.openReport != nil {
		m.openReport.Coordinated()
	}
}

// reportUncoordinated tells the log and the history that a plain failover promotes its replica without a switchover.
func (c *Core) reportUncoordinated(m *master, why string) {
	c.logLine(event.LevelWarning, fmt.Sprintf("Failover of '%s' continues uncoordinated: %s", m.name, why))
	if m.openReport != nil {
		m.openReport.Uncoordinated(c.now.Mono, why)
	}
}

// hasLostTarget reports whether the target of a plain failover's switchover has restarted. It may then report the master role
// without having the data.
func (f *failover) hasLostTarget() bool {
	return f.switchover.Fallback.IsAllowed && f.promoted.restartedSincePromotion()
}

// fallBack promotes the target of a plain failover's failed switchover, once m has confirmed that it is still the master. If
// the target reports the master role first, the switchover has succeeded after all, and considerPromotion completes it.
//
// Rule: G-39.
func (c *Core) fallBack(m *master) {
	f := &m.failover
	h, r := &f.switchover, f.promoted
	c.renewFallbackPause(m)
	if r.role == replication.Master && !r.isGoneSince(f.sentAt) && !f.hasLostTarget() {
		return
	}
	mayConfirm := m.connected() && !m.sdown
	if mayConfirm && c.now.Mono < h.Fallback.PromoteAt() || !c.confirmLeadOrAbort(m) {
		return
	}
	f.kind = attempt.Manual
	c.closeAckLink(m)
	c.reportUncoordinated(m, h.Fallback.Reason)
	switch {
	case r.isGoneSince(f.sentAt):
		f.notePromotionSent() // r is not tried again
		c.abandonPromotion(m, "it is unreachable")
	// The selection no longer holds: r may have lost its data, or m may have handed over to another replica.
	case !r.reportedOnThisConnection(), !r.connected(), f.hasLostTarget(), r.info.Loading, c.successor(m) != nil:
		c.selectAgain(m)
	default:
		c.sendOrder(&r.instance, replication.Addr{})
		f.polls, f.mustResendAlone, f.refusalText = 0, false, ""
		c.awaitOrdinaryPromotion(m)
	}
}

// fallbackDue is when fallBack has work to do without an input.
func (c *Core) fallbackDue(m *master) time.Duration {
	return min(c.fallbackPauseDue(m), c.earliestFuture(m.failover.switchover.Fallback.PromoteAt()), c.leadershipDue(m))
}

// fallbackPauseDue is when the pause must be renewed after a failed switchover, or farAway.
func (c *Core) fallbackPauseDue(m *master) time.Duration {
	h := &m.failover.switchover
	if due := h.PauseRenewalDue(m.connected()); h.Fallback.RenewsPause(due) {
		return due
	}
	return farAway
}

// renewFallbackPause keeps the writers of m paused for its demotion, which would discard what they write meanwhile.
func (c *Core) renewFallbackPause(m *master) {
	if c.now.Mono >= c.fallbackPauseDue(m) {
		c.pauseWriters(m, pending{})
	}
}
