package engine

import "net/netip"

// ReceivedReply reports whether a server has replied to a client of the Main endpoint since the previous call.
func (e *Engine) ReceivedReply() bool { return e.received.Swap(false) }

func (e *Engine) noteReply(at Endpoint) {
	// Loading first keeps the workers from contending for the cache line.
	if at == Main && !e.received.Load() {
		e.received.Store(true)
	}
}

// CloseRemoteClients disconnects the clients of an endpoint, except those on loopback or a Unix socket.
//
// Rule: P-118.
func (e *Engine) CloseRemoteClients(at Endpoint) {
	e.broadcast(func(w *worker) {
		w.eachSession(func(s *session) {
			local, err := netip.ParseAddrPort(s.sock.LocalAddress())
			isRemote := err == nil && !local.Addr().IsLoopback()
			if s.endpoint == at && isRemote {
				s.close()
			}
		})
	})
}
