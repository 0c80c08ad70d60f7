package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/switchover"
)

// In a coordinated failover, the master performs the switchover. It pauses its writers until the target replica has all
// its data, becomes a replica of the target, and promotes it. No acknowledged write is lost. If the leader crashes
// meanwhile, the two servers continue, and another Sentinel adopts the result (G-30). A replica acknowledges its offset
// only once a second, so the leader shortens the pause by requesting acknowledgements.

// switchoverInfoPeriod is the master's INFO period during a switchover (G-18).
const switchoverInfoPeriod = 100 * time.Millisecond

// awaitsSwitchover reports whether this Sentinel has begun a switchover whose result is not known yet. Meanwhile, both
// servers are polled faster. At other times, replies to the commands of a switchover are outdated and ignored.
func (f *failover) awaitsSwitchover() bool {
	return f.kind.Coordinates() && f.state == stateWaitPromotion
}

// beginSwitchover begins the switchover: it pauses the writers of m, opens the connection for acknowledgement requests,
// and polls m for the offset at which it has paused.
//
// Rule: G-16, G-24.
func (c *Core) beginSwitchover(m *master) {
	f := &m.failover
	r := f.promoted
	invariant.That(m.infoEntryOf(r) != nil || f.switchover.Fallback.IsAllowed, "G-17", "switchover target %s is not listed by the master", r.name)
	c.logLine(event.LevelNotice, fmt.Sprintf("Coordinated failover of '%s': pausing writes to switch to %s, with a timeout of %d ms", m.name, r.name, ms(f.manualOptions.timeout)))
	f.switchover.Since = c.now.Mono
	c.pauseWriters(m, pending{kind: sendFailover, inst: &m.instance})
	f.switchover.AckLink = c.dialExtraConnection(&r.instance, r.addr, "-ack", Dial{Timeout: f.manualOptions.timeout + switchover.Margin, Mute: true})
	c.requestInfoAfterCommand(&m.instance)
}

// sendFailover sends FAILOVER to m with the remaining timeout, if this Sentinel is still the leader.
//
// Rule: G-17.
func (c *Core) sendFailover(m *master) {
	f := &m.failover
	// The master compares addresses as text, so the command must name the replica as the master's INFO does.
	as := m.infoEntryOf(f.promoted)
	if as == nil {
		c.abortSwitchover(m, textNotListed, false)
		return
	}
	if m.connected() && c.confirmLeadOrAbort(m) {
		left := max(1, ms(f.switchover.CatchUpLimit(f.manualOptions.timeout)-c.now.Mono))
		c.sendRoleChange(m, switchover.FailingOver, m.commandName("FAILOVER"), "TO", as.Host, itoa(as.Port), "TIMEOUT", itoa(int(left)))
	}
}

// sendRoleChange disconnects the blocked clients of m, sends the command that ends its role, and polls both servers for the
// result. Those clients would otherwise get -UNBLOCKED. The commands share a packet, so that none can block again in between.
func (c *Core) sendRoleChange(m *master, step switchover.Step, cmd ...string) {
	f := &m.failover
	c.assertLeadership(&f.promoted.instance)
	f.switchover.RecordRoleChange(step)
	f.sentAt = c.now.Mono
	c.sendNow(&m.link.cmd, pending{kind: sendFailover, inst: &m.instance}, append(slices.Clip(f.switchover.Blocked.Disconnect), cmd)...)
	c.requestInfoAfterCommand(&m.instance)
	c.requestInfoNow(&f.promoted.instance)
}

// requestReplicaAck makes the switchover target acknowledge its offset to the master now. REPLCONF GETACK gets no reply, so on
// the command connection it would misalign the replies to later commands.
//
// Rule: G-18.
func (c *Core) requestReplicaAck(r *replica) {
	if f := &r.of.failover; r.promoted && f.awaitsSwitchover() && f.switchover.AckLink != 0 {
		c.emitNow(&Send{Link: f.switchover.AckLink, Cmds: [][]string{{r.of.commandName("REPLCONF"), "GETACK", "*"}}})
	}
}

// releaseSwitchover releases what a coordinated failover holds: the connection for acknowledgement requests, and the pause on the
// master. It runs however the attempt ends, so that writers need not wait for the pause to expire. A plain failover lets it
// expire, because CLIENT UNPAUSE would also end a pause with which the operator protects that command.
func (c *Core) releaseSwitchover(m *master) {
	h := &m.failover.switchover
	c.closeAckLink(m)
	if h.IsPaused && !h.Fallback.IsAllowed {
		c.unpause(&m.instance)
	}
	h.IsPaused = false
}

func (c *Core) closeAckLink(m *master) {
	if h := &m.failover.switchover; h.AckLink != 0 {
		c.emitNow(Hangup{Link: h.AckLink})
		h.AckLink = 0
	}
}

