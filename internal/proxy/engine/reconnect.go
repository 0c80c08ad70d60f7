package engine

import "slices"

// This file replaces the shared connections that a synchronous master has closed or taken with it, so
// that the next command does not wait for a handshake.
//
// Rule: SY-27.

// maxLostLanes covers both lanes of as many pools as stay open while idle.
const maxLostLanes = 2 * maxIdleKept

type lostLane struct {
	identity identity
	lane     lane
}

// rememberLoss leaves out a connection that never worked, so a rejected login is tried only once.
func (c *conn) rememberLoss() {
	if c.upstream.Sync == nil || c.lane >= barrierLane || c.connecting {
		return
	}
	w, lost := c.worker, lostLane{c.pool.identity, c.lane}
	if len(w.lostLanes) < maxLostLanes && !slices.Contains(w.lostLanes, lost) {
		w.lostLanes = append(w.lostLanes, lost)
	}
}

// reopenLanes runs after a barrier or poll. That must have reached the master, because each lane gets one attempt.
func (u *upstream) reopenLanes() {
	w := u.worker
	if len(w.lostLanes) == 0 || w.now < u.retryAt || !u.pace.admitsExtras(w.now) || !u.barrier.Health(w.now).Known {
		return
	}
	hasClient := map[identity]bool{}
	w.eachSession(func(s *session) { hasClient[s.identity] = true })
	for _, lost := range w.lostLanes {
		p := u.poolFor(lost.identity)
		if !hasClient[lost.identity] || len(p.shared[lost.lane]) > 0 {
			continue
		}
		c := p.open(lost.lane, false)
		if c != nil {
			c.isSpare = true
		}
	}
	w.lostLanes = nil
}
