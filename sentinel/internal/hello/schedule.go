package hello

import (
	"time"

	"gosentinel/quorum"
)

// maxPendingEchoes bounds how many of this Sentinel's hellos are expected back on a channel. Those that are published while
// it is not subscribed never return.
const maxPendingEchoes = 2

// Schedule tracks the hellos that are published to one instance.
type Schedule struct {
	AckedAt     time.Duration // the last hello that was acknowledged; quorum.DistantPast = none yet
	RetryAt     time.Duration // the end of the pause after an error
	IsInFlight  bool
	IsRequested bool // the next hello is due immediately

	echoes uint8         // own hellos that the instance's channel has yet to echo; an extra echo shows that it replicates
	early  time.Duration // how much earlier than its period the next hello is due
}

// NewSchedule returns the schedule of an instance that has had no hello.
func NewSchedule() Schedule {
	return Schedule{AckedAt: quorum.DistantPast, RetryAt: quorum.DistantPast}
}

// Reset stops waiting for the reply to a hello, and for the pause after an error.
func (s *Schedule) Reset() { s.IsInFlight, s.RetryAt = false, quorum.DistantPast }

// Request makes the next hello due immediately.
func (s *Schedule) Request() { s.IsRequested = true }

// Stagger makes the next periodic hello early by d, so that instances do not all become due together.
func (s *Schedule) Stagger(d time.Duration) { s.early = d }

// PeriodicDue returns when the next periodic hello is due.
func (s *Schedule) PeriodicDue(period time.Duration) time.Duration {
	return s.AckedAt + period - s.early
}

// RecordSent records a published hello. A requested one leaves the offset of Stagger for the next periodic one.
func (s *Schedule) RecordSent() {
	if !s.IsRequested {
		s.early = 0
	}
	s.IsInFlight, s.IsRequested = true, false
	s.echoes = min(s.echoes+1, maxPendingEchoes)
}

// RecordAck records a successful reply.
func (s *Schedule) RecordAck(now time.Duration) { s.IsInFlight, s.AckedAt = false, now }

// RecordError records an error reply, after which the next hello waits for a second.
func (s *Schedule) RecordError(now time.Duration) { s.IsInFlight, s.RetryAt = false, now+time.Second }

// RetryLost repeats a hello whose connection has closed before the reply.
func (s *Schedule) RetryLost() { s.IsInFlight, s.IsRequested = false, true }

// TakeEcho reports whether one of this Sentinel's hellos was still expected back, and counts it as received.
func (s *Schedule) TakeEcho() bool {
	if s.echoes == 0 {
		return false
	}
	s.echoes--
	return true
}
