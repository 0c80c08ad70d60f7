package engine

import "time"

const (
	// streamSize is the size above which a reply is released as it arrives. Until then, a
	// read can still be sent to another node.
	streamSize = 256 << 10
	// largeReply is the size of a reply that moves its client to a dedicated connection, where
	// the proxy can stop reading while the client is slow.
	largeReply    = 64 << 10
	isolationTime = 10 * time.Second
)

// receive takes a piece of the reply to r.
func (s *session) receive(r *request, piece []byte) {
	s.worker.engine.noteReply(s.endpoint)
	if g := r.group; g != nil && !g.admit(len(piece)) {
		r.reply = nil
		return
	}
	if len(r.reply)+len(piece) <= cap(r.reply) {
		r.reply = append(r.reply, piece...)
		return
	}
	size := s.nextReplySize(cap(r.reply), len(r.reply)+len(piece))
	if size > largeReply {
		s.isolatedUntil, s.window = s.worker.now+isolationTime, initialWindow
		if !s.reserveMemory(size - cap(r.reply)) {
			return
		}
	}
	r.reply = append(append(make([]byte, 0, size), r.reply...), piece...)
	r.charge()
}

// release writes finished replies to the client, in request order. It is the only function
// that writes a server's reply. It reports whether a finish function ran, which may have queued
// or unblocked a request.
func (s *session) release() (finished bool) {
	for !s.idle() {
		if k := s.head; k+1 < len(s.queue) && s.queue[k+1].message && s.yieldsToMessages(s.queue[k]) {
			s.queue[k], s.queue[k+1] = s.queue[k+1], s.queue[k]
			if s.next == k+1 {
				s.next++
			}
		}
		r := s.queue[s.head]
		if r.endsSession {
			s.closeAfterFlush()
			break
		}
		partial := r.state == inFlight && r.streamable()
		if r.state != done && !partial || !s.leaseCovers(r) || !s.barrierCovers(r) {
			break
		}
		if partial && r.beforePart != nil {
			r.beforePart(r)
		}
		if finish := r.finish; finish != nil && !partial {
			r.finish, finished = nil, true
			s.worker.uncount(r)
			if finish(r); !s.sock.Open() || r.state != done {
				break
			}
		}
		reply := r.reply
		if r.group != nil {
			if reply = r.group.add(r); !s.sock.Open() {
				break
			}
		}
		if !r.silent && partial {
			s.writePart(r)
		} else if !r.silent && len(reply) > 0 {
			s.worker.loop.WriteShared(&s.sock, reply)
		} else if r.writes && !r.streamed && s.hidesRefusal(r, reply[min(r.lastReply, len(reply)):]) {
			s.abort()
			break
		}
		if partial {
			r.reply, r.lastReply, r.streamed = r.reply[:0], 0, true
			s.isolatedUntil = s.worker.now + isolationTime
			break
		}
		s.dequeue(r, reply)
	}
	return finished && s.sock.Open()
}

// writePart sends the part of a reply that has arrived. A small buffer is copied and takes the next
// part. One that grew behind an earlier reply moves to the socket, because a copy would double the
// client's memory.
//
// Rule: P-92.
func (s *session) writePart(r *request) {
	if cap(r.reply) <= 2*streamSize {
		s.worker.loop.Write(&s.sock, r.reply)
		return
	}
	s.worker.loop.WriteShared(&s.sock, r.reply)
	r.reply = nil
	r.charge()
}

// streamable reports whether the part of the reply that has arrived may be released. In a transaction
// that must be part of the reply to EXEC, which shows that the request will not be sent again.
func (r *request) streamable() bool {
	large := len(r.reply)-r.lastReply >= streamSize
	return large && r.received+1 >= r.replies && r.group == nil && !r.isPoll && (r.finish == nil || r.beforePart != nil)
}

// hidesRefusal reports whether a reply that CLIENT REPLY suppresses says that the proxy or a failover
// kept a write from being executed. Only a closed connection can then show the client that it was lost.
//
// Rule: P-46, P-61.
func (s *session) hidesRefusal(r *request, reply []byte) bool {
	return r.declined || s.temporary(reply) || isRedirection(reply)
}

// leaseCovers reports whether a reply may be released. The reply to a write needs a lease that
// is valid now, after the reply was read: no other master can then have been promoted before
// the write was executed. A later lease on the same node proves as much, so the reply waits for one.
//
// Rule: P-35, P-75.
func (s *session) leaseCovers(r *request) bool {
	if !r.counted {
		return true
	}
	u := r.conn.upstream
	switch {
	case u.leased():
		return true
	case u.retired, u.superseded(), s.expired() && !s.keepsReply(u):
		s.abort()
	default:
		s.worker.outdated = true
		s.park()
	}
	return false
}

func (s *session) dequeue(r *request, reply []byte) {
	w := s.worker
	switch {
	case r.streamed || r.lastReply >= len(reply) || !isError(reply[r.lastReply:]):
	case r.local:
		w.stats.ProxyErrors++
	default:
		w.stats.ServerErrors++
	}
	if r.conn != nil && r.blocks == notBlocking {
		s.observeLatency(r)
	}
	s.lastActive = w.now
	if r.upload && s.upload != nil {
		s.upload.discard = true
	}
	s.buffered -= r.charged
	s.queue[s.head] = nil
	s.head++
	s.next = max(s.next, s.head)
	if s.idle() {
		s.queue, s.head, s.next, s.retrying = s.queue[:0], 0, 0, false
		if cap(s.queue) > initialWindow {
			s.queue = nil
		}
	}
	w.recycle(r)
}

// pushMessage queues a Pub/Sub message or an invalidation. It goes behind the replies in
// progress, because an invalidation that overtook the value would leave that value cached.
// Commands that wait for an event or end a subscription are the exception.
func (s *session) pushMessage(frame []byte) {
	r := s.newRequest(nil)
	r.setReply(frame)
	r.markAnswered()
	r.silent, r.message = false, true
	s.enqueue(r)
	if s.release() || !s.idle() {
		s.worker.wake(s)
	}
	s.checkMemory()
}

func (s *session) yieldsToMessages(r *request) bool {
	if r.state == done || len(r.reply) > 0 || r.streamed {
		return false
	}
	return r.blocks != notBlocking || s.state != nil && s.state.change != nil && s.state.change.removes
}
