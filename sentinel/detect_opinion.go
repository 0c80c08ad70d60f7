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

// startElection discards the reply to the previous vote request and makes the next one due immediately. A vote
// counts only in the epoch for which it was requested, and each election has a new one.
func (o *peerOpinion) startElection() {
	o.voteReply = noVoteReply()
	o.opinion.QueryNow()
}

// queryLost records that a connection has closed with a query in flight. The next query must not wait for its reply.
func (o *peerOpinion) queryLost() {
	o.opinion.EndQuery()
	o.voteReply.EndRequest()
}
