package engine

import (
	"slices"
	"time"
)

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

// NewStepped returns an engine without worker goroutines. Each call that waits for the workers, such
// as Stats, runs one round of each, so the order of events depends only on the caller.
var NewStepped = newEngine

// Start gives the workers of a stepped engine their goroutines. It does nothing for other engines.
func (e *Engine) Start() {
	if !e.started {
		e.start()
	}
}

// Spins reports whether a worker of a stepped engine would begin its next round without waiting.
func (e *Engine) Spins() bool {
	return slices.ContainsFunc(e.workers, func(w *worker) bool {
		return w.maxSleep() == 0 || len(w.inbox) > 0 || len(w.loop.Wait(time.Time{})) > 0
	})
}

// Knows reports whether the catalogue has a command.
func (e *Engine) Knows(name string) bool {
	return e.commands.current.Load().Find([][]byte{[]byte(name)}) != nil
}
