package daemon

import (
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// requester is a source of requests for the loop, such as the listener. Only the loop calls its
// methods, which must not block.
type requester interface {
	// Respond answers the command that was submitted as id.
	Respond(id uint64, v resp.Value)
	// Wanted reports whether the command that was submitted as id is to be handled now. If not, it is
	// submitted again or its client no longer waits.
	Wanted(id uint64) bool
}

// requesterShift leaves each requester 2^56 IDs of its own. Its number stands
// above them in what the core sees, so that an answer, which may have waited for
// the disk, finds its way back by its ID alone, in a recording too.
const requesterShift = 56

// submitter is the way of one requester to the loop and back: whatever IDs it
// chooses, it gets the answers to its own requests and to no others.
type submitter struct {
	node   *node
	number uint64
	from   requester // set before the node runs
}

// newSubmitter makes the next one. All are made before the node runs, and are
// given their requesters.
func (n *node) newSubmitter() *submitter {
	s := &submitter{node: n, number: uint64(len(n.submitters))}
	n.submitters = append(n.submitters, s)
	return s
}

// Submit queues the commands of one client, in order; each is answered through
// the requester's Respond. It blocks while too many inputs wait. It reports
// false, and queues nothing, once the node has ended. Any goroutine may call it.
func (s *submitter) Submit(batch []sentinel.Request) bool {
	return s.node.inbox.putRequests(s.mark(batch))
}

// SubmitAsPeer is Submit for what Sentinels ask and tell each other, which goes
// before what clients want: a failover waits for it. It blocks while too much of
// the same connection waits.
func (s *submitter) SubmitAsPeer(conn uint64, batch []sentinel.Request) bool {
	return s.node.inbox.putPeers(conn, s.mark(batch))
}

// mark puts the requester's number into the IDs of a batch.
func (s *submitter) mark(batch []sentinel.Request) []sentinel.Request {
	for i := range batch {
		batch[i].ID |= sentinel.ReqID(s.number << requesterShift)
	}
	return batch
}

// wanted tells whether a request is to be handled now.
func (n *node) wanted(id sentinel.ReqID) bool {
	from, own := n.requesterOf(id)
	return from.Wanted(own)
}

// respond passes a reply to its requester.
func (n *node) respond(id sentinel.ReqID, v resp.Value) {
	from, own := n.requesterOf(id)
	from.Respond(own, v)
}

func (n *node) requesterOf(id sentinel.ReqID) (from requester, own uint64) {
	return n.submitters[id>>requesterShift].from, uint64(id) & (1<<requesterShift - 1)
}
