package proxyd

import "time"

const (
	minAskGap = 5 * time.Millisecond
	maxAskGap = 100 * time.Millisecond
)

// hurry spaces the extra lease requests of a proxy whose clients wait. All proxies wait at the same
// time, and their requests compete with the failover. A Sentinel publishes when it grants leases
// again (P-24), so the gap can grow with the wait. The zero value is ready to use.
//
// Rule: P-11.
type hurry struct {
	since    time.Time // when the wait began
	wantedAt time.Time
	askedAt  time.Time
}

// isDue notes that a client is waiting, and reports whether to query the Sentinels now.
func (h *hurry) isDue(now time.Time) bool {
	if now.Sub(h.wantedAt) > 3*maxAskGap {
		h.since = now
	}
	h.wantedAt = now
	if now.Sub(h.askedAt) < min(max(now.Sub(h.since)/4, minAskGap), maxAskGap) {
		return false
	}
	h.askedAt = now
	return true
}
