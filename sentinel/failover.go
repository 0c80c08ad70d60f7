package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// failoverState is how far a failover has come.
//
// Rule: behaviour.md 7.1.
type failoverState uint8

const (
	stateNone failoverState = iota
	stateWaitStart
	stateSelectSlave
	stateSendNoOne // never outlives a step, see Check
	stateWaitPromotion
	stateReconfSlaves
	stateUpdateConfig
)

// String is the text of the status replies.
func (s failoverState) String() string {
	return [...]string{"none", "wait_start", "select_slave", "send_slaveof_noone",
		"wait_promotion", "reconf_slaves", "update_config"}[s]
}

// failover is one attempt to fail a master over. The zero value is none.
type failover struct {
	state      failoverState
	epoch      quorum.Epoch  // failover_epoch
	startedAt  time.Duration // failover_start
	stateSince time.Duration // state_change
	candidacy

	kind   failoverKind
	want   failoverRequest // what was asked for, if it is by hand
	forced bool            // it goes on without the votes (E-63)
	epochs int             // further epochs that one by hand has taken (E-62)

	electedAt time.Duration
	promoted  *replica
	awaited   *replica      // the best candidate, until it replies during this selection (E-48)
	sentAt    time.Duration // when SLAVEOF NO ONE was last sent
	polls     int           // INFO replies since, + 1
	retries   int           // promotions that were lost and repeated (E-53)
	sentOne   bool          // SLAVEOF NO ONE has been sent to somebody
	demoted   bool          // the old master was told to follow the new one (E-57)

	learnedUntil time.Duration // until when a replica that a peer has named may take to reply (D-16)

	upstreamFailed bool // the server that the master replicates from could not be queried (E-81)
	loggedUpstream bool // the log says why that server is not adopted

	again     bool          // the transaction was refused: SLAVEOF NO ONE is to be sent alone (E-52)
	refused   string        // the error that SLAVEOF NO ONE alone was answered with …
	refusedAt time.Duration // … and when that was sent

	shardAttempt
	handing     handingOver // how far its master has come that was asked to hand over
	demoteLater bool        // the old master is demoted once a majority has the record
	sync        syncAttempt // what the leader has found out in synchronous mode
	catchUp     catchUp     // the wait for the candidate of a planned failover (G-27)
}

// wantsVotes reports whether this attempt needs votes, or fresh ones.
//
// Rule: E-17.
func (f *failover) wantsVotes() bool {
	return f.state >= stateWaitStart && f.state <= stateWaitPromotion
}

// promotedConfig is the configuration that our last promotion made.
type promotedConfig struct {
	epoch quorum.Epoch
	seq   Seq // its write
	at    time.Duration
}

// promotionUnpublished reports whether nobody knows yet of the configuration that we made,
// since it is being written: voters that became free now would stand themselves.
// They are asked again until then, even if the switch is done here.
//
// Rule: E-17, E-40, L-6.
func (c *Core) promotionUnpublished(m *master) bool {
	return m.lastPromotion.seq > c.durableSeq && m.lastPromotion.epoch == m.configEpoch && m.lastPromotion.epoch == m.ballot.Epoch
}

// stepFailover takes the steps that are due.
func (c *Core) stepFailover(m *master) {
	f := &m.failover
	// Nothing irreversible has been done yet, and the outage is over.
	if c.recovered(m) {
		c.spare(m)
		return
	}
	if f.state == stateSelectSlave {
		c.stepSelection(m)
	}
	// The states follow each other within one step where nothing is waited for.
	if f.state == stateSendNoOne {
		c.sendNoOne(m)
	}
	if f.state == stateWaitPromotion {
		c.watchPromotion(m)
	}
	if f.state == stateReconfSlaves {
		c.reconfigure(m)
	}
	if f.state == stateNone && m.restUntil != never {
		c.repointRest(m)
	}
}

// stepSelection runs the selection that fits the mode and the kind of attempt. An empty case waits.
func (c *Core) stepSelection(m *master) {
	f := &m.failover
	for _, r := range m.replicas {
		c.redialForSelection(r, f.electedAt)
	}
	switch {
	case c.awaitCandidate(m):
	case m.mayBeSpared() && m.sdown && c.now.Mono < c.retryEnd(m): // the master may yet reply
	case m.usesSyncRules():
		if !c.awaitCatchUp(m) {
			c.selectSynchronously(m)
		}
	case !f.kind.promotes():
		c.resolveDispute(m)
	case m.cutOverTarget() != nil && !f.sentOne && !f.kind.isManual():
		c.followCutOver(m, m.cutOverTarget())
	case c.onlyFollows(m) || f.kind.adopts():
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
		return min(c.selectDue(m), c.catchUpDue(m), c.nextOf(f.sync.nextPoll))
	case stateWaitPromotion:
		if f.kind.coordinates() {
			return c.handoverDue(m)
		}
		return c.promotionDue(m)
	case stateReconfSlaves:
		return c.reconfDue(m)
	case stateNone:
		return c.restDue(m)
	}
	return farAway
}

