package sentinel

import (
	"iter"
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/voting"
)

// An attempt is one try at a failover, and begins with an election in a new epoch. A vote locks its voter: it briefly refuses
// other candidates. While a lease lasts, this Sentinel does not vote, so that the proxy that holds it may write. A displaced
// peer has no vote, because another process may be replying at its address. In a dispute, two masters share one config epoch.

// election is the state of this Sentinel's elections for one master.
type election struct {
	voting.History
	votedForOther      bool          // another candidate has had a vote since the last switch
	withheldAt         time.Duration // when the vote lock last refused a gosentinel peer; 0 = never
	startAt            time.Duration // the planned start of the next attempt; farAway = none
	awaitsVoteRequests bool          // the master is in Core.awaitingVoteRequests
}

// candidacy is the part of a failover that its election records.
type candidacy struct {
	voteSeq Seq // the disk write that saves this Sentinel's own vote
	voters  int // the most voters known at any time during the attempt
}

func (e *election) reset() { *e = election{History: voting.NewHistory(), startAt: farAway} }

// notePeerVote records that a peer has voted for another Sentinel while m is down. A replica that then becomes a
// master may have been promoted by that Sentinel, and is preferred because it may already accept writes.
//
// Rule: E-54.
func (c *Core) notePeerVote(m *master, leader quorum.RunID, epoch quorum.Epoch) {
	if m.sdown && leader != c.self() && epoch > m.configEpoch {
		m.election.votedForOther = true
	}
}

// markFailed records that an attempt of the candidate id has failed, so that others go first next time. Unknown
// candidates are ignored: they have no rank, and would let the set grow without limit.
//
// Rule: E-11, E-58.
func (c *Core) markFailed(m *master, id quorum.RunID) {
	if id == c.self() || m.findPeer(string(id)) != nil {
		m.election.MarkFailed(id)
	}
}

// expireBackoff discards the backoff of an earlier outage from which m recovered without a failover. Otherwise, one
// failed election in the outage that begins now could cause the longest pause.
//
// Rule: E-19.
func (c *Core) expireBackoff(m *master) {
	if m.failover.state == stateNone {
		m.election.ExpireBackoff(c.now.Mono, m.timing(c).AttemptPause())
	}
}

// self returns this Sentinel's run ID as a candidate.
func (c *Core) self() quorum.RunID { return quorum.RunID(c.myID) }

// stepElection starts an attempt if one is due, or counts the votes of the attempt in progress. An Adoption accepts a
// server that is already the master, and a Dispute selects or confirms an address. Automatic is the ordinary failover.
func (c *Core) stepElection(m *master) {
	e := &m.election
	switch m.failover.state {
	case stateNone:
		kind := attempt.Automatic
		switch {
		// In ODOWN, an ordinary failover also ends a dispute, because its epoch is above the disputed one.
		case m.odown:
		// The master has moved, or is stuck in a switchover, without an election.
		case c.adoptSuccessorSince(m) != never, c.switchoverStuckSince(m) != never:
			if !m.belongsToCluster() { // a cluster's switch is adopted by an Automatic attempt (see onlyFollows)
				kind = attempt.Adoption
			}
		// The master is up, but a new epoch must confirm it, or change the members that its synchronous record lists.
		case m.disputedSince != never, c.needsConfirmingElection(m), m.sync.change.IsNeeded:
			kind = attempt.Dispute
		}
		c.reportHold(m)
		e.startAt = c.planElection(m)
		if e.startAt <= c.now.Mono {
			c.startAttempt(m, kind)
		}
	case stateWaitStart:
		c.countVotes(m)
	}
}

// electionDue returns when stepElection must run next if no input arrives.
func (c *Core) electionDue(m *master) time.Duration {
	switch m.failover.state {
	case stateNone:
		return m.election.startAt
	case stateWaitStart:
		return c.countDue(m)
	}
	return farAway
}

// warnIfOutOfEpochs reports whether no higher epoch is left for an election, and logs that once. Epochs must not wrap
// to 0, because every earlier vote would then look newer than the current ones.
//
// Rule: E-15, S-5.
func (c *Core) warnIfOutOfEpochs(m *master) bool {
	if c.lastEpoch(m) < quorum.MaxEpoch {
		return false
	}
	if !c.exhaustionLogged {
		c.exhaustionLogged = true
		c.logLine(event.LevelWarning, "The current epoch is at its maximum, so NO FAILOVER is possible. Stop all Sentinels, "+
			"set current-epoch, config-epoch and leader-epoch to the same small values in each configuration file, and restart them")
	}
	return true
}

