package engine

import (
	"sync"

	"gosentinel/internal/proxy/sockets"
)

// ledgerStep is the granularity of the ledger. Sessions below it are not counted, which keeps
// the lock out of the path of ordinary requests.
const ledgerStep = 4 * sockets.BufferSize

// memoryLedger has the memory of the sessions that buffer much, across all workers.
type memoryLedger struct {
	mu       sync.Mutex
	sessions map[*session]int
	total    int64
}

func (l *memoryLedger) used() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}

// set records the memory of a session. Only the session's worker may call it.
func (l *memoryLedger) set(s *session, size int) {
	if size == s.ledgered {
		return
	}
	s.ledgered = size
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total += int64(size - l.sessions[s]); size == 0 {
		delete(l.sessions, s)
		return
	}
	if l.sessions == nil {
		l.sessions = map[*session]int{}
	}
	l.sessions[s] = size
}

// evict removes and returns the largest session if the total is above limit, or returns nil.
func (l *memoryLedger) evict(limit int64) (largest *session, size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.total <= limit {
		return nil, 0
	}
	for s, n := range l.sessions {
		// Of equally large sessions, the newer one goes, so that the choice does not depend on the map's order.
		if n > size || (n == size && s.id > largest.id) {
			largest, size = s, n
		}
	}
	l.total -= int64(size)
	delete(l.sessions, largest)
	return largest, size
}

func (s *session) memory() int {
	size := s.buffered + s.sock.Unsent() + s.sock.InputSize()
	if s.partial != nil {
		size += s.partial.Cost(nil)
	}
	return size
}

func (s *session) checkMemory() {
	if s.sock.Open() && (s.ledgered > 0 || s.memory() >= ledgerStep) {
		s.reserveMemory(0)
	}
}

// handlerCopies is the most copies of a request that exist while a handler serves it. SUBSCRIBE has
// the most: the names, the command to the server, and the server's and the proxy's confirmations.
const handlerCopies = 6

// reserveCopies is reserveMemory for copies of a request. Small requests are counted afterwards.
func (s *session) reserveCopies(raw []byte, copies int) bool {
	return len(raw) < ledgerStep || s.reserveMemory(copies*len(raw))
}

// nextReplySize returns the capacity for a reply buffer that must grow to at least needed. The spare
// room never takes a client over a limit that its reply would fit.
func (s *session) nextReplySize(capacity, needed int) int {
	if needed <= largeReply {
		return max(2*capacity, needed)
	}
	limits := s.worker.engine.limits.Load()
	room := min(limits.ClientBuffer, limits.TotalBuffer) - int64(s.memory()) - ledgerStep
	return max(capacity+int(min(int64(capacity/2), room)), needed)
}

// reserveMemory checks the limits before the session allocates more bytes. It closes the client
// that is over its limit, or the largest ones if all together are over theirs, and reports whether
// s is still open.
//
// Rule: P-92.
func (s *session) reserveMemory(more int) bool {
	e := s.worker.engine
	limits, size := e.limits.Load(), s.memory()+more
	if int64(size) > limits.ClientBuffer {
		s.closeOverLimit("client-buffer-limit", size, limits.ClientBuffer)
		return false
	}
	rounded := size / ledgerStep * ledgerStep
	grew := rounded > s.ledgered
	e.memory.set(s, rounded)
	for grew {
		victim, used := e.memory.evict(limits.TotalBuffer)
		if victim == nil {
			break
		}
		closeVictim := func(*worker) { victim.closeOverLimit("total-buffer-limit", used, limits.TotalBuffer) }
		if victim == s {
			closeVictim(nil)
		} else {
			victim.worker.post(closeVictim)
		}
	}
	return s.sock.Open()
}

func (s *session) closeOverLimit(option string, size int, limit int64) {
	if !s.sock.Open() {
		return
	}
	s.worker.stats.ClosedOverLimit++
	s.worker.engine.options.Log.Warn("closing a client that exceeds "+option,
		"client", s.id, "address", s.sock.PeerAddress(), "name", s.name, "user", s.user(), "bytes", size, "limit", limit)
	s.close()
}
