package engine

// Counters returns the internal counts that must be zero when no client and no server is connected.
func (e *Engine) Counters() map[string]int {
	counts := map[string]int{}
	e.broadcastAndWait(func(w *worker) {
		counts["inflight writes"] += w.inflightWrites
		counts["connecting"] += w.connecting
		counts["restoring"] += w.restoring
		counts["waiting sessions"] += len(w.waiting)
		counts["connections"] += len(w.conns)
		for at := range w.views {
			for _, u := range w.views[at].upstreams {
				counts["pools"] += len(u.pools)
				counts["node connections"] += u.conns
			}
		}
	})
	counts["unsettled"] = int(e.unsettled.Load())
	return counts
}

// QueueCapacity returns the capacity of the largest request queue of any client or connection.
func (e *Engine) QueueCapacity() (largest int) {
	e.broadcastAndWait(func(w *worker) {
		w.eachSession(func(s *session) { largest = max(largest, cap(s.queue)) })
		for _, c := range w.conns {
			largest = max(largest, cap(c.pending))
		}
	})
	return largest
}