// hasRedisSentinelPeer reports whether a connected peer that can vote is a Redis Sentinel. After voting for this Sentinel, such
// a peer starts no failover for two failover timeouts, so attempts that are likely to fail must leave it room.
//
// Rule: E-14, E-58.
func (m *master) hasRedisSentinelPeer() bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return !p.link.isGosentinel && p.connected() && p.canVote() })
}

// logPause logs the pause after a failed attempt, once per pause and in Redis Sentinel's words.
//
// Rule: B-701.
func (c *Core) logPause(m *master) {
	e := &m.election
	if !e.MarkPauseLogged(c.now.Mono) {
		return
	}
	until := time.UnixMilli(c.now.Wall + (e.PauseUntil - c.now.Mono).Milliseconds()).In(time.FixedZone("", c.now.Zone))
	c.logLine(event.LevelNotice, "Next failover delay: I will not start a failover before "+until.Format(time.ANSIC))
}

// usableSentinels counts the Sentinels that are up and can vote, including this one.
//
// Rule: B-622, E-6.
func (c *Core) usableSentinels(m *master) int { return 1 + m.countPeersThat((*peer).canVote) }

// canVote reports whether p is not SDOWN, and no other Sentinel has taken its address. That Sentinel's vote would
// otherwise count twice.
func (p *peer) canVote() bool { return !p.sdown && !p.isDisplaced() }

// rank counts the peers that start an election before this Sentinel. Starting one slot apart avoids split votes.
//
// Rule: E-12, E-13.
func (c *Core) rank(m *master) int {
	rank := 0
	for range c.higherRankedPeers(m) {
		rank++
	}
	return rank
}

// higherRankedPeers returns the peers that start an election before this Sentinel.
func (c *Core) higherRankedPeers(m *master) iter.Seq[*peer] {
	return func(yield func(*peer) bool) {
		for _, p := range m.peers {
			if !p.link.isGosentinel || p.isDisplaced() {
				continue // Redis Sentinel has no rank, and a peer without a vote has none either
			}
			if !c.isResponsivePeer(p) || p.reportsUp(c) || p.timedOutWithMaster() {
				continue // it is unlikely to start an election, so waiting for it would only lose time
			}
			if m.election.RanksBefore(quorum.RunID(p.runID), c.self()) && !yield(p) {
				return
			}
		}
	}
}

// isResponsivePeer reports whether p is connected and has no PING outstanding for over two ping periods. This detects an
// unresponsive peer well before SDOWN, so that elections do not wait for its slot.
func (c *Core) isResponsivePeer(p *peer) bool {
	l := p.link
	if !p.connected() {
		return false
	}
	return !l.pings.IsPending || c.now.Mono-l.pings.PendingSince <= 2*l.pingPeriod(c)
}

// slowWrite is the duration of a disk write above which this Sentinel starts elections one slot later, so that a peer
// with a faster disk leads.
const slowWrite = 250 * time.Millisecond

// slot returns the time between the starts of two ranks. It grows with the slowest round trip to a ranked peer,
// because one candidate's vote requests must arrive before the next candidate starts.
func (c *Core) slot(m *master) time.Duration {
	slowestRTT := time.Duration(0)
	for _, p := range m.peers {
		if p.link.isGosentinel && !p.isDisplaced() && c.isResponsivePeer(p) {
			slowestRTT = max(slowestRTT, p.link.rtt)
		}
	}
	return quorum.Slot(slowestRTT)
}

// startAttempt begins a failover attempt in a new epoch, votes for this Sentinel and requests the peers' votes.
//
// Rule: E-15, B-701.
func (c *Core) startAttempt(m *master, kind attempt.Kind) {
	invariant.That(m.failover.state == stateNone, "B-701", "starting a failover of %s while another is in state %s", m.name, m.failover.state)
	invariant.That(kind.IsManual() || !c.tilt && !c.disk.Blocking, "E-10", "starting a failover of %s during TILT or a stalled disk write", m.name)
	// Unfinished work of the previous failover belongs to its epoch, so none of its commands may be sent in the new one.
	c.endRepointing(m)
	epoch := c.advanceEpoch(m)
	invariant.That(epoch > m.configEpoch, "E-60", "starting a failover of %s in epoch %d, but its config epoch is %d", m.name, epoch, m.configEpoch)
	c.markMasterChanged(m) // one disk write saves the master and the new epoch
	m.election.NoteAttempt(c.now.Mono)
	// Which replicas follow m is normally recorded at SDOWN. Without one, as in a manual failover, that record is outdated.
	if !m.sdown {
		c.snapshotFollowers(m)
	}
	m.failover.begin(kind, epoch, c.now.Mono)
	c.publishEpoch(event.NewEpoch, epoch, m)
	c.event(event.TryFailover, &m.instance, "")
	c.openElection(m)
}

