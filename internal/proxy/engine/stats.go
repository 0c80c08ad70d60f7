package engine

import "time"

// LatencyBounds are the upper bounds of the buckets of Stats.Latency.
var LatencyBounds = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond,
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 100 * time.Millisecond, time.Second, 10 * time.Second,
}

// Stats are counters since the Engine started, except where a field says otherwise.
type Stats struct {
	Requests          uint64 // commands read from clients
	ServerErrors      uint64 // error replies passed on from a server
	ProxyErrors       uint64 // error replies that the proxy produced
	Retries           uint64 // requests that were sent again
	ConnectFailures   uint64
	ClientsRejected   uint64 // by MaxClients
	ClosedOverLimit   uint64 // clients closed for their buffer size
	ClosedUnknown     uint64 // clients closed because a write's outcome was unknown, or their state was lost
	Barriers          uint64 // group commits in synchronous mode
	ServerConnections int    // currently open
	BufferedBytes     int64  // currently counted towards Limits.TotalBuffer

	// Latency counts requests by the time from reading them to releasing the reply, without
	// blocking commands. The buckets are not cumulative, and the last one has no bound.
	Latency    [len(LatencyBounds) + 1]uint64
	LatencySum time.Duration
}

// Stats returns the sum over all workers.
func (e *Engine) Stats() Stats {
	sum := Stats{ClientsRejected: e.rejected.Load(), BufferedBytes: e.memory.used()}
	e.broadcastAndWait(func(w *worker) {
		s := &w.stats
		sum.Requests += s.Requests
		sum.ServerErrors += s.ServerErrors
		sum.ProxyErrors += s.ProxyErrors
		sum.Retries += s.Retries
		sum.ConnectFailures += s.ConnectFailures
		sum.ClosedOverLimit += s.ClosedOverLimit
		sum.ClosedUnknown += s.ClosedUnknown
		sum.Barriers += s.Barriers
		sum.ServerConnections += s.ServerConnections
		sum.LatencySum += s.LatencySum
		for i, n := range s.Latency {
			sum.Latency[i] += n
		}
	})
	return sum
}

func (s *Stats) observe(latency time.Duration) {
	bucket := 0
	for bucket < len(LatencyBounds) && latency > LatencyBounds[bucket] {
		bucket++
	}
	s.Latency[bucket]++
	s.LatencySum += latency
}
