package timeline

import (
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/reply"
)

// Sample is a server's INFO. The server produced it between two readings of the supervisor's monotonic clock.
type Sample struct {
	Info           reply.Fields
	Asked, Replied time.Duration
}

// At is the time on the clock with which the server stamps its writes.
func (s Sample) At() Instant { return Instant(s.Info.Number("server_time_usec")) }

// IsMaster reports the server's own view.
func (s Sample) IsMaster() bool { return s.Info["role"] == "master" }

// HasCurrentData reports whether the server is a master or an in-sync replica.
func (s Sample) HasCurrentData() bool {
	if s.Info["loading"] != "0" {
		return false
	}
	// An idle master passes on each Sentinel's hello every two seconds, and this field is rounded.
	const maxSilenceSeconds = 3
	isLinked := s.Info["master_link_status"] == "up" && s.Info.Number("master_last_io_seconds_ago") <= maxSilenceSeconds
	return s.IsMaster() || isLinked
}

// stepTolerance allows for a server that reads its clock only once in a round of its event loop.
const stepTolerance = 100 * time.Millisecond

// Tracker follows the samples of one server process. The zero value has seen none.
type Tracker struct {
	last Sample
	// newestStamp bounds the timestamps that the server wrote before its clock was set back.
	newestStamp Second
}

// Unstamped reports whether the server wrote no timestamps at the latest sample.
func (t *Tracker) Unstamped() bool { return t.last.At().Second() <= t.newestStamp }

// Continues takes the next sample, and reports whether the time since the previous one can be restored like it.
//
// Rule: M-81.
func (t *Tracker) Continues(s Sample) bool {
	last, wasUnstamped := t.last, t.Unstamped()
	t.last = s
	if last.Info == nil {
		return false
	}
	shown := time.Duration(s.At()-last.At()) * time.Microsecond
	shortest, longest := s.Asked-last.Replied, s.Replied-last.Asked
	if shown < max(0, shortest-stepTolerance) {
		latest := last.At() + Instant(longest.Microseconds())
		t.newestStamp = max(t.newestStamp, latest.Second())
		return false
	}
	if shown > longest+stepTolerance || wasUnstamped != t.Unstamped() {
		return false
	}
	// A server that was demoted and promoted between the samples has a new replication ID.
	if s.IsMaster() != last.IsMaster() || s.Info["master_replid"] != last.Info["master_replid"] {
		return false
	}
	// No data changes while a master stalls, but a stalled replica falls behind.
	return s.IsMaster() || shown <= health.MaxLag
}
