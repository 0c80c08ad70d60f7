package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/promotion"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/switchover"
)

// failoverState is the phase of a failover attempt. An attempt only moves forward, except that it may return to the
// selection.
//
// Rule: behaviour.md 7.1.
type failoverState uint8

const (
	stateNone      failoverState = iota
	stateWaitStart               // waits for the election
	stateSelectSlave
	stateSendNoOne // never outlasts a step, which Check asserts
	stateWaitPromotion
	stateReconfSlaves
	stateUpdateConfig
)

// String is the name of the state in Redis Sentinel's replies.
func (s failoverState) String() string {
	return [...]string{"none", "wait_start", "select_slave", "send_slaveof_noone",
		"wait_promotion", "reconf_slaves", "update_config"}[s]
}

// failover is this Sentinel's attempt to fail a master over. The zero value means that none is in progress.
type failover struct {
	state      failoverState
	epoch      quorum.Epoch  // the epoch of its election, and of the configuration that it creates
	startedAt  time.Duration // when the election started
	stateSince time.Duration // when state last changed
	candidacy

	kind          attempt.Kind
	manualOptions failoverRequest // the options of a manual failover
	forced        bool            // a manual failover that continues without enough votes (E-63)
	extraEpochs   int             // how many additional epochs a manual failover has used (E-62)

	electedAt        time.Duration
	promoted         *replica      // the selected replica; nil before and during a selection
	awaited          *replica      // the best candidate, until it replies during this selection (E-48)
	sentAt           time.Duration // when SLAVEOF NO ONE was last sent
	polls            int           // INFO replies since then, which lengthen the polling interval
	retries          int           // promotions that were lost and repeated (E-53)
	promotionWasSent bool          // some server may become a master through this attempt
	demoted          bool          // the old master has been sent its demotion (E-57)

	learnedReplicasUntil time.Duration // the end of the wait for replicas that a peer has just named (D-16)

	upstreamFailed bool // the server that the master replicates from could not be queried (E-81)
	loggedUpstream bool // the log says why that server is not adopted

	mustResendAlone bool          // the transaction was refused, so SLAVEOF NO ONE must be sent alone (E-52)
	refusalText     string        // the error reply to that command; "" = none
	refusedAt       time.Duration // when the refused command was sent

	shardAttempt
	switchover  switchover.Progress[LinkID] // the progress of a coordinated failover
	demoteLater bool                        // the old master is demoted once a majority has the record
	sync        syncrep.Attempt             // the leader's findings in synchronous mode
	catchUp     switchover.CatchUp          // the wait for the candidate of a planned failover (G-27)
}

// wantsVotes reports whether this attempt sends vote requests. A leader repeats them until its promotion is
// confirmed, because they keep the voters from electing another leader.
//
// Rule: E-17.
func (f *failover) wantsVotes() bool {
	return f.state >= stateWaitStart && f.state <= stateWaitPromotion
}

// promotedConfig identifies the configuration that this Sentinel's last promotion created.
type promotedConfig struct {
	epoch quorum.Epoch
	seq   Seq // the write that saves it
	at    time.Duration
}

// promotionUnpublished reports whether the configuration of this Sentinel's promotion is still being written, so that
// no peer knows of it. Voters whose lock expired now would start another election. The leader therefore repeats its
// vote requests until the write completes, even if it has already switched locally.
//
// Rule: E-17, E-40, L-6.
func (c *Core) promotionUnpublished(m *master) bool {
	return m.lastPromotion.seq > c.durableSeq && m.lastPromotion.epoch == m.configEpoch && m.lastPromotion.epoch == m.ballot.Epoch
}

// stepFailover advances m's failover as far as it can in this step.
func (c *Core) stepFailover(m *master) {
	f := &m.failover
	if c.mustAbortForRecovery(m) {
		c.abortForRecovery(m)
		return
	}
	if f.state == stateSelectSlave {
		c.stepSelection(m)
	}
	// These are not alternatives: an attempt passes through several states in one step if none has to wait.
	if f.state == stateSendNoOne {
		c.sendPromotion(m)
	}
	if f.state == stateWaitPromotion {
		c.watchPromotion(m)
	}
	if f.state == stateReconfSlaves {
		c.reconfigure(m)
	}
	if f.state == stateNone && m.repointUntil != never {
		c.repointRemaining(m) // the last failover ended before all replicas followed the new master
	}
}