// openElection casts this Sentinel's own vote in the failover epoch, and makes the vote requests due.
func (c *Core) openElection(m *master) {
	f := &m.failover
	invariant.That(f.state == stateWaitStart, "E-15", "requesting votes for %s in state %s", m.name, f.state)
	m.ballot.CastSelf(c.now.Mono, f.epoch, c.self())
	c.markMasterChanged(m)
	// The requests are sent while the vote is being saved. Only the count waits for the write.
	f.voteSeq = c.seq
	c.recordVote(m, c.self(), f.epoch)
	for _, p := range m.peers {
		p.peerOpinion.startElection() // discards its reply from the previous epoch
	}
	for _, r := range m.replicas {
		c.touch(&r.instance) // replicas are polled faster during an attempt
	}
	f.voters = m.voters()
	// During discovery, Sentinels that only peers know are voters too. A majority of the known ones may not be a
	// majority.
	if c.discovering(m) {
		reported, _ := c.takeCensus(m)
		f.voters = max(f.voters, reported)
	}
	c.awaitWrite(m) // counts the votes again once the own vote is on disk
	c.touch(&m.instance)
	c.touch(&m.node)
}

// writeWaiter is a master that must be evaluated again when the disk write seq has finished.
type writeWaiter struct {
	seq   Seq
	m     *master
	epoch quorum.Epoch // the epoch of its last vote when the write was requested
}

// ownVoteCounts reports whether this Sentinel's own vote may be counted. It must be on disk, or a restart could allow
// a second vote in the epoch. All leases must have ended, because each guarantees a proxy that this Sentinel does not
// vote.
//
// Rule: E-30, E-43, S-3, P-23.
func (c *Core) ownVoteCounts(m *master) bool {
	return m.failover.voteSeq <= c.durableSeq && c.now.Mono >= c.leasedUntil(m)
}

// voteStates returns the state of each peer's vote for quorum.Count. No reply is expected of a disconnected or displaced peer.
func (c *Core) voteStates(m *master) []quorum.Voter {
	voters := make([]quorum.Voter, 0, len(m.peers))
	for _, p := range m.peers {
		voters = append(voters, p.voteReply.Voter(c.now.Mono, p.connected() && !p.isDisplaced()))
	}
	return voters
}

// raiseVoterCount records the most voters that the attempt in progress has known. Peers that are
// forgotten during the attempt must not lower its majority.
//
// Rule: E-18, S-4.
func (m *master) raiseVoterCount() {
	if m.failover.state != stateNone {
		m.failover.voters = max(m.failover.voters, m.voters())
	}
}

// votesNeeded returns the number of votes that this attempt needs. It uses the most voters known at any step of the
// attempt, so that removing a peer cannot lower the majority.
//
// Rule: E-18, S-4.
func (m *master) votesNeeded() int {
	return quorum.Need(max(m.failover.voters, m.voters()), m.options.Quorum)
}

// votesGranted counts the votes for this Sentinel in this attempt, including its own.
//
// Rule: E-31.
func (m *master) votesGranted() int {
	return 1 + m.countPeersThat(func(p *peer) bool { return p.voteReply.Kind == quorum.VoteGranted })
}

// voteGrace returns how long a peer may leave a vote request unanswered in a contested election before its vote is written
// off. It is four round trips, at least 100 ms, and doubles with each of up to six lost elections, in case the peer is slow.
func (c *Core) voteGrace(m *master) time.Duration {
	slowestRTT := time.Duration(0)
	for _, p := range m.peers {
		slowestRTT = max(slowestRTT, p.link.rtt)
	}
	return quorum.Grace(slowestRTT, m.election.Lost)
}

