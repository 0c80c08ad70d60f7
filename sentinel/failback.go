package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/rules/failback"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file moves the master back to a preferred server, with the coordinated failover that an operator
// would request. The Sentinels read each other's state from SENTINEL MASTER; see peermsg.Failback. A replica outranks the
// master by its candidate setting, replica-priority or zone. A hold keeps a failback from undoing an operator's switchover.
//
// Rule: G-99.

// failbackState is this Sentinel's progress toward a failback.
type failbackState struct {
	failback.Schedule
	epoch quorum.Epoch // of the latest failback, which does not count toward failover-limit

	priorityAt time.Duration // when the master's priority was last requested
	priorityOn LinkID        // the connection that carried that request
}

// stepFailback tracks which replicas are ready for a failback, and prepares one when it is due and this Sentinel's turn
// has come. It needs no deadline, because it runs after each INFO reply, and a ready replica is polled every second.
func (c *Core) stepFailback(m *master) {
	s, now := &m.failback, c.now.Mono
	if m.options.FailbackAfter == 0 {
		return
	}
	m.rememberPriorities() // a replica's INFO no longer shows its priority once it is the master
	c.requestMasterPriority(m)
	if c.inMaintenance(m) || m.failover.state != stateNone {
		s.BusyAt = now // restarts the wait for a stable group
	}
	for _, r := range m.replicas {
		c.trackReadiness(r)
	}
	if !c.hasBetterServer(m) && failback.HasProvenStable(m.options.FailbackAfter, now-max(m.switched.at, m.monitoredSince)) {
		s.Attempts = 0 // the preferred master has lasted, so the wait after its next failure is not lengthened
	}
	// A hold saved by gosentinel 0.6.0 has no run IDs. It gets the current ones, so that a server's next restart ends its hold.
	if hold := m.failbackHold(); hold.Epoch != 0 && len(hold.RunIDs) == 0 && c.failbackTarget(m) != nil {
		m.holdPresentServers(hold.Epoch)
		m.invalidateSaved()
		c.markChangedAdvisory() // saves the hold with a write for which nothing waits
	}
	target := c.dueFailback(m)
	if target == nil {
		s.Cancel()
		return
	}
	if s.ClaimTurn(now, c.failbackRank(m), len(c.preparations) < maxPreparations) {
		c.prepareFailover(m, 0, failoverRequest{coordinated: true, failback: true, to: target.addr})
	}
}

// failbackRank orders the responsive Sentinels by ID, so that they start in turn and do not split the vote.
func (c *Core) failbackRank(m *master) (rank int) {
	for _, p := range m.peers {
		if p.runID < c.myID && !p.sdown && !p.isDisplaced() {
			rank++
		}
	}
	return rank
}

// trackReadiness records since when r has been a fit failback target without interruption, which must last for failback-after.
// r must outrank the master, be promotable and in sync, and have no disk problem, because the move is optional.
func (c *Core) trackReadiness(r *replica) {
	by, isCertain := c.outranksMaster(r)
	isReady := by != replication.NoCriterion && isCertain && c.isSwitchoverCandidate(r) && c.isFitForMove(r)
	if r.readiness.Observe(isReady, r.runID, c.now.Mono) {
		c.touch(&r.instance) // its INFO period depends on its readiness (see mayFailBack)
	}
}

// hasBetterServer reports whether any replica outranks the master, even one that is down. A preferred server that keeps
// failing must not reset the count of attempts, which lengthens the wait before each failback.
func (c *Core) hasBetterServer(m *master) bool {
	return slices.ContainsFunc(m.replicas, func(r *replica) bool {
		by, _ := c.outranksMaster(r)
		return by != replication.NoCriterion
	})
}

// failbackTarget returns the highest-ranked ready replica, or nil. decideFailback may still find an obstacle to it.
func (c *Core) failbackTarget(m *master) *replica {
	best := c.bestPlaced(m, func(r *replica) bool { return r.readiness.IsReady() })
	if best == nil {
		return nil
	}
	// An obstacle on one server must not hide another of the same rank.
	hold := m.failbackHold()
	unhindered := c.bestPlaced(m, func(r *replica) bool {
		worseBy, _ := c.placement(&best.instance).Outranks(c.placement(&r.instance))
		return r.readiness.IsReady() && worseBy == replication.NoCriterion && !hold.Covers(r.runID) && !r.isNewerThanAnother()
	})
	return cmp.Or(unhindered, best)
}

// isNewerThanAnother reports whether r's version is too new for a server of the group to replicate from it after a failback.
func (r *replica) isNewerThanAnother() (isNewer bool) {
	r.of.eachServer(func(i *instance) { isNewer = isNewer || !i.process.Version.CanFollow(r.process.Version) })
	return isNewer
}