// stepSelection runs the selection that fits the mode and the kind of attempt. An empty case waits. A successor (the result of
// a switchover that this Sentinel did not lead) is a master already, so it is adopted.
// The catch-up lets a manual failover's candidate receive the proxies' last writes.
func (c *Core) stepSelection(m *master) {
	f := &m.failover
	for _, r := range m.replicas {
		c.redialForSelection(r, f.electedAt) // the usual delay before a redial would outlast the selection
	}
	switch {
	case c.awaitCandidate(m): // the best replica must reply during this selection before it is promoted
	case m.abortsOnRecovery() && m.sdown && c.now.Mono < c.retryEnd(m): // the master may yet reply
	case m.usesSyncRules():
		if !c.awaitCatchUp(m) {
			c.selectSynchronously(m)
		}
	case !f.kind.Promotes():
		c.resolveDispute(m)
	case c.onlyFollows(m) || f.kind.Adopts(): // onlyFollows: the Sentinels may only follow a cluster's own switch
		c.selectSuccessor(m)
	case c.awaitCatchUp(m):
	default:
		c.selectServer(m)
	}
}

// failoverDue is when stepFailover has work to do without an input.
func (c *Core) failoverDue(m *master) time.Duration {
	f := &m.failover
	switch f.state {
	case stateSelectSlave:
		return min(c.selectDue(m), c.catchUpDue(m), c.earliestFuture(f.sync.NextPoll))
	case stateWaitPromotion:
		if f.kind.Coordinates() {
			return c.switchoverDue(m)
		}
		return c.promotionDue(m)
	case stateReconfSlaves:
		return c.reconfDue(m)
	case stateNone:
		return c.repointingDue(m)
	}
	return farAway
}

// enterFailoverState moves m's attempt to state s.
func (c *Core) enterFailoverState(m *master, s failoverState) {
	invariant.That(m.failover.state != stateNone, "B-701", "entering state %s without a failover in progress", s)
	invariant.That(s > m.failover.state || s == stateSelectSlave, "B-701", "invalid failover transition from %s to %s", m.failover.state, s)
	m.failover.state, m.failover.stateSince = s, c.now.Mono
	m.eachInstance(func(i *instance) { c.touch(i) }) // their INFO period depends on the state
}

// becomeLeader makes this Sentinel the leader of the attempt's epoch, and starts the selection.
//
// Rule: B-710, S-3, S-4.
func (c *Core) becomeLeader(m *master) {
	f := &m.failover
	invariant.That(f.state == stateWaitStart, "B-710", "elected in state %s", f.state)
	invariant.That(c.ownVoteCounts(m), "S-3", "leader in epoch %d before its own vote is on disk", f.epoch)
	invariant.That(f.forced || m.votesGranted() >= m.votesNeeded(), "S-4", "leader in epoch %d with %d of the %d votes needed", f.epoch, m.votesGranted(), m.votesNeeded())
	// Each lost election lengthens the wait for unresponsive voters. A win resets it.
	m.election.NoteWon()
	f.electedAt = c.now.Mono
	c.counts.ElectionsWon++
	c.event(event.ElectedLeader, &m.instance, "")
	c.simulateCrash(afterElection)
	c.enterFailoverState(m, stateSelectSlave)
	c.event(event.FailoverStateSelectSlave, &m.instance, "")
	// INFO received since SDOWN is fresh enough to compare offsets (E-50). If the servers' roles decide the
	// outcome, INFO must be newer than the election, because another leader may have changed them (E-54, E-80 to E-82).
	rolesDecide := !f.kind.Promotes() || f.kind.Adopts() || m.role == replication.Replica || m.synchronous()
	for _, r := range m.replicas {
		if rolesDecide || r.isClusterNode() || c.mayHaveBeenPromoted(m) {
			r.infoPoll.request()
		}
		c.touch(&r.instance)
	}
	if rolesDecide || c.needsCatchUp(m) {
		m.infoPoll.request()
	}
	c.touch(&m.instance)
	c.touch(&m.node)
}

