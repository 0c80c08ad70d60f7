package engine

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/service"
)

// maxReportedError keeps a server's error text from filling a finding.
const maxReportedError = 200

// maxServerWait is how long a server may leave a request without a reply. It is the down-after of init.
// It does not follow hold, which is 24 s in front of a default cluster.
const maxServerWait = 5 * time.Second

// Service reports whether clients are being served.
//
// Rule: O-146.
func (e *Engine) Service() (sample service.Sample) {
	var longestWait, lastErrorAt time.Duration
	slowest, silences := "", map[string]time.Duration{}
	e.broadcastAndWait(func(w *worker) {
		for _, n := range w.stats.Latency.Buckets {
			sample.Served += n
		}
		sample.Unserved += w.unserved.count
		if w.unserved.at > lastErrorAt {
			lastErrorAt, sample.LastError, sample.LastServer = w.unserved.at, w.unserved.reply, w.unserved.server
		}
		for _, c := range w.conns {
			if c.upstream.isMember {
				continue
			}
			if wait := c.waitForReply(); wait > longestWait {
				longestWait, slowest = wait, c.upstream.Name
			}
			if silence, isKnown := silences[c.upstream.Name]; !c.connecting && (!isKnown || w.now-c.usedAt < silence) {
				silences[c.upstream.Name] = w.now - c.usedAt
			}
		}
		sample.IsHolding = sample.IsHolding || slices.ContainsFunc(w.waiting, func(s *session) bool { return s.waiting && s.deadline != 0 })
	})
	sample.Silence = math.MaxInt64
	for server, silence := range silences {
		if server == sample.LastServer || sample.LastServer == "" {
			sample.Silence = min(sample.Silence, silence)
		}
	}
	sample.LastError = strings.Trim(sample.LastError[:min(len(sample.LastError), maxReportedError)], "-\r\n")
	limit := e.limits.Load().MaxClients
	rejected := e.rejected.Load()
	hasRejected := e.reportedRejections.Swap(rejected) != rejected
	switch {
	case longestWait > maxServerWait:
		sample.Failure = service.Failure{
			Cause: fmt.Sprintf("server %s has not replied to its requests for more than %v", slowest, maxServerWait), Server: slowest,
			Step: "Check that server for a slow command or script, and end a forgotten CLIENT PAUSE with CLIENT UNPAUSE",
		}
	case hasRejected, e.Clients(Main)+e.Clients(ReadOnly) >= limit:
		sample.Failure = service.Failure{
			Cause: fmt.Sprintf("it refuses new clients, because it has reached its max-clients of %d", limit), IsPartial: true, IsLocal: true,
			Step: "Close the applications' unused connections, or raise the proxy's max-clients",
		}
	}
	return sample
}

// unserved counts a worker's requests that no server could take.
type unserved struct {
	count         uint64
	reply, server string // of the latest one
	at            time.Duration
}

// declineUnserved completes such a request with an error.
func (s *session) declineUnserved(r *request, reply string) {
	s.countUnserved(reply)
	r.decline(reply)
}

func (s *session) countUnserved(why string) {
	w, server := s.worker, ""
	if s.waitedFor != nil {
		server = s.waitedFor.Name
	}
	w.unserved = unserved{w.unserved.count + 1, why, server, w.now}
}

// waitForReply is how long a shared connection has been waiting. A dedicated one may wait for a
// blocking command, or for a client that is slow to read.
func (c *conn) waitForReply() time.Duration {
	if c.lane == dedicated || c.idle() || c.connecting {
		return 0
	}
	return c.worker.now - c.progressAt
}
