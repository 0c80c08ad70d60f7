package engine

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/rules/service"
)

// maxReportedError keeps a server's error text from filling a finding.
const maxReportedError = 200

// Service reports whether clients are being served.
//
// Rule: O-146.
func (e *Engine) Service() (sample service.Sample) {
	var longestWait, lastErrorAt time.Duration
	e.broadcastAndWait(func(w *worker) {
		for _, n := range w.stats.Latency.Buckets {
			sample.Served += n
		}
		sample.Unserved += w.unserved.count
		if w.unserved.at > lastErrorAt {
			lastErrorAt, sample.LastError = w.unserved.at, w.unserved.reply
		}
		for _, c := range w.conns {
			longestWait = max(longestWait, c.waitForReply())
		}
	})
	sample.LastError = strings.Trim(sample.LastError[:min(len(sample.LastError), maxReportedError)], "-\r\n")
	limit, hold := e.limits.Load().MaxClients, time.Duration(e.hold.Load())
	switch {
	case longestWait > hold:
		sample.Failure.Cause = fmt.Sprintf("a server has not replied to its requests for more than %v", hold)
		sample.Failure.Step = "Check the master for a slow command or script, and end a forgotten CLIENT PAUSE with CLIENT UNPAUSE"
	case e.Clients(Main)+e.Clients(ReadOnly) >= limit:
		sample.Failure.Cause = fmt.Sprintf("it refuses new clients, because it has reached its max-clients of %d", limit)
		sample.Failure.Step = "Close the applications' unused connections, or raise the proxy's max-clients"
		sample.Failure.IsPartial = true
	}
	return sample
}

// unserved counts a worker's requests that no server could take.
type unserved struct {
	count uint64
	reply string // of the latest one
	at    time.Duration
}

// declineUnserved completes such a request with an error.
func (s *session) declineUnserved(r *request, reply string) {
	w := s.worker
	w.unserved = unserved{w.unserved.count + 1, reply, w.now}
	r.decline(reply)
}

// waitForReply is how long a shared connection has been waiting. A dedicated one may wait for a
// blocking command, or for a client that is slow to read.
func (c *conn) waitForReply() time.Duration {
	if c.lane == dedicated || c.idle() || c.connecting {
		return 0
	}
	return c.worker.now - c.progressAt
}
