package cluster

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
)

// StateReplies summarizes the latest CLUSTER INFO replies of the nodes that are up.
//
// Rule: CL-31.
type StateReplies struct {
	newest   time.Duration
	oldest   time.Duration // among the nodes that are expected to reply
	newestOK time.Duration // the newest with cluster_state:ok
	// Witness is the node that sent that one.
	Witness replication.Addr
}

// NewStateReplies returns the summary of no replies.
func NewStateReplies() StateReplies {
	return StateReplies{newest: never, oldest: quorum.DistantFuture, newestOK: never}
}

// Add adds the latest reply of the node at an address. isResponsive means that the node is expected to reply again.
func (r *StateReplies) Add(a replication.Addr, member *Member, isResponsive bool) {
	r.newest = max(r.newest, member.StateAt)
	if isResponsive {
		r.oldest = min(r.oldest, member.StateAt)
	}
	if member.State.OK && member.StateAt > r.newestOK {
		r.newestOK, r.Witness = member.StateAt, a
	}
}

// AreComplete reports whether enough nodes have replied since a master went down. One reply of cluster_state:ok outweighs
// all others, so the decision waits for every node. It waits for at most a second, because a node may never reply.
func (r *StateReplies) AreComplete(downSince, now time.Duration) bool {
	isWaitOver := r.oldest > downSince || now >= downSince+time.Second
	return r.newest > downSince && isWaitOver
}

// HasWitness reports whether Witness has reported cluster_state:ok since a master went down.
func (r *StateReplies) HasWitness(downSince time.Duration) bool { return r.newestOK > downSince }