// checkLeadership checks that this Sentinel is still the leader. It runs before each promotion, because a stall or a
// partition since the election may have let the voters elect another one. Held allows the promotion and Unproven delays it.
// Superseded (by another leader or configuration) and Expired (the votes are too old) end the attempt.
//
// Rule: E-34, E-42, E-60, E-64.
func (c *Core) checkLeadership(m *master) promotion.Leadership {
	f := &m.failover
	lost := m.countPeersThat(func(p *peer) bool { return p.voteReply.Kind == quorum.VoteForOther })
	return promotion.Mandate{
		IsOutdated:     f.epoch <= m.configEpoch,
		IsDiskStalled:  c.disk.Stalled,
		HasVotedAgain:  m.ballot.Epoch != f.epoch || m.ballot.Vote != c.self(),
		IsForced:       f.forced,
		FreshVotes:     c.freshVotes(m),
		NeededVotes:    m.votesNeeded(),
		PossibleVotes:  m.voters() - lost,
		HaveLocksEnded: c.now.Mono >= c.leadershipEnd(m),
	}.Check()
}

// leadershipEnd is when a leader without fresh (recently renewed) votes must abort. A vote normally keeps its voter from
// electing another leader for at most Limit, which is half the election timeout.
func (c *Core) leadershipEnd(m *master) time.Duration {
	return m.ballot.CastAt() + m.timing(c).Limit() + 1
}

// leadershipDue is when checkLeadership may change without an input. A forced attempt, fresh votes or a stalled disk can
// keep the selection going past leadershipEnd. It is then polled, because a deadline in the past would cause a busy loop.
func (c *Core) leadershipDue(m *master) time.Duration {
	due := c.leadershipEnd(m)
	if due <= c.now.Mono {
		return c.now.Mono + tickPeriod
	}
	return due
}

// confirmLeadOrAbort reports whether this Sentinel may promote now. If it never may in this attempt, it aborts the
// attempt, so after false the caller must not assume that one is in progress.
func (c *Core) confirmLeadOrAbort(m *master) bool {
	switch c.checkLeadership(m) {
	case promotion.Held:
		return true
	case promotion.Superseded:
		c.event(event.FailoverAbortNotElected, &m.instance, "")
		c.endAttempt(m)
		// Losing to another leader is not a failure, so it causes no backoff and does not lower this Sentinel's rank.
		m.election.PauseBriefly(c.now.Mono)
	case promotion.Expired:
		c.abortForExpiredVotes(m)
	}
	return false
}

// abortForExpiredVotes aborts an attempt whose votes expired before it used them. That counts as a failure, so a peer goes first
// in the next election.
//
// Rule: E-34.
func (c *Core) abortForExpiredVotes(m *master) {
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
	c.markFailed(m, c.self())
	m.election.PauseBriefly(c.now.Mono + time.Second)
}

// maxRecoveryAborts is how many attempts a recovery of the master may abort within two failover timeouts. Without a limit, a
// flapping master that always replies just in time would never be replaced.
const maxRecoveryAborts = 3

// abortsOnRecovery reports whether the attempt ends if m replies again before the next promotion.
//
// Rule: E-34.
func (m *master) abortsOnRecovery() bool {
	f := &m.failover
	if !f.kind.EndsOnRecovery() {
		return false
	}
	// A synchronous failover loses no write, so one that has sent a promotion is completed. In the other
	// modes, m may have accepted writes throughout. A replica whose promotion arrives late is demoted (B-521).
	return !f.promotionWasSent || !m.synchronous()
}

// mustAbortForRecovery reports whether the attempt must be aborted because the master has replied again during the selection.
// Replacing a working master would lose its latest writes.
//
// Rule: E-34.
func (c *Core) mustAbortForRecovery(m *master) bool {
	f, e := &m.failover, &m.election
	if f.state != stateSelectSlave || m.sdown || !m.abortsOnRecovery() || c.onlyFollows(m) {
		return false
	}
	// Brief outages often end here. Proxies would wait for a second election, so this one confirms the master (SY-8).
	if m.synchronous() && m.unreachableAfter > 0 {
		return false
	}
	return e.Recoveries(c.now.Mono, m.timing(c).AttemptGap()) < maxRecoveryAborts
}

// abortForRecovery aborts an attempt because its master has recovered. That is not a failure, so the next outage starts without
// a backoff. The event is -failover-abort-not-elected although this Sentinel was elected, because Redis Sentinel has no
// event for a recovery; the log line gives the real cause.
//
// Rule: E-34.
func (c *Core) abortForRecovery(m *master) {
	invariant.That(m.failover.promoted == nil, "E-34", "aborting the failover of %s while a replica is being promoted", m.name)
	c.logCoded(event.LevelWarning, event.Event{Code: event.LogMasterRecovered, Master: m.name}, "Failover of '"+m.name+"' aborted: the master is responding again")
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	// An earlier candidate's promotion may still be undelivered, and would create a second master.
	c.withdrawPromotions(m)
	c.endAttempt(m)
	// This counts toward maxRecoveryAborts.
	m.election.NoteRecovery(c.now.Mono, m.timing(c).AttemptGap())
}

