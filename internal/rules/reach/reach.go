// Package reach decides whether a server's host is lost or the server is only busy.
//
// The kernel of a busy or stopped server still acknowledges TCP data and accepts connections. Neither sign
// is enough alone: TCP retransmits too rarely to outlast packet loss, and a full accept queue ignores
// connections. A host therefore counts as lost only if both have failed.
//
// Rule: G-54.
package reach

import "time"

// Timing has the setting unreachable-after, and the periods that follow from it.
type Timing struct {
	Limit time.Duration
	// MinGap limits the rate of probes if many masters fail together.
	MinGap time.Duration
}

// Grace is how long data stays unacknowledged before the probes begin, and how long they last. At a
// limit of 1 s it covers one retransmission, so a single lost packet costs the server no connection.
func (t Timing) Grace() time.Duration { return t.Limit / 2 }

// Gap is the time between checks. It gives five probes, all of which a lossy network would have to drop.
func (t Timing) Gap() time.Duration { return max(t.Limit/10, t.MinGap) }

// Watch follows one silence of a host. A probe is a new connection that only tests whether the host answers.
type Watch struct {
	// Next is the earliest time for another check or probe.
	Next time.Duration
	// AnsweredAt is when the evidence last ended. Only data that was sent later counts.
	AnsweredAt time.Duration
	// Since is when the first unacknowledged data was sent.
	Since time.Duration
	// IsLost is the verdict. It lasts until Reset.
	IsLost bool

	isProbing    bool
	probingSince time.Duration
}

// Reset discards the evidence, because the host has answered.
func (w *Watch) Reset(now time.Duration) { *w = Watch{Next: w.Next, AnsweredAt: now} }

// HasEvidence reports whether the latest check has found unacknowledged data. A verdict or a Reset follows.
func (w *Watch) HasEvidence() bool { return w.Since != 0 }

// Observe takes a check that has found data unacknowledged since a time, and no answer of any kind after it.
// It reports whether to start a probe.
func (w *Watch) Observe(since, now time.Duration, t Timing) (probe bool) {
	// Another start means that the host has answered in between.
	if w.HasEvidence() && since != w.Since {
		w.Reset(now)
		return false
	}
	w.Since = since
	if now < since+t.Grace() {
		w.Next = since + t.Grace()
		return false
	}
	if !w.isProbing {
		w.isProbing, w.probingSince = true, now
	}
	// A late check does not shorten the time that the probes get.
	verdictAt := w.probingSince + t.Grace()
	if now >= verdictAt {
		w.IsLost = true
		return false
	}
	w.Next = min(now+t.Gap(), verdictAt)
	return true
}
