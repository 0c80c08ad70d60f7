package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// peerOpinion is what a peer has replied to IS-MASTER-DOWN-BY-ADDR, and the state of those queries.
type peerOpinion struct {
	opinionDown     bool          // its last reply reported the master down
	opinionAt       time.Duration // when its last reply arrived, or when the peer was added
	hasReplied      bool          // opinionAt is the time of a reply
	repliedInOutage bool          // its last reply was to a query sent during the master's current SDOWN
	leader          quorum.RunID  // the candidate that it last reported voting for; "" = none
	leaderEpoch     quorum.Epoch
	queriedAt       time.Duration // when the last query was sent; never = the next one is due immediately
	queriesInFlight int           // queries in flight
	disagreements   int           // consecutive replies that did not report the master down, for the backoff (E-1)
	voteReply       voteReply
}

// voteReply is a peer's response to the vote requests of this Sentinel's current attempt.
type voteReply struct {
	kind            quorum.VoteReply
	oldestRequestAt time.Duration // when the oldest request without a reply was sent; never = none
	sentAt          time.Duration // when the request of the last reply was sent; a vote's freshness counts from then
	withheldSince   time.Duration // since when it is locked to another candidate; never = it is not
	retryAt         time.Duration // when a withheld vote is requested again
	retries         int
	servers         serverQuery
}

// discardOpinion discards p's opinion and vote, because the server that gave them may not be p.
//
// Rule: E-6.
func (p *peer) discardOpinion() {
	p.opinionDown, p.repliedInOutage = false, false
	p.voteReply = noVoteReply()
}

func noVoteReply() voteReply {
	return voteReply{oldestRequestAt: never, sentAt: never, withheldSince: never, retryAt: never}
}

// reset discards the opinion after a switch, because it was about the previous address.
func (o *peerOpinion) reset() {
	o.opinionDown, o.repliedInOutage = false, false
	o.restartQueries()
}

// restartQueries makes the next query due immediately and ends the backoff.
func (o *peerOpinion) restartQueries() { o.disagreements, o.queriedAt = 0, never }

// startElection discards the reply to the previous vote request and makes the next one due immediately.
func (o *peerOpinion) startElection() { o.voteReply, o.queriedAt = noVoteReply(), never }

// queryLost records that a connection has closed with a query in flight.
func (o *peerOpinion) queryLost() {
	o.queriesInFlight--
	o.voteReply.oldestRequestAt = never
}
