package switchover

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// CatchUpMargin, added to down-after, keeps the wait shorter than a proxy's default hold time, so that the writers
// which a proxy holds get no error (P-54).
const CatchUpMargin = time.Second

// CatchUp is the wait until the candidate of a plain manual failover has reached the master's offset. The zero value is
// no wait.
//
// Rule: G-27, G-28, G-29.
type CatchUp struct {
	IsWaiting  bool
	Target     replication.Position // the master's, once it has reported it
	RunID      string               // of the master process that reported Target
	NextPoll   time.Duration        // when the candidate is polled again
	Excuse     refusal.Excuse       // why a candidate is promoted without having caught up
	ProgressAt time.Duration        // when missingBytes last decreased; 0 = never

	missingBytes int64 // what the candidate lacked at the previous poll
}

// RecordProgress extends the wait for a candidate that is catching up, but not for a stalled one.
func (w *CatchUp) RecordProgress(candidate *replication.Info, now time.Duration) {
	if !w.Target.Known() {
		return
	}
	missing := w.Target.Missing(candidate)
	if missing < w.missingBytes {
		w.ProgressAt = now
	}
	w.missingBytes = missing
}

// IsReceiving reports whether the candidate is still linked to the target's stream. Data that a dead master had sent
// may then still be arriving.
func (w *CatchUp) IsReceiving(candidate *replication.Info) bool {
	return w.Target.Known() && candidate.LinkUp && candidate.ReplID == w.Target.ReplID
}

// Continue continues a wait that began at since, and reports whether the candidate must be polled now. It is polled
// faster than the selection does, because writers are waiting.
func (w *CatchUp) Continue(since, now time.Duration) (mustPoll bool) {
	w.IsWaiting = true
	if now < w.NextPoll {
		return false
	}
	w.NextPoll = now + replication.HandoverPoll(now-since)
	return true
}