// countVotes ends the election as soon as it is won, lost or expired. In an automatic failover, a majority that is
// counted only after the deadline, for example after TILT, does not win: the master may have recovered long ago.
//
// Rule: E-31, E-33, E-34, B-710, S-4.
func (c *Core) countVotes(m *master) {
	f := &m.failover
	outcome := quorum.Count(m.votesNeeded(), c.ownVoteCounts(m), c.voteStates(m), c.voteGrace(m))
	// A manual failover has no time limit, because the operator wants it even if the master is up.
	over := c.now.Mono >= c.electionEnd(m)
	if outcome == quorum.Won && (!over || !f.kind.HasTimeLimit()) {
		c.becomeLeader(m)
		return
	}
	if f.kind.IsManual() {
		c.decideManualElection(m) // it waits, tries a new epoch, aborts, or continues without the votes
		return
	}
	switch {
	case outcome == quorum.Lost:
		c.endLostElection(m)
	case over && outcome == quorum.Won:
		c.abortForExpiredVotes(m)
	case over:
		c.counts.ElectionsExpired++
		c.event(event.FailoverAbortNotElected, &m.instance, "")
		c.endFailedAttempt(m, m.timing(c).ExpiredPause(m.election.Expired, m.hasRedisSentinelPeer()))
		m.election.NoteExpired()
	}
}

// electionEnd returns the first time at which votes are too late: just after the election timeout, which is 10 s by default.
func (c *Core) electionEnd(m *master) time.Duration {
	return m.failover.startedAt + m.timing(c).Election() + 1
}

// countDue returns the next time at which the outcome can change without an input: the election or the last lease
// ends, or an unanswered or withheld vote is written off.
func (c *Core) countDue(m *master) time.Duration {
	due := c.earliestFuture(c.electionEnd(m), c.leasedUntil(m))
	grace := c.voteGrace(m)
	for _, p := range m.peers {
		due = min(due, c.earliestFuture(p.voteReply.WriteOffAt(grace)))
	}
	if m.failover.kind.IsManual() {
		due = min(due, c.manualDue(m))
	}
	return due
}

// endLostElection ends an attempt that cannot be won. The random backoff keeps rivals from splitting the votes again.
// It is longer if a voter has withheld its vote, because that voter is still locked to another candidate.
//
// Rule: E-37.
func (c *Core) endLostElection(m *master) {
	invariant.That(m.failover.state == stateWaitStart, "E-37", "lost an election for %s in state %s", m.name, m.failover.state)
	c.counts.ElectionsLost++
	isWithheld := slices.ContainsFunc(m.peers, func(p *peer) bool { return p.voteReply.Kind == quorum.VoteWithheld })
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
	e := &m.election
	e.NoteLost()
	e.PauseBriefly(c.now.Mono + m.timing(c).BackOff(e.Lost, c.slot(m), isWithheld, c.rng.Duration))
}

// endFailedAttempt ends an attempt that timed out or could not promote a server. This Sentinel then pauses and ranks
// last, so that its peers get a turn. Clusters and synchronous groups limit the pause, because they can retry sooner.
//
// Rule: E-58, B-702.
func (c *Core) endFailedAttempt(m *master, pause time.Duration) {
	c.endAttempt(m)
	c.markFailed(m, c.self())
	if m.shard != nil {
		pause = min(pause, c.shardRetryPause(m.shard.of))
	}
	if m.wantsSync() {
		pause = min(pause, syncrep.RetryPause)
		m.sync.change.Postpone(c.now.Mono)
	}
	m.election.BackOff(c.now.Mono + pause)
	// This is the baseline for shortenPause. The servers that are eligible now did not help, so only a change counts.
	c.observeEligibility(m)
}

// shortenPause ends the pause after a failed attempt early if a retry may now succeed.
//
// Rule: E-58.
func (c *Core) shortenPause(m *master) {
	if m.election.IsBackingOff(c.now.Mono) && c.observeEligibility(m) {
		m.election.ShortenPause(c.now.Mono)
	}
}

// observeEligibility records which servers can be promoted. It reports whether one has become eligible, or
// min-good-replicas is newly met, since the last call. Only such a change justifies an early retry after a failed attempt.
func (c *Core) observeEligibility(m *master) (hasImproved bool) {
	enough, d := c.hasEnoughGoodReplicas(m), c.decision(m)
	hasImproved = m.election.ObserveGroup(enough, d.chosen() == &m.instance)
	// The loop updates every replica, so that each change shortens the pause only once.
	for k, r := range m.replicas {
		isEligible := d.eligible(k)
		hasImproved = hasImproved || isEligible && !r.wasEligible
		r.wasEligible = isEligible
	}
	return hasImproved
}
