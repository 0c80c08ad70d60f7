package switchover

import "time"

const (
	// diskRetry is the pause between attempts. Each election pauses the clients, so it
	// doubles that pause, up to maxDiskDoublings times.
	diskRetry        = 5 * time.Second
	maxDiskDoublings = 6
)

// DiskSchedule times this Sentinel's attempts during one stall of the master's disk.
//
// Rule: SY-25.
type DiskSchedule struct {
	nextAt    time.Duration // 0 = no attempt is scheduled
	elections int
}

// AwaitTurn schedules an attempt after delay, unless one is scheduled, and reports whether it is due.
func (s *DiskSchedule) AwaitTurn(delay, now time.Duration) (isDue bool) {
	if s.nextAt == 0 {
		s.nextAt = now + delay
	}
	return now >= s.nextAt
}

// SkipTurn cancels an attempt that is due but not possible. The Sentinels take turns again when the obstacle is gone.
func (s *DiskSchedule) SkipTurn(now time.Duration) {
	if now >= s.nextAt {
		s.nextAt = 0
	}
}

// RecordPreparation records that an attempt has begun, and schedules the next one.
func (s *DiskSchedule) RecordPreparation(now time.Duration) { s.nextAt = now + diskRetry }

// RecordElection records that an attempt has led to an election, which delays the next one further.
func (s *DiskSchedule) RecordElection(now time.Duration) {
	s.elections++
	s.nextAt = now + diskRetry<<min(s.elections, maxDiskDoublings)
}
