package cluster

import (
	"time"

	"gosentinel/quorum"
)

// Hold tracks the decisions for a shard whose master is down, for as long as they are to wait.
//
// Rule: CL-30.
type Hold struct {
	// IsStranded means that there was a time without a majority of masters during this outage.
	IsStranded bool
	isHeld     bool          // the last recorded decision was to wait
	endedAt    time.Duration // when the last such wait ended
	isLogged   bool          // the current wait for the sake of the data has been logged
}

// EndOutage records that the master is up.
func (h *Hold) EndOutage() { h.IsStranded, h.isLogged = false, false }

// Record records the current decision. It reports whether the promotion has begun to wait because it could lose data,
// which is logged once per hold.
//
// Rule: CL-85.
func (h *Hold) Record(d Decision, now time.Duration) (mustLog bool) {
	isHeld, isUnsafe := d.Act == Wait, d.Row == RowUnsafe
	if h.isHeld && !isHeld {
		h.endedAt = now
	}
	mustLog = isUnsafe && !h.isLogged
	h.isHeld, h.isLogged = isHeld, isUnsafe
	return mustLog
}

// Until returns until when the Sentinels' election must wait, given the current decision. After a hold it returns when
// that ended, because the delays of the ranks count from then. It returns quorum.DistantFuture if only an event can end
// the hold.
//
// Rule: E-12.
func (h *Hold) Until(d Decision, now time.Duration) time.Duration {
	switch {
	case d.Act != Wait && h.isHeld:
		return now // the hold has ended, and Record has not been called yet
	case d.Act != Wait:
		return h.endedAt
	case d.Until > 0:
		return d.Until
	}
	return quorum.DistantFuture
}