// decideFailback returns the obstacle to a failback to target, and the remaining wait. A failback is optional and pauses
// writes, so it requires a group that has been stable for failback-after, which doubles with each attempt.
func (c *Core) decideFailback(m *master, target *replica) (failback.Obstacle, time.Duration) {
	now := c.now.Mono
	return failback.State{
		After: m.options.FailbackAfter, Attempts: m.failback.Attempts,
		ReadyFor: now - target.readiness.Since, QuietFor: now - max(m.failback.BusyAt, m.ballot.CastAt()),
		WasPlanned: m.failbackHold().Covers(target.runID), IsInMaintenance: c.inMaintenance(m), IsNewer: target.isNewerThanAnother(),
		IsMasterUnsettled: !c.isHealthyMaster(m) || m.failover.state != stateNone,
		IsLimited:         now < c.heldUntil(m) || !c.hasEnoughGoodReplicas(m),
		LacksMajority:     c.disk.Stalled || c.usableSentinels(m) < quorum.Need(m.voters(), m.options.Quorum),
		HasOtherOpinion:   c.hasOtherFailbackOpinion(m, target),
	}.Decide()
}

// hasOtherFailbackOpinion reports whether a responsive peer has not recently agreed to target. Without unanimity,
// Sentinels with different settings would move the master back and forth.
func (c *Core) hasOtherFailbackOpinion(m *master, target *replica) bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		isCurrent := p.failbackReportedAt >= max(target.readiness.Since, c.now.Mono-3*c.params.PublishPeriod)
		agrees := p.failbackTarget == target.runID || p.failbackTarget == peermsg.UnknownTarget
		return !p.sdown && !p.isDisplaced() && !(isCurrent && agrees)
	})
}

// dueFailback returns the replica to which the master should move now, or nil.
func (c *Core) dueFailback(m *master) *replica {
	target := c.failbackTarget(m)
	if target == nil || m.options.FailbackAfter == 0 {
		return nil
	}
	obstacle, wait := c.decideFailback(m, target)
	if obstacle != failback.None || wait > 0 {
		return nil
	}
	return target
}

// startFailback starts the election once the preparation has ended, if the same failback is still due. obstacle is why
// a coordinated failover is not possible, or nil.
func (c *Core) startFailback(p *preparation, obstacle refusal.Reason) {
	m, target := p.of, c.dueFailback(p.of)
	if target == nil || !target.addr.Same(p.want.to) {
		return // something has changed, or a peer was first
	}
	m.failback.Refusal = refusal.Text(obstacle) // for explanations
	if obstacle != nil {
		c.logRoleChangeError(&m.instance, "is not the preferred server, but a coordinated failover is not possible", obstacle.String())
		return
	}
	m.failback.CountAttempt() // lengthens the wait before the next failback
	by, _ := c.outranksMaster(target)
	c.logCoded(event.LevelNotice, event.Event{Code: event.LogFailback, Master: m.name},
		fmt.Sprintf("Starting a failback of '%s' to %s, which ranks above the master by %s", m.name, target.name, by))
	p.useDefaultTimeout(target) // limits the pause of the writers
	c.startRequested(m, p.want)
	m.openReport.SetCause(outage.CauseFailback)
}

func (m *master) failbackHold() failback.Hold { return failback.ParseHold(m.options.FailbackHold) }

// holdIfPlanned puts failbacks on hold after a planned switchover, so that none undoes the operator's choice. It runs
// on the leader, when it announces the new master. successor is nil for an unknown server.
func (c *Core) holdIfPlanned(m *master, successor *replica, isPlanned bool) {
	m.options.FailbackHold = ""
	// A Sentinel that has missed a failover can point the new master back to the former one. That looks
	// like an operator's handover, except that the former master has never been a replica.
	if successor != nil && successor.identity.WasMasterRecently(c.now.Mono) && successor.record.SyncedID == "" {
		isPlanned = m.failover.kind.IsManual()
	}
	if m.failover.manualOptions.failback {
		m.failback.epoch = m.failover.epoch // a failback needs no hold, and its epoch exempts it from failover-limit
	} else if m.options.FailbackAfter > 0 && isPlanned {
		m.holdPresentServers(uint64(m.failover.epoch))
	}
}

// holdPresentServers forbids a failback to the current processes. A server that restarts gets a new run ID, which ends
// its hold.
func (m *master) holdPresentServers(epoch uint64) {
	hold := failback.Hold{Epoch: epoch}
	m.eachServer(func(i *instance) { hold.Add(i.process.RunID) })
	m.options.FailbackHold = hold.String()
}

// endOlderHold drops a hold from an earlier configuration when the master's address changes, because the operator's
// choice is then obsolete.
func (m *master) endOlderHold() {
	if m.failbackHold().Epoch < uint64(m.configEpoch) {
		m.options.FailbackHold = ""
	}
}

// requestPeerFailbackState requests the failback state of p after each of its hellos, while a better server is known. After
// a switch it does so briefly even without one, because the former master's priority may not be known yet, and the
// leader may stop next.
func (c *Core) requestPeerFailbackState(p *peer) {
	m := p.of
	if m.options.FailbackAfter == 0 || !p.connected() || p.link.isFull() {
		return
	}
	hasJustSwitched := c.now.Mono < m.switched.at+3*c.params.PublishPeriod
	if hasJustSwitched || c.hasBetterServer(m) {
		c.sendNow(&p.link.cmd, pending{kind: sendFailbackQuery, inst: &p.instance}, []string{"SENTINEL", "MASTER", m.name})
	}
}

