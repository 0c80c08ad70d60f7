package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// peerOpinion is what a peer has replied to IS-MASTER-DOWN-BY-ADDR, and the state of those queries.
type peerOpinion struct {
	opinionDown bool          // its last answer: it sees the master down
	answeredAt  time.Duration // last answer; creation counts
	hasAnswered bool          // answeredAt is the time of an answer
	answered    bool          // it has answered since our SDOWN of the master
	leader      quorum.RunID  // its vote as last answered, "" = none
	leaderEpoch quorum.Epoch
	askedAt     time.Duration // when the last ask was sent; never
	asks        int           // asks on their way
	askStep     int           // how often an opinion was asked for in vain (E-1)
	voteReply   voteReply
}

// voteReply is what a peer answered to the vote requests of our attempt.
type voteReply struct {
	kind          quorum.VoteReply
	asked         time.Duration // first request unanswered so far; never = none out
	sentAt        time.Duration // sending time of the request that the last answer was for
	withheldSince time.Duration // never = not held
	retryAt       time.Duration // when a held peer is asked again
	retries       int
	servers       serverQuery
}

// silence forgets what whoever answers at p's address has said of the master.
//
// Rule: E-6.
func (p *peer) silence() {
	p.opinionDown, p.answered = false, false
	p.voteReply = noVoteReply()
}

func noVoteReply() voteReply {
	return voteReply{asked: never, sentAt: never, withheldSince: never, retryAt: never}
}

// reset discards the opinion after a switch, because it was about the previous address.
func (o *peerOpinion) reset() {
	o.opinionDown, o.answered = false, false
	o.restartQueries()
}

// restartQueries makes the next query due immediately and ends the backoff.
func (o *peerOpinion) restartQueries() { o.askStep, o.askedAt = 0, never }

// startElection discards the reply to the previous vote request and makes the next one due immediately.
func (o *peerOpinion) startElection() { o.voteReply, o.askedAt = noVoteReply(), never }

// queryLost records that a connection has closed with a query in flight.
func (o *peerOpinion) queryLost() {
	o.asks--
	o.voteReply.asked = never
}
