package failback

import "time"

// Readiness is since when a replica process has been a fit failback target without interruption. The zero value means
// that it is none.
//
// Rule: G-99.
type Readiness struct {
	Since time.Duration
	runID string
}

// IsReady reports whether the replica is in sync and ranks above the master.
func (r *Readiness) IsReady() bool { return r.Since != 0 }

// Observe takes the replica's current state, and reports whether a period of readiness begins. A restart begins a new
// one, so that the master does not move to an unstable server.
func (r *Readiness) Observe(isReady bool, runID string, now time.Duration) (begins bool) {
	switch {
	case !isReady:
		*r = Readiness{}
	case !r.IsReady() || r.runID != runID:
		*r = Readiness{now, runID}
		return true
	}
	return false
}
