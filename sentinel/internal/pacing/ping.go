package pacing

import "time"

// MasterPingPeriod returns the interval between PINGs to a master, which is at most usual. It is a tenth of a short
// down-after, but at least 100 ms, because the time to the next PING delays the detection of a failure. unreachableAfter
// is 0 if that setting is off.
//
// Rule: R-24, W-2, G-54.
func MasterPingPeriod(usual, downAfter, unreachableAfter time.Duration) time.Duration {
	period := min(usual, max(100*time.Millisecond, downAfter/10))
	// The time to the next PING adds to unreachable-after.
	if unreachableAfter != 0 {
		return min(period, unreachableAfter/2)
	}
	return period
}

// AlignMinConns is the number of connections from which periodic commands are aligned to save wakeups.
const AlignMinConns = 64

// AlignOnLink aligns the due time of a periodic command on a link that has so many users. On a shared link it is aligned
// with the commands for the other masters, and otherwise, if there are many connections, with those of the other links.
func AlignOnLink(due, period time.Duration, users, conns int) time.Duration {
	switch {
	case users > 1:
		return Align(due, period, users)
	case conns >= AlignMinConns:
		return Align(due, period, conns/2)
	}
	return due
}