// handleSwitchoverReply handles the reply of m to the command of the current step. A refused pause only causes a warning,
// because FAILOVER pauses writes itself, so none is lost. Any other error aborts the switchover.
//
// Rule: G-20, G-24.
func (c *Core) handleSwitchoverReply(m *master, v resp.Value) {
	f := &m.failover
	h := &f.switchover
	if !f.awaitsSwitchover() || h.Fallback.HasBegun() {
		return
	}
	c.touch(&m.node)
	switch {
	case v.Kind != resp.Error:
		h.Accept(c.now.Mono)
	case h.Step == switchover.Pausing:
		c.logLine(event.LevelWarning, fmt.Sprintf("Coordinated failover of '%s': the master refused CLIENT PAUSE, so its writers may get -READONLY and its blocked clients -UNBLOCKED. "+
			"Allow +client|pause and +client|unpause. It replied %s", m.name, c.printableError(m.link, v.Str)))
		h.IsAccepted, h.IsPaused = true, false
	default:
		h.Step = switchover.Pausing // the rejected command changed nothing, so nothing must be undone
		c.abortSwitchover(m, "the master replied "+c.printableError(m.link, v.Str), false)
	}
}

// applyInfoToSwitchover handles an INFO reply of m that was requested at askedAt. During a switchover, it records the offset
// that the target must reach, or detects that FAILOVER has timed out. After an aborted one, it repeats FAILOVER ABORT
// until m reports no FAILOVER, because the writers of m stay paused until then.
//
// Rule: G-20, G-21.
func (c *Core) applyInfoToSwitchover(m *master, askedAt time.Duration) {
	f := &m.failover
	c.recordCatchUpTarget(m, askedAt) // a plain manual failover also waits for the master's offset
	f.switchover.Fallback.ObserveInfo(askedAt, m.role, &m.info)
	if f.awaitsSwitchover() {
		// An earlier INFO may predate the command.
		if askedAt >= f.sentAt && f.switchover.ObserveInfo(m.role, &m.info) {
			c.abortSwitchover(m, f.whyFailoverEnded(c.now.Mono), false)
		}
		return
	}
	switch {
	case m.abortSentAt == never || askedAt < m.abortSentAt: // no abort is pending, or this INFO predates it
	case m.info.Failover <= replication.NoFailover:
		m.abortSentAt = never
	default:
		c.sendFailoverAbort(m)
	}
}

// persistSwitchover makes the new master rewrite its configuration, and continues as an ordinary promotion.
// If it were announced first, a slow disk would make it look down and cause another failover.
//
// Rule: G-19.
func (c *Core) persistSwitchover(m *master) {
	f := &m.failover
	r := f.promoted
	if f.switchover.Step != switchover.Promoting { // that step includes the rewrite
		c.sendOrder(&r.instance, replication.Addr{}) // r is a master already, but a promotion includes CONFIG REWRITE
	}
	f.kind, f.switchover.IsRewritingConfig = attempt.Manual, true
	f.manualOptions.coordinated = false
	c.awaitOrdinaryPromotion(m)
}

// awaitOrdinaryPromotion starts the wait of E-53 for the target of a switchover that has just been sent its promotion.
func (c *Core) awaitOrdinaryPromotion(m *master) {
	f := &m.failover
	r := f.promoted
	f.promotionWasSent, f.sentAt = true, c.now.Mono
	r.promotionSent = sentPromotion{at: c.now.Mono, on: r.link.cmd.id, runID: r.runID}
	c.requestInfoNow(&r.instance)
	c.requestInfoNow(&m.instance)
}

const (
	textNotCaughtUp = "the replica did not catch up in time"
	textNotListed   = "the replica is not connected to the master"
)

// whyFailoverEnded explains a FAILOVER that has left the master its role. Before its TIMEOUT, the replica has usually
// rejected the master's login.
func (f *failover) whyFailoverEnded(now time.Duration) string {
	if now < f.switchover.CatchUpLimit(f.manualOptions.timeout)-time.Millisecond {
		return "the master ended FAILOVER without a switch; check its masterauth and its log"
	}
	return textNotCaughtUp
}

// switchoverDeadline is when the current step times out: the request's TIMEOUT, plus time for the leader to see the result.
func (f *failover) switchoverDeadline() time.Duration {
	return f.switchover.Deadline(f.manualOptions.timeout, f.sentAt)
}

