package engine

import "time"

// idleCheckPeriod is the precision of Limits.IdleTimeout.
const idleCheckPeriod = time.Second

// closeIdleClients applies Limits.IdleTimeout. Like a server, it exempts subscribers and clients
// that wait for a reply.
//
// Rule: P-95.
func (w *worker) closeIdleClients() {
	timeout := w.engine.limits.Load().IdleTimeout
	if timeout == 0 || w.now < w.idleCheckedAt+idleCheckPeriod/2 {
		return
	}
	w.idleCheckedAt = w.now
	w.eachSession(func(s *session) {
		if s.sock.Unsent() > 0 {
			s.lastActive = w.now
		}
		if s.idle() && !s.subscribed() && w.now-s.lastActive > timeout {
			w.stats.ClosedIdle++
			s.close()
		}
	})
}
