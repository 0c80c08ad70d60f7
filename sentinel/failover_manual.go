package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/lease"
	"gosentinel/sentinel/internal/refusal"
)

// After a split vote, a manual failover tries at most maxManualEpochs further epochs. It waits at most maxRivalWait for
// another Sentinel's failover. Both are small because an operator is waiting (E-62, E-63).
const (
	maxManualEpochs = 3
	maxRivalWait    = 2 * time.Second
)

// switchoverVoteWait is how long a plain failover of a working master waits for unresponsive voters. Without their votes it
// loses writes, which a voter's slow disk must not cause (G-22).
const switchoverVoteWait = 1500 * time.Millisecond

// startManualFailover starts a failover that an operator has requested and failoverRefusal has accepted, and replies OK.
//
// Rule: B-740, E-61, K-2.5, G-14.
func (c *Core) startManualFailover(m *master, id ReqID, want failoverRequest) {
	if want.replacesElection(m) {
		c.abortUnelected(m, "", "Election for '"+m.name+"' aborted in favour of SENTINEL FAILOVER with FORCE")
	}
	c.logCoded(event.LevelNotice, event.Event{Code: event.LogManualFailover, Master: m.name}, "Executing user requested FAILOVER of '"+m.name+"'")
	want.triesSwitchover = !want.coordinated && !want.force && !m.synchronous() && !m.belongsToCluster()
	c.startRequested(m, want)
	// The reply is emitted after the start, so that it too waits until the vote is saved (E-40).
	c.emit(Respond{ID: id, Value: resp.OK})
}

// startRequested starts the election for a failover request. It also requests INFO, because the selection needs replies
// that are newer than the start.
func (c *Core) startRequested(m *master, want failoverRequest) {
	kind := attempt.Manual
	if want.coordinated {
		kind = attempt.Coordinated
		m.infoPoll.request()
		c.touch(&m.instance)
	}
	c.startAttempt(m, kind)
	m.failover.manualOptions = want
	// The start has touched the replicas, so these requests are sent in this step.
	for _, r := range m.replicas {
		r.infoPoll.request()
	}
}

// decideManualElection decides how a manual failover continues while it lacks the votes: it waits, tries a new epoch,
// aborts, or is forced. A forced failover continues without the votes, as in Redis Sentinel. COORDINATED and
// cluster shards are never forced. Where proxies may still write to the old master under a lease, only FORCE allows it.
//
// Rule: E-62, E-63, G-15.
func (c *Core) decideManualElection(m *master) {
	f := &m.failover
	isWithheld, isEpochTaken, awaitsReply := c.summarizeVoteReplies(m)
	switch {
	// Another Sentinel is running a failover. If that succeeds, this one is unnecessary (E-62).
	case (isWithheld || c.yieldsToRival(m)) && c.now.Mono < f.startedAt+maxRivalWait:
		return
	// This need not wait for the own vote to be saved, because the new epoch gets a new vote.
	case isEpochTaken && f.extraEpochs < maxManualEpochs && !c.warnIfOutOfEpochs(m):
		c.nextManualEpoch(m)
	// Even a forced failover waits until the own vote counts. If it were not saved, this Sentinel could vote again in
	// the same epoch after a crash (S-2).
	case !c.ownVoteCounts(m):
	case !awaitsReply || c.now.Mono >= c.manualVoteDeadline(m):
		m.election.NoteLost()
		switch {
		case f.kind.Coordinates():
			c.abortUnelected(m, "", "Coordinated failover of '"+m.name+"' aborted: not enough votes")
		case m.shard != nil: // cluster nodes do not obey a single Sentinel (CL-40)
			c.abortUnelected(m, event.LogShardFailoverAborted, "Failover of '"+m.name+"' aborted: not enough votes")
		case f.manualOptions.protectsLeases(m):
			c.abortUnelected(m, "", fmt.Sprintf("Failover of '%s' aborted with %d of %s. %s", m.name, m.votesGranted(), plural.Count(m.votesNeeded(), "vote"), refusal.LeasesAdvice))
		default:
			c.forceLeadership(m)
		}
	}
}

// awaitsManualSwitch reports whether an operator's request to replace m is accepted and not yet fulfilled. A peer's
// newer epoch for the same master ends any other attempt, but leaves this one to continueManual.
func (m *master) awaitsManualSwitch() bool {
	f := &m.failover
	return f.kind.IsManual() && f.state < stateReconfSlaves
}

// continueManual handles a manual failover after a peer's election has kept the master, as a change
// of synchronous members does. That does not fulfil the request, so it must not end it silently.
//
// Rule: E-62.
func (c *Core) continueManual(m *master) {
	f := &m.failover
	mayRepeatElection := f.state == stateWaitStart && c.now.Mono < f.startedAt+maxRivalWait
	// The peer may have restored a master that was down, and FORCE must not replace that one.
	stillWanted := !m.sdown && !f.manualOptions.force
	switch {
	case stillWanted && f.epoch > m.configEpoch:
		c.touch(&m.node)
	case stillWanted && mayRepeatElection && !c.warnIfOutOfEpochs(m):
		c.nextManualEpoch(m)
	default:
		c.abortUnelected(m, "", fmt.Sprintf("Failover of '%s' aborted: another Sentinel confirmed the master in epoch %d", m.name, m.configEpoch))
	}
}

