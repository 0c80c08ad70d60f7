package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// This file collects the facts from which quorum.Candidacy schedules an election. Only planElection
// and noteProgress change anything, so that explanations can use the same facts.
//
// A vote is unfinished until a configuration of its epoch or a later one is known. Meanwhile this Sentinel grants proxies no
// lease, without which they do not write. As times, never is the distant past and farAway is the distant future.

// planElection returns when this Sentinel starts an election for m, or farAway. If only an event can end the wait, it
// registers m to be woken by that event.
//
// Rule: E-10.
func (c *Core) planElection(m *master) time.Duration {
	m.endSettledDispute()
	need := c.electionNeed(m)
	if need.purpose == quorum.NoElection {
		return farAway // a healthy group does not pay for collecting the facts
	}
	// A Sentinel that cannot start draws no conclusions from the time that passes.
	mayReplace := !c.tilt && !c.disk.Stalled && !c.warnIfOutOfEpochs(m) && need.purpose == quorum.ReplaceMaster
	if mayReplace {
		c.noteProgress(m, need.prospect)
	}
	facts := c.electionFacts(m, need)
	waitsForServers := need.prospect == quorum.AwaitsBestCopy || need.prospect == quorum.AwaitsMembers
	if mayReplace && !waitsForServers {
		c.logPause(m)
		if facts.PeersAudible == farAway { // a higher-ranked peer's request may be queued behind a delayed reply
			c.awaitVoteRequests(m)
		}
	}
	if facts.PeersBusy { // a peer whose vote is needed has too many elections to reply to
		c.queueElection(m)
	}
	return facts.Schedule().Start
}

// schedule returns the schedule that planElection follows, without its side effects, so that explanations can show it.
func (c *Core) schedule(m *master) quorum.Schedule {
	facts := c.electionFacts(m, c.electionNeed(m))
	return facts.Schedule()
}

// noteProgress updates the state that the schedule depends on: it shortens the pause, marks a candidate whose vote
// lock has ended without a result as failed, and records when the prospect changed.
//
// Rule: E-11, E-58.
func (c *Core) noteProgress(m *master, prospect quorum.Prospect) {
	c.shortenPause(m)
	// After a restart, the candidate of the last vote is unknown, because only its epoch is saved.
	lockEnd := c.voteLockEnd(m)
	if lockEnd != never && lockEnd <= c.now.Mono && m.ballot.Vote != "" {
		c.markFailed(m, m.ballot.Vote)
	}
	m.election.NoteProspect(c.now.Mono, prospect)
}

// electionNeed is the part of a quorum.Candidacy that the state of the servers determines.
type electionNeed struct {
	purpose          quorum.Purpose
	prospect         quorum.Prospect
	since            time.Duration // when the election became necessary
	policyUntil      time.Duration // the end of a hold such as maintenance or failover-limit
	bestCopyDeadline time.Duration // the end of the wait for a missing server that may have better data
}

// electionNeed returns whether m needs an election, since when, and whether one could succeed. A master that is down,
// has moved or is disputed needs replacing. Otherwise an election may be needed to confirm it, or to change its
// synchronous record.
//
// Rule: E-80, G-47, G-81, G-83, P-28, SY-8.
func (c *Core) electionNeed(m *master) electionNeed {
	need := electionNeed{purpose: quorum.ReplaceMaster, policyUntil: never}
	if m.odown && !c.onlyFollows(m) { // ODOWN is no reason if the Sentinels may only follow a cluster's own switch
		need.since, need.policyUntil = m.odownSince, c.heldUntil(m)
	} else {
		need.since = max(m.disputedSince, c.adoptSuccessorSince(m), c.switchoverStuckSince(m))
	}
	if m.disputedSince != never {
		need.policyUntil = max(need.policyUntil, m.maintenanceUntil)
	}
	switch {
	// The purpose stays ReplaceMaster.
	case max(need.since, need.policyUntil) != never:
	case c.needsConfirmingElection(m):
		need.purpose = quorum.KeepMaster
	case c.syncChangeTime(m) != farAway:
		need.purpose, need.since = quorum.KeepMaster, c.syncChangeTime(m)
	default:
		return electionNeed{}
	}
	need.prospect, need.bestCopyDeadline = c.prospect(m, need.purpose)
	return need
}

// prospect returns what an election could achieve now and, for quorum.AwaitsBestCopy, when that wait ends. That wait is for
// a missing server that may have better data, and AwaitsMembers for enough synchronous members to respond. Both postpone
// the election. With NoReplica, this Sentinel still starts one, but after its peers, which may see a replica.
func (c *Core) prospect(m *master, purpose quorum.Purpose) (quorum.Prospect, time.Duration) {
	needsNoReplica := purpose == quorum.KeepMaster && !m.synchronous()
	switch {
	case needsNoReplica || c.electionMaySucceed(m):
		return quorum.CanSucceed, never
	case m.synchronous():
		return quorum.AwaitsMembers, never
	}
	d := c.decision(m)
	if d.isPostponed() {
		return quorum.AwaitsBestCopy, min(d.Deadline, farAway)
	}
	return quorum.NoReplica, never
}

