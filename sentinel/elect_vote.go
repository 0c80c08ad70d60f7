package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// vote answers a request for our vote and records what follows from it.
//
// Rule: E-20, G-81.
func (c *Core) vote(m *master, epoch quorum.Epoch, candidate quorum.RunID) {
	if quorum.Absurd(c.epoch, epoch) {
		return
	}
	// Also where we may not vote: our own next attempt has to be above it.
	c.adoptEpoch(epoch, m)
	c.votingSuspended.Observe(c.now.Mono, epoch)
	if c.votingSuspended.Forbids(c.now.Mono, epoch) {
		return
	}
	// Who is no known peer has never answered E-5's question, so it is taken for an original.
	p := m.findPeer(string(candidate))
	if c.maintenanceRefusesVote(m, p) || !m.mayVoteUnderRecord(p, epoch) {
		return
	}
	request := quorum.Ask{Epoch: epoch, Candidate: candidate, Known: p != nil && p.counts(), Original: p == nil || !p.link.isGosentinel}
	verdict := m.ballot.Answer(c.now.Mono, request, c.standing(m))
	c.touch(&m.instance) // whether it is looked at more often depends on it (G-31)
	c.counts.Votes[verdict]++
	switch verdict {
	case quorum.Refused:
		if epoch > m.ballot.Epoch && !request.Original {
			m.election.withheldAt = c.now.Mono
		}
	case quorum.Stale:
		if p != nil {
			p.requestHello()
			c.touch(&p.instance)
		}
	case quorum.Cast:
		invariant.That(epoch <= c.epoch, "S-5", "vote for %s in epoch %d, above the current epoch %d", m.name, epoch, c.epoch)
		c.changeMaster(m)
		c.awaitWrite(m)
		c.recordVote(m, candidate, epoch)
		m.election.votedForOther = m.election.votedForOther || candidate != c.self()
		c.yield(m, candidate)
	}
	c.touch(&m.node)
}

// recordVote follows each vote that this Sentinel casts. The election is about the master's current
// address, so that address is no longer only a seed from the configuration file.
//
// Rule: M-56.
func (c *Core) recordVote(m *master, candidate quorum.RunID, epoch quorum.Epoch) {
	m.confirmAddr()
	c.sayVote(m, candidate, epoch)
}

// yield ends our own candidacy, or a leadership that has promoted nobody yet,
// after a vote for another.
//
// Rule: E-20.7, E-42.
func (c *Core) yield(m *master, candidate quorum.RunID) {
	f := &m.failover
	// Beyond that a replica may already be a master, which nobody would hear of if we stopped here.
	if candidate == c.self() || f.state == stateNone || f.state > stateSelectSlave {
		return
	}
	c.counts.ElectionsYielded++
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
}

// standing is what our vote for m depends on besides the ballot.
//
// Rule: E-11, E-22.
func (c *Core) standing(m *master) quorum.Standing {
	s := quorum.Standing{
		Self: c.self(), Config: m.configEpoch, Timing: m.timing(c),
		SelfLocked: c.selfLocked(m), Extension: c.lockExtension(m),
	}
	isRedisSentinel, rtt := true, time.Duration(0)
	if p := m.findPeer(string(m.ballot.Vote)); p != nil && p.counts() {
		isRedisSentinel, rtt = !p.link.isGosentinel, p.link.rtt
		s.VotedKnown = true
		s.VotedDead = p.dead()
	}
	s.Lock = s.Timing.Lock(isRedisSentinel, rtt)
	return s
}

// dead reports whether p's process is known to be gone: its link broke and
// nobody listened there any more. A request heard after that shows that it
// lives.
//
// Rule: E-11.
func (p *peer) dead() bool {
	return p.link.refusedAt != never && !p.connected() && p.asksAt < p.link.refusedAt
}

// selfLocked reports whether our own vote locks us: the candidacy is undecided,
// or we lead with fresh votes and may still promote.
//
// Rule: E-22.
func (c *Core) selfLocked(m *master) bool {
	switch f := &m.failover; {
	case f.state == stateNone || f.state >= stateReconfSlaves || m.ballot.Epoch != f.epoch:
		return false
	case f.state == stateWaitStart && f.want.isOwn():
		return false // its rival wants the same, and may need this vote (SY-25, G-99)
	case f.state == stateWaitStart:
		return !c.disk.Blocking && !c.tilt // else it begins nothing by its vote, and keeps it from nobody
	default:
		hasFreshMajority := c.freshVotes(m) >= m.need()
		return hasFreshMajority && c.now.Mono < m.ballot.CastAt()+m.timing(c).Limit()+c.lockExtension(m)
	}
}

// freshVotes counts the votes whose newest request is not older than the
// lease, our own included while it is for ourselves.
//
// Rule: E-34, E-36.
func (c *Core) freshVotes(m *master) int {
	timing := m.timing(c)
	votes := m.countPeersThat(func(p *peer) bool {
		return p.voteReply.kind == quorum.VoteGranted && c.now.Mono-p.voteReply.sentAt <= timing.Lease(p.link.rtt)
	})
	if m.ballot.Vote == c.self() && m.ballot.Epoch == m.failover.epoch {
		votes++
	}
	return votes
}
