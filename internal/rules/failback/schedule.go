package failback

import "time"

const (
	// turn separates the Sentinels' attempts. They see a replica in sync up to one poll, or a second, apart.
	turn = 2 * time.Second
	// retry spaces the preparations that the servers reject. Those pause no client.
	retry = 5 * time.Second
)

// Schedule is one Sentinel's progress toward a failback. The zero value has none.
//
// Rule: G-99.
type Schedule struct {
	Attempts int           // see State.Attempts
	BusyAt   time.Duration // the latest maintenance or failover
	Refusal  string        // why the latest preparation was refused, for explanations only

	turnAt time.Duration // when this Sentinel next tries; 0 = no failback is due
}

// Cancel records that no failback is due.
func (s *Schedule) Cancel() { s.turnAt, s.Refusal = 0, "" }

// ClaimTurn is called while a failback is due. It reports whether to prepare it now, and assumes that the caller then
// does. rank is the number of Sentinels that try before this one, so that they do not split the vote.
func (s *Schedule) ClaimTurn(now time.Duration, rank int, canPrepare bool) bool {
	if s.turnAt == 0 {
		s.turnAt = now + time.Duration(rank)*turn
	}
	if now < s.turnAt || !canPrepare {
		return false
	}
	s.turnAt = now + retry
	return true
}

// CountAttempt records that a failback starts.
func (s *Schedule) CountAttempt() { s.Attempts = min(s.Attempts+1, MaxAttempts) }