// needsConfirmingElection reports whether a vote without a result keeps proxies from getting leases on a working master. This
// Sentinel cannot rule out that the candidate has promoted a replica, so an election in a later epoch must confirm the
// master.
//
// Rule: P-28, G-37.
func (c *Core) needsConfirmingElection(m *master) bool {
	wanted := m.leases != nil && c.now.Mono < m.leases.requestedAt+leaseDemandWindow
	// In synchronous mode, the vote also keeps replicas from being pointed to the master.
	wanted = wanted || m.synchronous()
	return wanted && !m.sdown && m.ballot.Unfinished(m.configEpoch) && !c.foreignLeaderRunsSwitchover(m)
}

// voteLockEnd returns when the candidate that has this Sentinel's vote stops counting as active, or never if there is
// no unfinished vote for another Sentinel. Starting earlier could disrupt that candidate's failover.
func (c *Core) voteLockEnd(m *master) time.Duration {
	if !m.ballot.Unfinished(m.configEpoch) || m.ballot.Vote == c.self() {
		return never
	}
	return m.ballot.LockEnd(c.voteStanding(m))
}

// electionFacts collects the input of quorum.Candidacy.Schedule, and changes nothing. PeersAudible is since when the vote
// requests of all higher-ranked peers can arrive: farAway while one may be queued behind a reply that waits for the disk.
// RedisSentinelLead is the head start that a Redis Sentinel gets if this Sentinel sees no replica to promote.
func (c *Core) electionFacts(m *master, need electionNeed) quorum.Candidacy {
	e := &m.election
	voteOpen := m.ballot.Unfinished(m.configEpoch) && m.ballot.Vote != ""
	candidate := m.findPeer(string(m.ballot.Vote))
	// A vote that cannot finish would end the leases, so E-16 withholds even the first attempt, but only in asynchronous mode.
	hasProxies := !m.wantsSync() && m.usesLeases()
	facts := quorum.Candidacy{
		Purpose: need.purpose, Since: need.since, Timing: m.timing(c),
		Tilt: c.tilt, DiskStalled: c.disk.Stalled, EpochsExhausted: c.lastEpoch(m) >= quorum.MaxEpoch,
		PolicyUntil: need.policyUntil, SuspendedUntil: c.votingSuspended.Until, DiscoveryUntil: c.discoveryEnd(m),
		LeasedUntil: c.leasedUntil(m), VotesQueued: m.leases != nil && len(m.leases.votes) > 0,
		VotedAt: m.ballot.CastAt(), VoteOpen: voteOpen, LockedUntil: c.voteLockEnd(m), WithheldAt: e.withheldAt,
		VotedForRedisSentinel: voteOpen && candidate != nil && !candidate.link.isGosentinel,

		Attempts: e.Attempts, LastAttempt: e.LastAttempt, Hurried: e.Hurried, PauseUntil: e.PauseUntil, PauseAfterFailure: e.PauseAfterFailure,
		InMinority: c.possibleVotes(m, hasProxies) < quorum.Need(m.voters(), m.options.Quorum), HasProxies: hasProxies,

		Prospect: need.prospect, ProspectSince: e.ProspectChangedAt, BestCopyDeadline: need.bestCopyDeadline,
		Voters: m.voters(), SlowDisk: c.slowDisk, Slot: c.slot(m), PeersAudible: never, PeersBusy: m.peersBusy(),
	}
	if m.hasRedisSentinelPeer() {
		facts.RedisSentinelLead = 2 * c.params.AskPeriod
	}
	for p := range c.higherRankedPeers(m) {
		facts.Rank++
		facts.PeersAudible = max(facts.PeersAudible, p.link.voteReplyGateOpened)
		if p.link.voteReplyGate > c.durableSeq {
			facts.PeersAudible = farAway
		}
	}
	return facts
}

// possibleVotes counts the Sentinels that could vote now. A peer that has stopped after the master is not
// SDOWN yet. With proxies an unfinished vote stops writes, so a peer must have replied during this outage.
//
// Rule: E-16.
func (c *Core) possibleVotes(m *master, hasProxies bool) int {
	if !hasProxies || !m.sdown {
		return c.usableSentinels(m)
	}
	return 1 + m.countPeersThat(func(p *peer) bool { return p.canVote() && (p.opinion.RepliedInOutage || p.reportsDown(c)) })
}