// enter moves the failover of m on.
func (c *Core) enter(m *master, s failoverState) {
	invariant.That(m.failover.state != stateNone, "B-701", "entering state %s without a failover in progress", s)
	invariant.That(s > m.failover.state || s == stateSelectSlave, "B-701", "invalid failover transition from %s to %s", m.failover.state, s)
	m.failover.state, m.failover.stateSince = s, c.now.Mono
	m.eachInstance(func(i *instance) { c.touch(i) }) // how often they are asked for INFO changes
}

// elected makes us the leader of the failover epoch.
//
// Rule: B-710, S-3, S-4.
func (c *Core) elected(m *master) {
	f := &m.failover
	invariant.That(f.state == stateWaitStart, "B-710", "elected in state %s", f.state)
	invariant.That(c.ownVoteCounts(m), "S-3", "leader in epoch %d before its own vote is on disk", f.epoch)
	invariant.That(f.forced || m.votes() >= m.need(), "S-4", "leader in epoch %d with %d of the %d votes needed", f.epoch, m.votes(), m.need())
	// Silence is waited for longer after each lost election; this one is won.
	m.election.noteWon()
	f.electedAt = c.now.Mono
	c.counts.ElectionsWon++
	c.event(event.ElectedLeader, &m.instance, "")
	c.simulateCrash(afterElection)
	c.enter(m, stateSelectSlave)
	c.event(event.FailoverStateSelectSlave, &m.instance, "")
	// INFO received since SDOWN is fresh enough to compare offsets (E-50). If the servers' roles decide the
	// outcome, INFO must be newer than the election, because another leader may have changed them (E-54, E-80 to E-82).
	rolesDecide := !f.kind.promotes() || f.kind.adopts() || m.role == replication.Replica || m.synchronous()
	for _, r := range m.replicas {
		if rolesDecide || r.isNode() || c.mayHaveBeenPromoted(m) {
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

// leadership is whether we may take the next irreversible step.
type leadership uint8

const (
	leads      leadership = iota
	waits                 // not now: votes are being renewed
	superseded            // never in this attempt
	expired               // out of time
)

// mayPromote re-checks, before each SLAVEOF NO ONE, that we still lead.
//
// Rule: E-34, E-42, E-60, E-64.
func (c *Core) mayPromote(m *master) leadership {
	f := &m.failover
	// First, and by force too: nobody would follow a configuration that is older than theirs (E-60).
	if f.epoch <= m.configEpoch {
		return superseded
	}
	if c.disk.Stalled {
		return waits // what came of it could not be told to anybody
	}
	if m.ballot.Epoch != f.epoch || m.ballot.Vote != c.self() {
		return superseded // we have voted since: the other may promote, and with our vote
	}
	// Whoever asked for it by hand has taken the decision that votes are for.
	if f.forced {
		return leads
	}
	if c.freshVotes(m) >= m.need() {
		return leads
	}
	// Votes that are stale are asked for again: only when so many have gone to
	// another that the rest cannot suffice is it over.
	lost := 0
	for _, p := range m.peers {
		if p.voteReply.kind == quorum.VoteForOther {
			lost++
		}
	}
	switch {
	case m.voters()-lost < m.need():
		return superseded
	// Voters of ours are free from then on, however often they are asked (E-11).
	case c.now.Mono >= c.leadershipEnd(m):
		return expired
	}
	return waits
}

// leadershipEnd is when a leader that has no fresh votes is out of time.
func (c *Core) leadershipEnd(m *master) time.Duration {
	return m.ballot.CastAt() + m.timing(c).Limit() + 1
}

// leadershipDue is when mayPromote may change without an input.
func (c *Core) leadershipDue(m *master) time.Duration {
	due := c.leadershipEnd(m)
	if due <= c.now.Mono {
		return c.now.Mono + tickEvery // a sick disk
	}
	return due
}

// confirmLeadOrAbort acts on mayPromote and reports whether to go on.
func (c *Core) confirmLeadOrAbort(m *master) bool {
	switch c.mayPromote(m) {
	case leads:
		return true
	case superseded:
		c.event(event.FailoverAbortNotElected, &m.instance, "")
		c.endAttempt(m)
		// Another was first. That is no failure of ours, and costs no pause and no rank.
		m.election.pauseBriefly(c.now.Mono)
	case expired:
		c.outOfTime(m)
	}
	return false
}

// outOfTime ends an attempt that had its votes and did not use them in time.
//
// Rule: E-34.
func (c *Core) outOfTime(m *master) {
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
	c.markFailed(m, c.self())
	m.election.pauseBriefly(c.now.Mono + time.Second)
}

// A master that answers now and then, each time just before it would be replaced,
// is spared so often within two failover-timeouts, and then replaced.
const sparedMost = 3

// mayBeSpared reports whether the attempt ends if m replies again before the next promotion.
//
// Rule: E-34.
func (m *master) mayBeSpared() bool {
	f := &m.failover
	if !f.kind.sparesTheMaster() {
		return false
	}
	// A synchronous failover loses no write, so one that has sent a promotion is completed. In the other
	// modes, m may have accepted writes throughout. A replica whose promotion arrives late is demoted (B-521).
	return !f.sentOne || !m.synchronous()
}

// recovered reports whether the master has replied again while the leader is selecting a replica.
//
// Rule: E-34.
func (c *Core) recovered(m *master) bool {
	f, e := &m.failover, &m.election
	if f.state != stateSelectSlave || m.sdown || !m.mayBeSpared() || c.onlyFollows(m) {
		return false
	}
	// Brief outages often end here. Proxies would wait for a second election, so this one confirms the master (SY-8).
	if m.synchronous() && m.unreachableAfter > 0 {
		return false
	}
	return e.spared < sparedMost || c.now.Mono > e.sparedAt+m.timing(c).AttemptGap()
}

// spare gives an attempt up because its master has recovered. The outage is
// over: the next one begins as if there had been none.
//
// Rule: E-34.
func (c *Core) spare(m *master) {
	invariant.That(m.failover.promoted == nil, "E-34", "aborting the failover of %s while a replica is being promoted", m.name)
	c.logCoded(event.LevelWarning, event.Event{Code: event.LogMasterRecovered, Master: m.name}, "Failover of '"+m.name+"' aborted: the master is responding again")
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.withdrawPromotions(m)
	c.endAttempt(m)
	// The span counts from the first of the three, so that a master that flaps is replaced in it.
	c.noteRecovery(m)
}

// choose marks r for promotion.
//
// Rule: B-711.
func (c *Core) choose(m *master, r *replica) {
	f := &m.failover
	invariant.That(f.promoted == nil, "E-53", "selected %s while another replica is selected", r.name)
	invariant.That(r.connected() && !r.sdown, "B-711", "selected %s, which is unreachable", r.name)
	invariant.That(r.info.Priority != 0 || r.role == replication.Master, "B-711", "selected %s, which has priority 0", r.name)
	c.logShortfall(m, r)
	c.event(event.SelectedSlave, &r.instance, "")
	r.promoted = true
	f.promoted = r
	c.enter(m, stateSendNoOne)
	c.event(event.FailoverStateSendSlaveofNoone, &r.instance, "")
	c.touch(&m.node)
}

// sendNoOne promotes the chosen replica, with the look at its INFO in the same
// breath.
//
// Rule: B-712, B-713, E-34, E-52, W-3.
func (c *Core) sendNoOne(m *master) {
	f := &m.failover
	r := f.promoted
	// The choice was made in this step, but an order needs a connection: who has
	// none now may have it again when the others have been tried.
	if !r.connected() || r.sdown {
		c.tryNext(m, "the connection to it was lost")
		return
	}
	if f.kind.coordinates() && r.role == replication.Master {
		f.kind = byHand // it has taken over already: that is only to be settled
	}
	if f.kind.coordinates() && (m.sdown || !m.connected()) {
		c.giveUpHandover(m, "the master is unreachable", false)
		return
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	// A node has been promoted by its cluster: only the proof by a second INFO is left (E-82, E-83).
	switch {
	case m.shard != nil && r.role != replication.Master:
		if !c.orderNode(m, r) {
			return
		}
	case r.isNode():
	case f.kind.coordinates():
		c.askToHandOver(m)
	default:
		c.sendOrder(&r.instance, replication.Addr{})
		f.sentOne = true
	}
	f.sentAt, f.polls = c.now.Mono, 0
	f.again, f.refused = false, ""
	r.promotionSent = sentPromotion{at: c.now.Mono, on: r.link.cmd.id, runID: r.runID}
	// An INFO that is under way was asked for before the order, and proves nothing: one behind it
	// does.
	r.infoPoll.stopWaiting()
	r.infoPoll.request()
	c.touch(&r.instance)
	c.enter(m, stateWaitPromotion)
	c.event(event.FailoverStateWaitPromotion, &r.instance, "")
}

// considerPromotion ends the wait when the chosen replica's INFO, asked for
// after the SLAVEOF, says that it is a master, whatever was answered to that;
// or that it is none, behind a refusal.
//
// Rule: B-530, E-52, E-53, E-60, S-6, G-19.
func (c *Core) considerPromotion(m *master, r *replica, askedAt time.Duration) {
	f := &m.failover
	c.acceptLatePromotion(m, r)
	if !r.promoted || f.state != stateWaitPromotion || askedAt < f.sentAt {
		return
	}
	if r.promotionSent.repliedAt == 0 {
		r.promotionSent.repliedAt = c.now.Mono
	}
	// A refusal alone proves nothing, and neither does INFO that was asked for before
	// it: both together end the wait.
	if r.role != replication.Master {
		switch {
		case f.refused == "" || askedAt < f.refusedAt:
		case f.kind.coordinates():
			c.giveUpHandover(m, "the replica replied "+f.refused, false)
		default:
			c.tryNext(m, "it replied "+f.refused)
		}
		return
	}
	// A node that was reset says master, too: CLUSTER NODES, which comes behind INFO, tells who owns the slots (CL-35).
	if m.shard != nil && !m.ownsShard(r) {
		return
	}
	// A configuration as new was heard of meanwhile, which others follow by now (E-60).
	if f.epoch <= m.configEpoch {
		c.endAttempt(m)
		return
	}
	if !f.kind.coordinates() && !c.mayConfirm(m, r) {
		return
	}
	if m.synchronous() && !c.verifyPromotion(m, &r.instance) {
		c.tryNext(m, "its data changed after it was selected")
		return
	}
	if f.kind.coordinates() && c.mayPromote(m) == leads {
		c.saveHandover(m)
		return
	}
	if f.kind.coordinates() || f.handing.saving {
		c.logLine(event.LevelNotice, fmt.Sprintf("Coordinated failover of '%s': switchover completed in %d ms", m.name, ms(c.now.Mono-f.handing.since)))
		m.assumeHandoverEnded() // there is nothing to be ended before it is told to follow (G-35)
	}
	c.announcePromotion(m, r)
}

// announcePromotion makes r the master of a new configuration, and begins to repoint the other servers.
// The announcements are held until that configuration is on disk, so a restart cannot take one back.
//
// Rule: B-530, E-40.
func (c *Core) announcePromotion(m *master, r *replica) {
	f := &m.failover
	c.tookOver(m, r)
	m.copies.history.Observe(&r.info, bestcopy.Promotion)
	c.holdIfPlanned(m, r, f.kind.isPlanned())
	c.newConfiguration(m, f.epoch)
	c.enter(m, stateReconfSlaves)
	if m.synchronous() {
		c.recordPromotion(m, &r.instance, f.sync)
	}
	m.lastPromotion = promotedConfig{f.epoch, c.seq, c.now.Mono}
	// From here on the promotion is told, but each word of it waits for the write.
	c.awaitWrite(m) // what the voters are asked, and when, is another matter once it is on disk
	c.publishView(m)
	c.event(event.PromotedSlave, &r.instance, "")
	c.simulateCrash(afterPromotion)
	c.event(event.FailoverStateReconfSlaves, &m.instance, "")
	c.runReconfigScript(m, "leader", c.text(m.addr), c.text(r.addr))
	m.failover.demoteLater = m.synchronous() // a hello would wait for the pause, and the demotion behind it
	c.helloAll(m)
	c.demoteOld(m)
	c.touch(&m.node)
}

// demoteOld turns the old master into a replica of the new one at once. Where it
// is down the order lies in wait on its connection: a process that only hung reads
// it first when it goes on.
//
// Rule: E-57, W-13, R-17, G-51.
func (c *Core) demoteOld(m *master) {
	f := &m.failover
	// Until a majority has the record, another leader may keep the old master (SY-13).
	unconfirmed := m.synchronous() && m.reportedOnThisConnection() && !c.ensureRecordConfirmed(m, m.link.cmd.triedAt)
	if f.demoteLater = unconfirmed; unconfirmed {
		return
	}
	// The demotion takes over the pause, which ends after the writers are disconnected. When
	// adopting, the pause may be that of a leader that died (G-24).
	unpause := f.handing.paused || f.kind.adopts()
	f.handing.paused = false
	c.endAck(m)
	// Without a connection considerRole does it when it is back (E-57).
	unidentified := m.synchronous() && !m.reportedOnThisConnection()
	if m.link.cmd.state == connClosed || m.isNode() || unidentified {
		return
	}
	c.changeRole(&m.instance, order{to: f.promoted.addr, unpause: unpause})
	f.demoted = true
}
