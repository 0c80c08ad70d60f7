package syncrep

import "time"

const (
	// RetryPause is the pause after a failed attempt. Writers are waiting, so failover-timeout is too long.
	RetryPause = time.Second
	// maxBackoff bounds the pause between changes of the record that fail. Each attempt pauses writes.
	maxBackoff = 30 * time.Second
	// recordArrivalTimeout is how long the record of a new config epoch may take to arrive before an election creates another.
	recordArrivalTimeout = 500 * time.Millisecond
)

// ChangeSchedule says when an election for another record may start.
//
// Rule: SY-8.
type ChangeSchedule struct {
	IsNeeded bool // the record had to change at the last evaluation

	since    time.Duration // when Observe last changed IsNeeded
	retryAt  time.Duration // the earliest start of the next change
	failures int           // consecutive failed changes, for the backoff
}

// Observe records whether the record must change.
func (s *ChangeSchedule) Observe(now time.Duration, isNeeded bool) {
	if isNeeded != s.IsNeeded {
		s.IsNeeded, s.since = isNeeded, now
	}
}

// Start returns when a needed change may start. A missing record may still be in flight from a peer, so that case
// waits for recordArrivalTimeout.
func (s *ChangeSchedule) Start(isRecordMissing bool) time.Duration {
	since := s.since
	if isRecordMissing {
		since += recordArrivalTimeout
	}
	return max(since, s.retryAt)
}

// NoteSuccess ends a series of failed changes.
func (s *ChangeSchedule) NoteSuccess() { s.failures = 0 }

// NoteFailure backs off after a failed change, because each attempt pauses writes.
func (s *ChangeSchedule) NoteFailure(now time.Duration) {
	s.retryAt = now + min(RetryPause<<min(s.failures, 8), maxBackoff)
	s.failures++
}

// Postpone delays the next change after a failed attempt of any kind.
func (s *ChangeSchedule) Postpone(now time.Duration) { s.retryAt = max(s.retryAt, now+RetryPause) }

// EndPause lets the next change start immediately.
func (s *ChangeSchedule) EndPause() { s.retryAt = 0 }

// ResetBackoff also forgets the failures, which were about another target.
func (s *ChangeSchedule) ResetBackoff() { s.failures, s.retryAt = 0, 0 }
