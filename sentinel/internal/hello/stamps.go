package hello

import "time"

const (
	// MaxSkew is how far a stamp may be from the receiver's clock. It bounds the age of a hello that a
	// client can replay to a Sentinel that has just started.
	MaxSkew   = 5 * time.Minute
	maxSkewMS = int64(MaxSkew / time.Millisecond)
	// maxSenders bounds the pairs of sender and master whose last stamps are remembered.
	maxSenders = 1 << 16
)

// Stamps issues this Sentinel's stamps and remembers those of its peers. The zero value is ready to use.
// Stamps and wall times are Unix milliseconds.
type Stamps struct {
	issued   int64
	accepted map[string]int64 // the latest, by sender and master
}

// Next returns a stamp above the previous one, unless the clock has been set back by over MaxSkew.
// Continuing from the previous stamp would then have peers reject hellos until the clock caught up.
//
// Rule: G-91.
func (s *Stamps) Next(wall int64) int64 {
	if wall > s.issued || s.issued-wall > maxSkewMS {
		s.issued = wall
	} else {
		s.issued++
	}
	return s.issued
}

// IsOnTime reports whether a stamp is within MaxSkew of the wall time.
func IsOnTime(stamp, wall int64) bool { return wall-maxSkewMS <= stamp && stamp <= wall+maxSkewMS }

// Accept reports whether a correctly signed hello is not a replay, and if so records its stamp.
// The stamp must be on time and newer than the sender's last for that master. A client that may vote
// is trusted as a peer, so its hello is accepted regardless of the clocks.
//
// Rule: G-93.
func (s *Stamps) Accept(h Signed, wall int64, mayVote bool) bool {
	runID, master := Names(h.Plain)
	key := string(runID) + "," + string(master)
	stamp, last := h.Stamp(), s.accepted[key]
	if !mayVote && (!IsOnTime(stamp, wall) || stamp <= last) {
		return false
	}
	if s.accepted == nil || len(s.accepted) >= maxSenders {
		s.accepted = map[string]int64{}
	}
	// Keeping a stamp from the far future would block the sender's hellos on the servers after a clock is corrected.
	if stamp > last || last > wall+maxSkewMS {
		s.accepted[key] = stamp
	}
	return true
}

// Clock is a reading of another Sentinel's clock that is over MaxSkew from this Sentinel's.
// The zero value is no reading.
//
// Rule: G-97.
type Clock struct {
	Stamp  int64
	ReadAt time.Duration
}

// StampAt returns what that clock shows now, or false if there is no reading or it is older than maxAge.
func (c Clock) StampAt(now, maxAge time.Duration) (int64, bool) {
	age := now - c.ReadAt
	return c.Stamp + age.Milliseconds(), c.Stamp != 0 && age <= maxAge
}
