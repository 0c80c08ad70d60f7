package sentinel

import "gosentinel/sentinel/internal/voting"

// peerOpinion is a peer's view of the master, and its part in this Sentinel's current attempt.
type peerOpinion struct {
	opinion   voting.Opinion
	voteReply voteReply
}

// voteReply is what a peer has replied during this Sentinel's current attempt.
type voteReply struct {
	voting.Vote
	servers serverQuery
}

// discardOpinion discards p's opinion and vote, because the server that gave them may not be p.
//
// Rule: E-6.
func (p *peer) discardOpinion() {
	p.opinion.Discard()
	p.voteReply = noVoteReply()
}

func noVoteReply() voteReply { return voteReply{Vote: voting.NewVote()} }

// startElection discards the reply to the previous vote request and makes the next one due immediately.
func (o *peerOpinion) startElection() {
	o.voteReply = noVoteReply()
	o.opinion.QueryNow()
}

// queryLost records that a connection has closed with a query in flight.
func (o *peerOpinion) queryLost() {
	o.opinion.EndQuery()
	o.voteReply.EndRequest()
}
