package sentinel

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/internal/switchover"
)

// Proxies acknowledge no write from the moment a leader is elected (P-23). The
// master's offset, read after the election, therefore covers every write that they
// have acknowledged, and a planned failover waits until its candidate has reached
// that offset. The offset is read once, because clients that bypass the proxies
// keep moving it.
//
// Rule: G-27, G-28, G-29.

// needsCatchUp reports whether the attempt is a plain manual failover of a master with proxies. A cluster does its own
// catch-up, and a master that has become a replica accepts no writes.
func (c *Core) needsCatchUp(m *master) bool {
	if !m.failover.kind.WaitsForCatchUp() || !m.usesLeases() {
		return false
	}
	return !m.belongsToCluster() && m.role == replication.Master
}

// catchUpEnd is when the wait ends: when the selection times out, or before the proxies stop holding their writers.
func (c *Core) catchUpEnd(m *master) time.Duration {
	return min(c.selectEnd(m), m.failover.stateSince+m.downAfter+switchover.CatchUpMargin)
}

// catchUpDue is when awaitCatchUp has work to do without an input.
func (c *Core) catchUpDue(m *master) time.Duration {
	if w := &m.failover.catchUp; w.IsWaiting {
		return c.earliestFuture(w.NextPoll, c.catchUpEnd(m))
	}
	return farAway
}

// recordCatchUpTarget records the master's offset from the first INFO that was requested after the election. An earlier
// one could miss writes that proxies have acknowledged, and a loading server has no final offset.
//
// Rule: G-27.
func (c *Core) recordCatchUpTarget(m *master, askedAt time.Duration) {
	f := &m.failover
	isSinceElection := f.state >= stateSelectSlave && askedAt >= f.electedAt
	if !isSinceElection || f.catchUp.Target.Known() || m.info.Loading || !c.needsCatchUp(m) {
		return
	}
	f.catchUp.Target, f.catchUp.RunID = replication.PositionOf(&m.info), m.runID
}

// awaitCatchUp reports whether the candidate must not be promoted in this step,
// either because it is still catching up or because the attempt was aborted.
//
// Rule: G-27, G-28, G-29.
func (c *Core) awaitCatchUp(m *master) bool {
	f := &m.failover
	w := &f.catchUp
	w.IsWaiting = false
	if !c.needsCatchUp(m) {
		return false
	}
	r := c.decision(m).replica()
	// In synchronous mode, the members' offsets decide when the master is unavailable.
	membersDecide := m.synchronous() && (m.sdown || !m.connected())
	if r == nil || membersDecide || r.role == replication.Master || w.Target.Missing(&r.info) == 0 {
		return false
	}
	w.RecordProgress(&r.info, c.now.Mono) // progress extends the time limit of the selection
	inTime := c.now.Mono < c.catchUpEnd(m)
	gone := m.whyCannotCatchUp(r)
	switch {
	case inTime && (gone == refusal.NoExcuse || w.IsReceiving(&r.info)): // a dead master's last data may still be arriving
		if w.Continue(f.stateSince, c.now.Mono) {
			c.requestInfoNow(&r.instance)
		}
		return true
	case gone != refusal.NoExcuse && f.manualOptions.to.Port == 0 && c.anyCaughtUp(m):
		c.logLine(event.LevelNotice, m.shortfall(r).Skipped(r.describe(c)))
		r.tried, r.isPassedOver = true, true // excludes r, which the operator has not named, in favor of a replica that has caught up
		return c.awaitCatchUp(m)
	case gone != refusal.NoExcuse:
		w.Excuse = gone // r is promoted anyway, with a warning from logShortfall
	case f.manualOptions.force:
		w.Excuse = refusal.Forced
	default:
		c.logLine(event.LevelWarning, m.shortfall(r).Aborted(c.now.Mono-f.stateSince))
		c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
		// The Sentinels then confirm the master in a new epoch, so that proxies get leases again (P-28).
		c.endAttempt(m)
		return true
	}
	return false
}

// whyCannotCatchUp returns why r cannot get the missing writes from m, or NoExcuse if it still can.
func (m *master) whyCannotCatchUp(r *replica) refusal.Excuse {
	w := &m.failover.catchUp
	switch {
	case m.sdown && !m.isUnreachableOnlyHere(), !m.connected() && m.link.refusals.LastAt != never:
		return refusal.SourceDown
	// Catching up with a master that lost its data would erase the replica's.
	case w.Target.Known() && w.RunID != m.runID, m.copies.restart.Loss.Exists() && r.info.ReplID != m.info.ReplID:
		return refusal.SourceRestarted
	}
	return refusal.NoExcuse
}

// anyCaughtUp reports whether an eligible replica has reached the target offset. If the master can no longer supply the
// missing writes, such a replica is promoted instead of the lagging candidate.
func (c *Core) anyCaughtUp(m *master) bool {
	d := c.decision(m)
	for k, r := range m.replicas {
		if m.failover.catchUp.Target.Missing(&r.info) == 0 && d.eligible(k) {
			return true
		}
	}
	return false
}

// shortfall returns how many bytes r lacks of the target offset, for the log. They are unknown if m has not reported it.
func (m *master) shortfall(r *replica) failovertext.Shortfall {
	target := m.failover.catchUp.Target
	return failovertext.Shortfall{Master: m.name, Replica: r.name, IsKnown: target.Known(), Bytes: target.Missing(&r.info)}
}

// logShortfall warns that r is promoted although it has not caught up, so acknowledged writes may be lost. Excuse is the
// reason: the master is down or has restarted, or the operator has used FORCE.
//
// Rule: G-28, G-29.
func (c *Core) logShortfall(m *master, r *replica) {
	if w := &m.failover.catchUp; w.Excuse != refusal.NoExcuse && w.Target.Missing(&r.info) > 0 {
		c.logLine(event.LevelWarning, m.shortfall(r).Excused(w.Excuse))
	}
}
