package engine

import (
	"strings"
	"time"

	"gosentinel/internal/proxy/catalog"
)

// LatencyBounds are the upper bounds of the buckets of a Histogram.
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
	ClosedIdle        uint64 // clients closed by IdleTimeout
	ClosedUnknown     uint64 // clients closed because a write's outcome was unknown, or their state was lost
	Barriers          uint64 // group commits in synchronous mode
	ServerConnections int    // currently open
	BufferedBytes     int64  // currently counted towards Limits.TotalBuffer

	// Latency counts requests by the time from reading them to releasing the reply, without
	// blocking commands.
	Latency Histogram
	// Commands has the commands that clients have sent, by their names in the catalogue. All other
	// commands count as "unknown", so that a client cannot add names.
	Commands map[string]CommandStats
}

// CommandStats are the counters of one command.
type CommandStats struct {
	Calls   uint64
	Latency Histogram
}

// Histogram counts durations. The buckets are not cumulative, and the last one has no bound.
type Histogram struct {
	Buckets [len(LatencyBounds) + 1]uint64
	Sum     time.Duration
}

// Stats returns the sum over all workers.
func (e *Engine) Stats() Stats {
	sum := Stats{ClientsRejected: e.rejected.Load(), BufferedBytes: e.memory.used(), Commands: map[string]CommandStats{}}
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
		sum.ClosedIdle += s.ClosedIdle
		sum.Latency.add(&s.Latency)
		for name, own := range w.commandStats.byName {
			name = strings.ToValidUTF8(name, "?") // a module chooses its own names
			total := sum.Commands[name]
			total.Calls += own.Calls
			total.Latency.add(&own.Latency)
			sum.Commands[name] = total
		}
	})
	return sum
}

func (h *Histogram) observe(latency time.Duration) {
	bucket := 0
	for bucket < len(LatencyBounds) && latency > LatencyBounds[bucket] {
		bucket++
	}
	h.Buckets[bucket]++
	h.Sum += latency
}

func (h *Histogram) add(other *Histogram) {
	for i, n := range other.Buckets {
		h.Buckets[i] += n
	}
	h.Sum += other.Sum
}

// commandTable has a worker's CommandStats.
//
// Rule: P-114.
type commandTable struct {
	byName map[string]*CommandStats
	// The latest lookup, because clients often repeat a command.
	last      *catalog.Command
	lastStats *CommandStats
}

func (t *commandTable) of(c *catalog.Command) *CommandStats {
	if c == t.last {
		return t.lastStats
	}
	name := c.Name
	if c == &unknownCommand {
		name = "unknown"
	}
	stats := t.byName[name]
	if stats == nil {
		if t.byName == nil {
			t.byName = map[string]*CommandStats{}
		}
		stats = &CommandStats{}
		t.byName[name] = stats
	}
	t.last, t.lastStats = c, stats
	return stats
}

// countCommand counts a command that has been read, and returns its counters.
func (w *worker) countCommand(c *catalog.Command) *CommandStats {
	stats := w.commandStats.of(c)
	stats.Calls++
	w.stats.Requests++
	return stats
}

// observeLatency records the time that a server's reply has taken. A command that needs several
// requests counts once for its name, with the one that gives the client its reply.
func (s *session) observeLatency(r *request) {
	latency := s.worker.now - r.readAt
	s.worker.stats.Latency.observe(latency)
	auxiliary := r.silent && !s.replyOff || r.group != nil && r.group.left > 0
	if r.stats != nil && !auxiliary {
		r.stats.Latency.observe(latency)
	}
}
