package bestcopy

import "time"

// shrinkAfter is how long the key count must stay low before the saved one is lowered. A queue
// that drains regularly would otherwise rewrite the file each time.
const shrinkAfter = time.Minute

// KeyTracker keeps History.Keys within a factor of two of the real count, which limits writes of the file.
//
// Rule: D-2.
type KeyTracker struct {
	ConfirmedAt time.Duration // when the group last had about the saved number of keys
}

// Observe takes the key count of one of the group's servers, and reports whether it has changed h. Only an accepted
// master can lower the count, because any other server may have lost keys.
func (t *KeyTracker) Observe(h *History, keys int64, isMaster bool, now time.Duration) (changed bool) {
	saved := h.Keys
	if keys > saved/2 {
		t.ConfirmedAt = now
	}
	accepted := isMaster && h.Pending == 0
	shrunk := accepted && keys < saved && now >= t.ConfirmedAt+shrinkAfter
	doubled, hasFirstKeys := keys/2 >= max(saved, 1), saved == 0 && keys > 0
	if !doubled && !hasFirstKeys && !shrunk {
		return false
	}
	h.Keys, t.ConfirmedAt = keys, now
	return true
}

// WaitLog remembers the wait that was last logged. The zero value has none.
//
// Rule: D-8.
type WaitLog struct {
	isLogged bool
	deadline time.Duration
	reason   Reason
}

// Record reports whether the wait of d must be logged, because it is the first or the logged time no longer holds.
// If so, it counts as logged from now on.
func (l *WaitLog) Record(d *Decision, now time.Duration) bool {
	// A loading server moves the deadline at each INFO, so a later deadline alone is not logged.
	hasMoved := d.Deadline > l.deadline || l.deadline == Forever
	isNewWait := hasMoved && d.Reason != l.reason
	if l.isLogged && !isNewWait && now < l.deadline {
		return false
	}
	*l = WaitLog{isLogged: true, deadline: d.Deadline, reason: d.Reason}
	return true
}