// selectForPromotion selects r for promotion. sendPromotion follows in the same step.
//
// Rule: B-711.
func (c *Core) selectForPromotion(m *master, r *replica) {
	f := &m.failover
	invariant.That(f.promoted == nil, "E-53", "selected %s while another replica is selected", r.name)
	invariant.That(r.connected() && !r.sdown, "B-711", "selected %s, which is unreachable", r.name)
	invariant.That(r.info.Priority != 0 || r.role == replication.Master, "B-711", "selected %s, which has priority 0", r.name)
	c.logShortfall(m, r) // warns if a manual failover promotes r before it has caught up
	c.event(event.SelectedSlave, &r.instance, "")
	r.promoted = true
	f.promoted = r
	c.enterFailoverState(m, stateSendNoOne)
	c.event(event.FailoverStateSendSlaveofNoone, &r.instance, "")
	c.touch(&m.node)
}

// sendPromotion sends the selected replica its promotion, in the form that the attempt needs. INFO follows in the same
// packet, so the confirmation takes no extra round trip.
//
// Rule: B-712, B-713, E-34, E-52, W-3.
func (c *Core) sendPromotion(m *master) {
	f := &m.failover
	r := f.promoted
	// A promotion needs a connection. The replica may be selected again if it reconnects.
	if !r.connected() || r.sdown {
		c.abandonPromotion(m, "the connection to it was lost")
		return
	}
	if f.kind.Coordinates() && r.role == replication.Master {
		f.kind = attempt.Manual // the switchover has already happened, and only needs to be announced
	}
	if f.kind.Coordinates() && (m.sdown || !m.connected()) {
		c.abortSwitchover(m, "the master is unreachable", false)
		return
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	// A cluster node that is a master has been promoted by its cluster, and only INFO must confirm that (E-82, E-83).
	switch {
	case m.shard != nil && r.role != replication.Master:
		if !c.sendClusterFailover(m, r) {
			return
		}
	case r.isClusterNode():
	case f.kind.Coordinates():
		c.beginSwitchover(m)
	default:
		c.sendOrder(&r.instance, replication.Addr{}) // the zero address means SLAVEOF NO ONE
		f.promotionWasSent = true
	}
	f.sentAt, f.polls = c.now.Mono, 0
	f.mustResendAlone, f.refusalText = false, ""
	r.promotionSent = sentPromotion{at: c.now.Mono, on: r.link.cmd.id, runID: r.runID} // to detect a reconnection or restart
	// An INFO in flight was requested before the promotion and cannot confirm it, so another one is sent.
	r.infoPoll.stopWaiting()
	r.infoPoll.request()
	c.touch(&r.instance)
	c.enterFailoverState(m, stateWaitPromotion)
	c.event(event.FailoverStateWaitPromotion, &r.instance, "")
}

// considerPromotion checks an INFO reply of r, requested at askedAt, for the outcome of its promotion. Only INFO that
// was requested after the promotion counts. The master role confirms it, whatever the reply to SLAVEOF was. The
// replica role means failure only after a refusal; otherwise watchPromotion decides how long to wait.
//
// Rule: B-530, E-52, E-53, E-60, S-6, G-19.
func (c *Core) considerPromotion(m *master, r *replica, askedAt time.Duration) {
	f := &m.failover
	c.acceptLatePromotion(m, r) // selects r again if it was abandoned but has become a master after all
	if !r.promoted || f.state != stateWaitPromotion || askedAt < f.sentAt {
		return
	}
	if r.promotionSent.repliedAt == 0 {
		r.promotionSent.repliedAt = c.now.Mono
	}
	// A refused command does not prove the role, and neither does INFO that was requested before it.
	if r.role != replication.Master {
		switch {
		case f.refusalText == "" || askedAt < f.refusedAt:
		case f.kind.Coordinates():
			c.abortSwitchover(m, "the replica replied "+f.refusalText, false)
		default:
			c.abandonPromotion(m, "it replied "+f.refusalText)
		}
		return
	}
	// A node that was reset also reports the master role. CLUSTER NODES, which follows INFO, shows whether it owns
	// the slots (CL-35).
	if m.shard != nil && !m.ownsShard(r) {
		return
	}
	// A peer has meanwhile announced a configuration that is at least as new, so this one would be ignored (E-60).
	if f.epoch <= m.configEpoch {
		c.endAttempt(m)
		return
	}
	if f.kind.Coordinates() && f.hasLostTarget() {
		c.touch(&m.node) // stepSwitchover falls back
		return
	}
	if !f.kind.Coordinates() && !c.mayConfirm(m, r) { // r has restarted, or is late and another leader may have been elected
		return
	}
	if m.synchronous() && !c.verifyPromotion(m, &r.instance) {
		c.abandonPromotion(m, "its data changed after it was selected")
		return
	}
	if f.kind.Coordinates() && c.checkLeadership(m) == promotion.Held {
		c.persistSwitchover(m) // r rewrites its configuration file first, and a later INFO returns here
		return
	}
	if f.kind.Coordinates() || f.switchover.IsRewritingConfig {
		c.logLine(event.LevelNotice, fmt.Sprintf("Coordinated failover of '%s': switchover completed in %d ms", m.name, ms(c.now.Mono-f.switchover.Since)))
		m.assumeHandoverEnded() // its demotion needs no FAILOVER ABORT (G-35)
	}
	c.announcePromotion(m, r)
}

// announcePromotion makes r the master of a new configuration, and begins to repoint the other servers.
// The announcements are held until that configuration is on disk, so a restart cannot take one back.
//
// Rule: B-530, E-40.
func (c *Core) announcePromotion(m *master, r *replica) {
	f := &m.failover
	c.scheduleEpochBumps(m, r)                            // after a cluster TAKEOVER, so that the old master cannot reclaim its slots
	m.copies.history.Observe(&r.info, bestcopy.Promotion) // r's data is now the group's data
	c.holdIfPlanned(m, r, f.kind.IsPlanned())             // keeps a failback from undoing an operator's choice
	c.setConfigEpoch(m, f.epoch)
	c.enterFailoverState(m, stateReconfSlaves)
	if m.synchronous() {
		c.recordPromotion(m, &r.instance, f.sync) // the record of the members now has r as its master
	}
	m.lastPromotion = promotedConfig{f.epoch, c.seq, c.now.Mono}
	c.awaitWrite(m) // the vote requests stop once the configuration is on disk
	// Clients are given r's address from here on, once it is saved.
	c.publishView(m)
	c.event(event.PromotedSlave, &r.instance, "")
	c.simulateCrash(afterPromotion)
	c.event(event.FailoverStateReconfSlaves, &m.instance, "")
	c.runReconfigScript(m, "leader", c.announcedEndpoint(m.addr), c.announcedEndpoint(r.addr))
	// Synchronous mode may postpone the demotion. The flag is set before the broadcast, so that a master that a switchover
	// has paused gets no hello: the blocked PUBLISH would hold up the demotion behind it (awaitsUnpause).
	m.failover.demoteLater = m.synchronous()
	c.broadcastHello(m)
	c.demoteOldMaster(m)
	c.touch(&m.node)
}

// demoteOldMaster makes the old master a replica of the new one without waiting for a parallel-syncs slot, because it may
// still accept writes. If it is down, the command waits on its connection, so a process that was only stalled reads
// it as soon as it resumes.
//
// Rule: E-57, W-13, R-17, G-51.
func (c *Core) demoteOldMaster(m *master) {
	f := &m.failover
	// Until a majority has the record, another leader may keep the old master (SY-13).
	unconfirmed := m.synchronous() && m.reportedOnThisConnection() && !c.ensureRecordConfirmed(m, m.link.cmd.dialedAt)
	if f.demoteLater = unconfirmed; unconfirmed {
		return
	}
	// The demotion takes over the pause, which ends after the writers are disconnected. When
	// adopting, the pause may be that of a leader that died (G-24).
	unpause := f.switchover.IsPaused || f.kind.Adopts()
	f.switchover.IsPaused = false
	c.releaseSwitchover(m)
	// Without a connection, repointIfStray demotes it when it returns (E-57). A cluster node demotes itself. In
	// synchronous mode, INFO must first show which process is connected. Without a demotion, a pause is left to expire.
	unidentified := m.synchronous() && !m.reportedOnThisConnection()
	if m.link.cmd.state == connClosed || m.isClusterNode() || unidentified {
		return
	}
	c.changeRole(&m.instance, order{to: f.promoted.addr, unpause: unpause})
	f.demoted = true
}
