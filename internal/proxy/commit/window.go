package commit

// Every reply waits until the replicas have all earlier writes, including those of other clients. This
// file bounds how much that is, so that a bulk writer is slowed to the replicas' rate.
//
// Rule: SY-23.

const (
	// WindowBytes of writes are sent per confirmed barrier. They take 4 ms on a 1 Gbit/s link, and a
	// smaller window would leave such a link idle between barriers.
	WindowBytes = 512 << 10
	// freeBytes is what each client may send per confirmed barrier without queuing behind bulk writers.
	freeBytes = 16 << 10
)

// window is a queue of writes, in which a position is the number of bytes that have queued before.
// Only barriers advance it, so a client that disconnects or blocks holds nothing.
type window struct {
	queued, confirmed int64
}

// admitted is the position up to which writes may be sent.
func (w *window) admitted() int64 { return min(w.queued, w.confirmed+WindowBytes) }

// Share is one client's use of the window. The zero value is none.
type Share struct {
	barrier  *Barrier
	since    Ticket // the last confirmed barrier when free was reset
	free     int    // the bytes that it has sent without queuing
	queued   bool
	position int64
}

// Pace reports whether a client may send a write of that size now. If not, the write keeps its place,
// and the caller tries again after the next confirmed barrier.
func (b *Barrier) Pace(s *Share, size int) bool {
	if s.barrier != b {
		*s = Share{barrier: b}
	}
	if s.since != b.confirmed {
		s.since, s.free = b.confirmed, 0
	}
	if !s.queued && s.free+size <= freeBytes {
		s.free += size
		return true
	}
	if !s.queued {
		s.position = b.window.queued
		// A larger write takes one turn, because its barrier passes only when the replicas have all of it.
		b.window.queued += int64(min(size, WindowBytes))
	}
	s.queued = s.position >= b.window.admitted()
	b.wanted = b.wanted || s.queued
	return !s.queued
}