// abortUnelected ends a manual failover that did not get the votes it needs, and logs why. code may be "".
func (c *Core) abortUnelected(m *master, code event.LogCode, why string) {
	if code == "" {
		c.logLine(event.LevelWarning, why)
	} else {
		c.logCoded(event.LevelWarning, event.Event{Code: code, Master: m.name}, why)
	}
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
}

// summarizeVoteReplies summarizes the peers' replies to the vote request. isWithheld: a peer withholds its vote but may soon
// grant it. isEpochTaken: a peer has voted otherwise in this epoch or a later one. awaitsReply: a peer that may be
// alive has not replied.
func (c *Core) summarizeVoteReplies(m *master) (isWithheld, isEpochTaken, awaitsReply bool) {
	for _, p := range m.peers {
		switch p.voteReply.Kind {
		case quorum.VoteWithheld:
			isWithheld = isWithheld || c.now.Mono-p.voteReply.WithheldSince <= maxRivalWait
		case quorum.VoteForOther, quorum.VoteRefused:
			isEpochTaken = isEpochTaken || p.opinion.LeaderEpoch >= m.failover.epoch
			isWithheld = isWithheld || p.refusedOutdatedRecord()
		case quorum.NoReply:
			// A connection that has just broken does not prove that the peer is down. It may be voting for a rival in
			// this same epoch.
			mayBeAlive := p.connected() || !p.sdown && p.link.refusals.LastAt == never
			awaitsReply = awaitsReply || !p.isDisplaced() && mayBeAlive
		}
	}
	return isWithheld, isEpochTaken, awaitsReply
}

// refusedOutdatedRecord reports whether p refused a manual failover's vote request that carried an earlier synchronous
// record (the list of members). It may grant the same request with the current one, so the caller waits.
//
// Rule: E-62, SY-7.
func (p *peer) refusedOutdatedRecord() bool {
	m, reply := p.of, &p.voteReply
	refused := m.failover.kind.IsManual() && reply.Kind == quorum.VoteRefused
	return refused && m.synchronous() && reply.SentAt < m.sync.recordAt
}

// nextManualEpoch restarts the election in an epoch above all known ones, because each Sentinel votes only once per
// epoch.
//
// Rule: E-62.
func (c *Core) nextManualEpoch(m *master) {
	f := &m.failover
	f.epoch = c.advanceEpoch(m)
	c.markMasterChanged(m)
	f.extraEpochs++
	c.publishEpoch(event.NewEpoch, f.epoch, m)
	// startedAt stays: the operator's wait is bounded over all epochs together.
	c.openElection(m)
}

// forceLeadership makes this Sentinel the leader without enough votes, because Redis Sentinel needs none for SENTINEL FAILOVER.
//
// Rule: E-63, B-741.
func (c *Core) forceLeadership(m *master) {
	f := &m.failover
	invariant.That(f.kind.MayBeForced(), "E-63", "a %s failover of %s must not be forced", f.kind, m.name)
	f.forced = true
	c.logCoded(event.LevelWarning, event.Event{Code: event.LogFailoverForced, Master: m.name, Epoch: uint64(f.epoch)},
		fmt.Sprintf("Failover of '%s' is forced in epoch %d with %d of %s", m.name, f.epoch, m.votesGranted(), plural.Count(m.votesNeeded(), "vote")))
	c.becomeLeader(m)
}

// manualVoteDeadline is when a manual failover stops waiting for unresponsive peers, and is forced or aborted.
//
// Rule: E-63, P-29.
func (c *Core) manualVoteDeadline(m *master) time.Duration {
	roundTrip := time.Duration(0)
	for _, p := range m.peers {
		roundTrip = max(roundTrip, p.link.rtt)
	}
	wait := quorum.ForceAfter(roundTrip) // 100 ms plus four round trips, at most 500 ms
	if m.usesLeases() {
		wait += lease.MaxDuration // unreachable peers may have granted leases, which must expire first
	}
	f := &m.failover
	if f.manualOptions.triesSwitchover && !m.sdown && !m.usesLeases() {
		wait = switchoverVoteWait
	}
	isNeverForced := f.kind.Coordinates() || m.shard != nil
	if isNeverForced {
		wait = max(wait, maxRivalWait) // it cannot be forced, so a slow voter would abort it
	}
	// Voters with slow disks would otherwise abort every repeat of a request that needs their votes.
	needsVotes := isNeverForced || f.manualOptions.protectsLeases(m)
	if needsVotes && m.election.Lost > 0 {
		wait = max(wait, m.timing(c).Limit())
	}
	return f.startedAt + wait
}

// manualDue is when decideManualElection may decide without an input.
func (c *Core) manualDue(m *master) time.Duration {
	return c.earliestFuture(c.manualVoteDeadline(m), m.failover.startedAt+maxRivalWait)
}