// handleFailbackReply merges the failback state from a peer's SENTINEL MASTER reply. Only a leader knows whether its switch
// was planned or a failback, so the other Sentinels learn that here.
func (c *Core) handleFailbackReply(p *peer, v resp.Value) {
	m, reported := p.of, peermsg.ParseFailback(v)
	// A failover is about to change the configuration to which the report applies.
	if p.isDisplaced() || !reported.AppliesTo(m.configEpoch) || m.failover.state != stateNone {
		return
	}
	p.failbackReportedAt, p.failbackTarget = c.now.Mono, reported.Target
	m.failback.Attempts = max(m.failback.Attempts, reported.Attempts)
	if reported.Epoch == m.configEpoch && m.failback.epoch != m.configEpoch {
		m.failback.epoch = m.configEpoch
		m.uncountLastSwitch() // the switch was a failback, which does not count toward failover-limit
	}
	if reported.Hold.Epoch > m.failbackHold().Epoch {
		m.options.FailbackHold = reported.Hold.String()
		c.markMasterChanged(m)
	}
}

// failback adds the fields of SENTINEL MASTER that peers read in handleFailbackReply.
func (t printer) failback(m *master) {
	if m.options.FailbackAfter == 0 {
		return
	}
	peermsg.WriteFailback(t.Table, m.options.FailbackHold, m.failback.Attempts, m.failback.epoch)
	// A peer that has restarted does not know the version of a server that is down.
	if target := t.c.failbackTarget(m); target != nil && !target.isNewerThanAnother() {
		t.Str(peermsg.FailbackTargetField, target.runID)
	} else if t.c.cannotRank(m) {
		t.Str(peermsg.FailbackTargetField, peermsg.UnknownTarget)
	}
}

// cannotRank reports whether this Sentinel cannot compare some replica with the master, whose priority is unknown. It then
// reports an unknown target, which peers count as agreement, so that it does not block their failback.
func (c *Core) cannotRank(m *master) bool {
	return slices.ContainsFunc(m.replicas, func(r *replica) bool {
		_, isCertain := c.outranksMaster(r)
		return !isCertain
	})
}

// requestMasterPriority requests the master's replica-priority with CONFIG GET, because a master's INFO omits it. It does
// so once per INFO period and on each new connection.
func (c *Core) requestMasterPriority(m *master) {
	s, cn := &m.failback, &m.link.cmd
	isCurrent := s.priorityOn == cn.id && c.now.Mono < s.priorityAt+c.params.InfoPeriod
	if isCurrent || !m.reportedOnThisConnection() || m.link.isFull() {
		return
	}
	s.priorityAt, s.priorityOn = c.now.Mono, cn.id
	c.sendNow(cn, pending{kind: sendPriorityQuery, inst: &m.instance}, []string{m.commandName("CONFIG"), "GET", "replica-priority"})
}

// handlePriorityReply records the master's replica-priority from the reply to CONFIG GET. It ignores the temporary values that
// a supervisor sets while its server starts or stops, because they are not the operator's preference.
func (c *Core) handlePriorityReply(l *link, m *master, v resp.Value) {
	priority, err := strconv.Atoi(reply.FieldsOf(v.Unfold())["replica-priority"])
	// After a switch, the link belongs to the former master.
	if err == nil && l == m.link && isConfiguredPriority(priority) {
		m.setPriority(m.addr, priority)
	}
}

// failback explains when the master will move back, or why it will not.
func (e explainer) failback() []status.Reason {
	c, m := e.c, e.m
	if m.options.FailbackAfter == 0 {
		return nil
	}
	target := c.failbackTarget(m)
	if target == nil {
		return []status.Reason{c.whyNoFailbackTarget(m).Reason()}
	}
	obstacle, wait := c.decideFailback(m, target)
	progress := failovertext.Failback{Target: target.name, Obstacle: obstacle, Refusal: m.failback.Refusal, Wait: wait, Attempts: m.failback.Attempts}
	return []status.Reason{progress.Reason()}
}

// whyNoFailbackTarget names a replica that outranks the master but is not ready, or that cannot be compared with it, if any.
func (c *Core) whyNoFailbackTarget(m *master) failovertext.NoFailbackTarget {
	for _, r := range m.replicas {
		if by, isCertain := c.outranksMaster(r); !isCertain || by != replication.NoCriterion {
			return failovertext.NoFailbackTarget{IsPriorityUnknown: !isCertain, Replica: r.name, OutranksBy: by.String()}
		}
	}
	return failovertext.NoFailbackTarget{}
}

// mayFailBack reports whether i is a ready failback target. It is then polled every second, because an interruption of its
// replication must be noticed and postpone the failback.
func (i *instance) mayFailBack() bool {
	return i.of.options.FailbackAfter > 0 && i.replica != nil && i.replica.readiness.IsReady()
}
