package sentinel

import (
	"slices"

	"gosentinel/quorum"
)

// admission holds the elections that wait until the peers have replied to earlier ones. Votes expire, so in a mass
// failover an unbounded backlog of requests would make every election fail.
//
// Rule: E-19.
type admission struct {
	queue []*master
	// roomFreed says that a peer has stopped being busy since the queue was last searched in vain.
	roomFreed bool
}

// peersBusy reports whether an election for m needs the vote of a busy peer, which has yet to reply to 32 elections. If no
// peer is busy, the election is not queued even if too few are connected, because no reply would end its wait.
func (m *master) peersBusy() bool {
	busy, ready := 0, 1
	for _, p := range m.peers {
		switch {
		case !p.connected() || p.isDisplaced():
		case p.link.cmd.pendingElections >= quorum.MaxUnansweredElections:
			busy++
		default:
			ready++
		}
	}
	return busy > 0 && ready < quorum.Need(m.voters(), m.options.Quorum)
}

// queueElection makes m wait, at most once in the queue, until admitElection finds that its peers have room.
func (c *Core) queueElection(m *master) {
	if !m.queuedForElection {
		m.queuedForElection = true
		c.admission.queue = append(c.admission.queue, m)
	}
}

// admitElection schedules one queued master whose peers have room, and reports whether there was one. It admits only one,
// so that the requests of that election count toward the limit before the next is considered.
func (c *Core) admitElection() bool {
	a := &c.admission
	if !a.roomFreed {
		return false
	}
	a.queue = slices.DeleteFunc(a.queue, func(m *master) bool { return m.node.entry().isDropped })
	if len(a.queue) == 0 {
		a.roomFreed = false
		return false
	}
	// All Sentinels queue the masters in about the same order. They would split their votes if they
	// also started them in that order.
	first := c.rng.IntN(len(a.queue))
	for offset := range a.queue {
		k := (first + offset) % len(a.queue)
		m := a.queue[k]
		if m.peersBusy() {
			continue
		}
		a.queue = slices.Delete(a.queue, k, k+1)
		m.queuedForElection = false
		c.touch(&m.node)
		return true
	}
	a.roomFreed = false
	return false
}

// freeRoom records that a peer has dropped below the limit, or its connection has closed, so a queued election may start.
func (a *admission) freeRoom() { a.roomFreed = true }
