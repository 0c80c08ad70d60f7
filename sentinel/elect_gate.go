package sentinel

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/peermsg"
)

// voteGates tracks the peers whose vote requests may be delayed. A connection's commands run in order, so a reply that
// waits for a disk write also blocks the peer's later requests, including those about other masters. If that peer
// ranks first, starting an election meanwhile would split the votes.
type voteGates struct {
	voteReplyGates       []*link   // links to the peers whose reply waits for a write
	awaitingVoteRequests []*master // masters whose election waits for the requests of such a peer
}

// replyGate records that a reply to a peer waits for a write.
type replyGate struct {
	voteReplyGate       Seq           // the write for which the reply waits
	voteReplyGateOpened time.Duration // when the last such reply was sent; never = none
}

// answerVoteRequest decides on a vote request, and replies with the last vote cast, which may be for another
// candidate. The reply waits until that vote is on disk.
//
// Rule: B-331, E-20, L-6.
func (c *Core) answerVoteRequest(v voteRequest) {
	m := v.of
	c.decideVote(m, v.epoch, quorum.RunID(v.candidate))
	opinion := peermsg.Opinion{IsDown: c.seesDown(m), Leader: m.ballot.Vote, Epoch: m.ballot.Epoch}
	c.emit(Respond{ID: v.id, Value: opinion.Reply()})
	p := m.queryingPeer(v.client, v.candidate)
	// The peer's later requests are read only after this reply is sent, and one of them may be for a vote.
	if p != nil && c.seq > c.durableSeq {
		if p.link.voteReplyGate <= c.durableSeq { // otherwise the link is listed already
			c.voteReplyGates = append(c.voteReplyGates, p.link)
		}
		p.link.voteReplyGate = c.requiredSeq
	}
}

// awaitVoteRequests has m evaluated again when a delayed reply to a peer has been sent. m's election waits for that, because
// a vote request of the higher-ranked peer may be queued behind the reply.
func (c *Core) awaitVoteRequests(m *master) {
	if !m.election.awaitsVoteRequests {
		m.election.awaitsVoteRequests = true
		c.awaitingVoteRequests = append(c.awaitingVoteRequests, m)
	}
}

// openVoteReplyGates runs after a disk write. It records which delayed replies have now been sent, and wakes the
// masters whose elections were waiting for those peers' requests.
func (c *Core) openVoteReplyGates() {
	closed := c.voteReplyGates[:0]
	for _, l := range c.voteReplyGates {
		if l.voteReplyGate > c.durableSeq {
			closed = append(closed, l)
		} else {
			l.voteReplyGateOpened = c.now.Mono
		}
	}
	anyOpened := len(closed) < len(c.voteReplyGates)
	clear(c.voteReplyGates[len(closed):])
	c.voteReplyGates = closed
	if !anyOpened {
		return
	}
	for _, m := range c.awaitingVoteRequests {
		m.election.awaitsVoteRequests = false
		c.touch(&m.node)
	}
	clear(c.awaitingVoteRequests)
	c.awaitingVoteRequests = c.awaitingVoteRequests[:0]
}
