package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// decideVote decides on a vote request and applies the consequences. The caller replies with the resulting ballot, which
// is the last vote cast. Voting is suspended after a start with an unwritable state file, which may have lost votes. In
// synchronous mode, a candidate with an outdated record of the members gets no vote, because it could lose writes.
//
// Rule: E-20, G-81.
func (c *Core) decideVote(m *master, epoch quorum.Epoch, candidate quorum.RunID) {
	// One forged request must not use up all remaining epochs.
	if quorum.Absurd(c.epoch, epoch) {
		return
	}
	// The epoch is adopted even if the vote is refused, because this Sentinel's next attempt must exceed it.
	c.adoptEpoch(epoch, m)
	c.votingSuspended.Observe(c.now.Mono, epoch)
	if c.votingSuspended.Forbids(c.now.Mono, epoch) {
		return
	}
	// An unknown candidate has not identified itself, so the stricter rules for Redis Sentinel apply.
	p := m.findPeer(string(candidate))
	if c.maintenanceRefusesVote(m, p) || !m.mayVoteUnderRecord(p, epoch) {
		return
	}
	request := quorum.Ask{Epoch: epoch, Candidate: candidate, Known: p != nil && p.countsAsVoter(), Original: p == nil || !p.link.isGosentinel}
	verdict := m.ballot.Answer(c.now.Mono, request, c.voteStanding(m))
	c.touch(&m.instance) // how often the master is polled depends on the vote
	c.counts.Votes[verdict]++
	switch verdict {
	case quorum.Refused:
		// A gosentinel repeats its request, so the schedule leaves it time to do so.
		if epoch > m.ballot.Epoch && !request.Original {
			m.election.withheldAt = c.now.Mono
		}
	case quorum.Stale:
		if p != nil {
			// The candidate has missed a configuration, which a hello gives it.
			p.hellos.Request()
			c.touch(&p.instance)
		}
	case quorum.Cast:
		invariant.That(epoch <= c.epoch, "S-5", "vote for %s in epoch %d, above the current epoch %d", m.name, epoch, c.epoch)
		c.markMasterChanged(m)
		c.awaitWrite(m)
		c.recordVote(m, candidate, epoch)
		m.election.votedForOther = m.election.votedForOther || candidate != c.self() // it may promote a replica
		c.yieldToCandidate(m, candidate)
	}
	c.touch(&m.node)
}

// recordVote follows each vote that this Sentinel casts. The election is about the master's current
// address, so that address is no longer only a seed from the configuration file.
//
// Rule: M-56.
func (c *Core) recordVote(m *master, candidate quorum.RunID, epoch quorum.Epoch) {
	m.confirmAddr()
	c.publishVote(m, candidate, epoch)
}

// yieldToCandidate aborts this Sentinel's attempt after it has voted for another candidate, so that two leaders do not promote
// different replicas.
//
// Rule: E-20.7, E-42.
func (c *Core) yieldToCandidate(m *master, candidate quorum.RunID) {
	f := &m.failover
	// After the selection, a replica may already be a master. Aborting would leave that promotion unannounced.
	if candidate == c.self() || f.state == stateNone || f.state > stateSelectSlave {
		return
	}
	c.counts.ElectionsYielded++
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
}

// voteStanding returns the facts that a vote for m depends on, other than the ballot. Most concern the lock: after a vote,
// this Sentinel refuses other candidates while that one keeps repeating its request, so that its failover is not disrupted.
// The lock is longer for a Redis Sentinel, which repeats it only once a second. Only a vote for a known peer locks.
//
// Rule: E-11, E-22.
func (c *Core) voteStanding(m *master) quorum.Standing {
	s := quorum.Standing{
		Self: c.self(), Config: m.configEpoch, Timing: m.timing(c),
		SelfLocked: c.selfLocked(m), Extension: c.lockExtension(m),
	}
	isRedisSentinel, rtt := true, time.Duration(0)
	if p := m.findPeer(string(m.ballot.Vote)); p != nil && p.countsAsVoter() {
		isRedisSentinel, rtt = !p.link.isGosentinel, p.link.rtt
		s.VotedKnown = true
		s.VotedDead = p.dead()
	}
	s.Lock = s.Timing.Lock(isRedisSentinel, rtt)
	return s
}

// dead reports whether p's process is known to have exited: its port refused a connection, and it has sent no request
// since. A vote for a dead candidate need not stay locked. A timeout is not enough, because an isolated leader may
// still promote a replica.
//
// Rule: E-11.
func (p *peer) dead() bool {
	return p.link.refusals.LastAt != never && !p.connected() && p.queryReceivedAt < p.link.refusals.LastAt
}

// selfLocked reports whether this Sentinel refuses other candidates because of its own attempt. It does while its
// election is undecided, and while it leads with fresh votes and may still promote a replica.
//
// Rule: E-22.
func (c *Core) selfLocked(m *master) bool {
	switch f := &m.failover; {
	case f.state == stateNone || f.state >= stateReconfSlaves || m.ballot.Epoch != f.epoch:
		return false
	case f.state == stateWaitStart && f.manualOptions.isOwn():
		return false // a rival wants the same switchover, and may need this vote
	case f.state == stateWaitStart:
		return !c.disk.Blocking && !c.tilt // a candidate that cannot proceed must not block others
	default:
		hasFreshMajority := c.freshVotes(m) >= m.votesNeeded()
		return hasFreshMajority && c.now.Mono < m.ballot.CastAt()+m.timing(c).Limit()+c.lockExtension(m)
	}
}

// freshVotes counts the votes for this Sentinel that were requested or renewed within the vote lease (by default 500 ms and a
// round trip), including its own. An older vote is not reliable, because that voter's lock may have ended.
//
// Rule: E-34, E-36.
func (c *Core) freshVotes(m *master) int {
	timing := m.timing(c)
	votes := m.countPeersThat(func(p *peer) bool {
		return p.voteReply.Kind == quorum.VoteGranted && c.now.Mono-p.voteReply.SentAt <= timing.Lease(p.link.rtt)
	})
	if m.ballot.Vote == c.self() && m.ballot.Epoch == m.failover.epoch {
		votes++
	}
	return votes
}
