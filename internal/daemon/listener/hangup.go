//go:build linux && !poll

package listener

import "gosentinel/internal/sys/epoll"

type hangupWatcher = *epoll.Poll

// hangupsAtOnce is how many ends are told at a time.
const hangupsAtOnce = 128

// watchHangups starts a goroutine that tells connections when their far end has
// closed, so that they need not look for it after each request: the runtime wakes
// a reader once for all that came since it last waited, be the end among that or
// not. Where the system does not let it they look.
func (s *Server) watchHangups() {
	poll, err := epoll.Open(hangupsAtOnce, false)
	if err != nil {
		s.log.Warn("Cannot watch client sockets for disconnects; using extra reads instead: " + err.Error())
		return
	}
	s.hangups = poll
	s.wg.Go(func() {
		for {
			events, err := poll.Wait()
			if err != nil { // closed
				return
			}
			s.hungUp(events)
		}
	})
}

// watch has a client, which must be listed, told of the end.
func (s *Server) watch(c *client) {
	c.watched = c.plain && s.hangups != nil && s.hangups.Add(c.fd, epoll.PeerClosed, c.id) == nil
}

// hungUp tells clients that their far ends have closed.
func (s *Server) hungUp(events []epoll.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range events {
		if c := s.clients[epoll.Tag(&events[i])]; c != nil {
			c.ended.Store(true)
			c.stopReading() // wakes it, if it waits for more
		}
	}
}