// stepSwitchover takes the next step of a coordinated failover, or aborts one that does not end.
//
// Rule: G-20, G-23.
func (c *Core) stepSwitchover(m *master) {
	f := &m.failover
	r := f.promoted
	f.switchover.ObserveRoundTrip(max(r.link.rtt, m.link.rtt)) // slow round trips extend the deadline
	gone := r.isGoneSince(f.sentAt)
	hasMasterSwitched := m.role == replication.Replica && m.info.Failover == replication.NoFailover && m.infoAt > f.sentAt
	switch {
	case f.switchover.Fallback.HasBegun():
		c.fallBack(m)
	case f.hasLostTarget():
		c.abortSwitchover(m, "the replica has restarted", true)
	// The group has no master now, so the next best replica is promoted as in a plain manual failover.
	case gone && f.switchover.Step == switchover.FailingOver && hasMasterSwitched:
		c.releaseSwitchover(m)
		f.kind, f.manualOptions, f.promotionWasSent = attempt.Manual, failoverRequest{}, true
		c.abandonPromotion(m, "it became unreachable after the master had switched over to it")
	case gone:
		c.abortSwitchover(m, "the replica is unreachable", true)
	case r.role == replication.Master: // its next INFO completes the switchover
	case f.switchover.Fallback.IsAllowed && m.isGoneSince(f.switchover.Since): // a promotion does not need the master
		c.abortSwitchover(m, "the master is unreachable", true)
	case c.now.Mono < f.switchoverDeadline():
		c.continueSwitchover(m)
	case !m.connected():
		c.abortSwitchover(m, "the master is unreachable", true)
	case f.switchover.AwaitsReplica():
		c.abortSwitchover(m, textNotCaughtUp, false)
	default:
		c.abortSwitchover(m, fmt.Sprintf("timed out after %d ms", ms(c.now.Mono-f.switchover.Since)), true)
	}
}

// isGoneSince reports whether i is SDOWN, or has refused a connection after the given time and has none now.
func (i *instance) isGoneSince(at time.Duration) bool {
	return i.sdown || !i.connected() && i.link.refusals.LastAt > at
}

// continueSwitchover renews the pause and sends the next command of a switchover that has not timed out. Instead of FAILOVER,
// switchRoles uses SLAVEOF on Redis 6.2, whose FAILOVER ends the pause, and when the master may fail to resolve its replica.
//
// Rule: G-17, G-24, G-36, G-38.
func (c *Core) continueSwitchover(m *master) {
	f := &m.failover
	h := &f.switchover
	if c.now.Mono >= h.PauseRenewalDue(m.connected()) {
		c.pauseWriters(m, pending{})
	}
	switch {
	case f.mustResendAlone: // the replica has refused its promotion in a transaction
		c.promoteAlone(m)
	case !h.IsAccepted || c.now.Mono < h.MinPauseEnd: // the master has not replied, or active writers may not have blocked yet
	case h.Step == switchover.Demoting:
		c.switchRoles(m)
	case h.Step != switchover.Pausing: // the last command has been sent
	case c.listAndAwaitBlockedClients(m), c.awaitsDNSCheck(m): // both must finish before the role changes
	case h.IsPaused && (m.failoverEndsPause() || c.switchesWithoutDNS(m)):
		c.switchRoles(m)
	case h.Fallback.IsAllowed && m.failoverEndsPause(): // if FAILOVER failed, it would end an operator's own pause
		c.abortSwitchover(m, "the master refused CLIENT PAUSE", false)
	default:
		c.sendFailover(m)
	}
}

// switchoverDue is when stepSwitchover has work to do without an input. Once the target is a master, only INFO is awaited.
func (c *Core) switchoverDue(m *master) time.Duration {
	f := &m.failover
	if f.switchover.Fallback.HasBegun() {
		return c.fallbackDue(m)
	}
	if f.promoted.role == replication.Master {
		return farAway
	}
	return min(f.switchoverDeadline(), f.switchover.PauseRenewalDue(m.connected()), c.earliestFuture(f.switchover.MinPauseEnd))
}

// abortSwitchover aborts a coordinated failover and leaves m as the master, undoing its demotion if necessary. abort
// says that m may still be running FAILOVER, which must then be aborted too. This counts as a failure of neither the
// replica nor this Sentinel, so another attempt may start immediately. A plain failover falls back instead of ending.
//
// Rule: G-20, G-39.
func (c *Core) abortSwitchover(m *master, why string, abort bool) {
	f := &m.failover
	step, fallback := f.switchover.Step, &f.switchover.Fallback
	if fallback.HasBegun() {
		return
	}
	if !fallback.IsAllowed {
		c.logLine(event.LevelWarning, "Coordinated failover of '"+m.name+"' aborted: "+why)
	}
	if f.switchover.MayPromote() {
		f.promoted.unconfirmedPromotion = true // it may still become a master
	}
	if step >= switchover.Demoting {
		c.undoOwnDemotion(m)
	}
	abort = abort && step == switchover.FailingOver
	if fallback.IsAllowed {
		fallback.Begin(c.now.Mono, why, abort || step >= switchover.Demoting)
	} else {
		c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
		c.endAttempt(m)
	}
	if abort {
		c.sendFailoverAbort(m)
	}
	if f.switchover.Fallback.HasBegun() {
		c.fallBack(m)
		c.touch(&m.node)
	}
}

// sendFailoverAbort sends FAILOVER ABORT to m and polls it for the result. That is safe if the replica has become the
// master meanwhile: m then replies with an error, and nothing changes.
//
// Rule: G-21.
func (c *Core) sendFailoverAbort(m *master) {
	m.abortSentAt = c.now.Mono
	if m.link.cmd.state != connClosed {
		c.sendNow(&m.link.cmd, pending{}, []string{m.commandName("FAILOVER"), "ABORT"})
		c.requestInfoAfterCommand(&m.instance)
	}
}
