package sentinel

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/peermsg"
)

// voteGates tracks the peers whose vote requests are delayed behind a reply that waits for a write.
type voteGates struct {
	voteReplyGates       []*link   // peers whose answers wait for a write
	awaitingVoteRequests []*master // those that wait for what such a peer has asked
}

// replyGate records that a reply to a peer waits for a write.
type replyGate struct {
	voteReplyGate       Seq           // an answer to it waits for this write, and what it asks behind that answer
	voteReplyGateOpened time.Duration // when the last such answer left; never
}

// answerVoteRequest decides on our vote, and answers for whom it is.
//
// Rule: B-331, E-20, L-6.
func (c *Core) answerVoteRequest(v voteRequest) {
	m := v.of
	c.vote(m, v.epoch, quorum.RunID(v.candidate))
	opinion := peermsg.Opinion{IsDown: c.seesDown(m), Leader: m.ballot.Vote, Epoch: m.ballot.Epoch}
	c.emit(Respond{ID: v.id, Value: opinion.Reply()})
	p := m.asker(v.client, v.candidate)
	// What the peer asks behind this answer reaches us only when the answer leaves:
	// a request for our vote may already be on its way.
	if p != nil && c.seq > c.durableSeq {
		if p.link.voteReplyGate <= c.durableSeq {
			c.voteReplyGates = append(c.voteReplyGates, p.link)
		}
		p.link.voteReplyGate = c.requiredSeq
	}
}

// awaitVoteRequests has m looked at again when peers are heard whose answers wait.
func (c *Core) awaitVoteRequests(m *master) {
	if !m.election.awaitsVoteRequests {
		m.election.awaitsVoteRequests = true
		c.awaitingVoteRequests = append(c.awaitingVoteRequests, m)
	}
}

// openVoteReplyGates notes that the answers whose write has settled have left: what their
// peers ask behind them is heard now.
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
