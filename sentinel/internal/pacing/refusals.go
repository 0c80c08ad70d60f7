package pacing

import (
	"time"

	"gosentinel/quorum"
)

const (
	// MinRefusedAfter is the smallest refused-after. No server restarts faster than this.
	MinRefusedAfter = 50 * time.Millisecond
	// minRefusals is how many consecutive attempts must be refused before refusals count as evidence.
	minRefusals = 3
	// watchGapPerMaster limits the dials for returning masters to 5,000 a second if all fail together.
	watchGapPerMaster = 200 * time.Microsecond
)

// WatchGap returns the least time between dials that watch for the return of one of so many masters.
func WatchGap(masters int) time.Duration { return time.Duration(masters) * watchGapPerMaster }

// Refusals tracks the connection attempts that a host has refused.
//
// Rule: G-43, G-52.
type Refusals struct {
	Count    int           // consecutive refused attempts, capped at minRefusals
	Since    time.Duration // the first of those attempts
	LastAt   time.Duration // the last refused attempt; quorum.DistantPast once an attempt has succeeded
	WatchGap time.Duration // at that attempt
}

// NewRefusals returns the state before the first attempt.
func NewRefusals() Refusals { return Refusals{LastAt: quorum.DistantPast} }

// RecordEnd records how a connection or an attempt ended, while so many masters are monitored. Anything but a refusal
// resets the count.
func (r *Refusals) RecordEnd(now time.Duration, refused bool, masters int) {
	if !refused {
		r.Count = 0
		return
	}
	r.LastAt, r.WatchGap = now, WatchGap(masters)
	if r.Count == 0 {
		r.Since = now
	}
	r.Count = min(r.Count+1, minRefusals)
}

// RecordConnected records an attempt that has succeeded.
func (r *Refusals) RecordConnected() { r.LastAt, r.Count = quorum.DistantPast, 0 }

// AreEvidence reports whether enough attempts were refused to show that the server process has ended.
func (r *Refusals) AreEvidence() bool { return r.Count >= minRefusals }

// DownTime returns when a master is SDOWN by refused-after, or quorum.DistantFuture if that is 0 or too few attempts
// were refused.
//
// Rule: G-52, B-311.
func (r *Refusals) DownTime(refusedAfter time.Duration) time.Duration {
	if refusedAfter == 0 || !r.AreEvidence() {
		return quorum.DistantFuture
	}
	return r.Since + refusedAfter
}
