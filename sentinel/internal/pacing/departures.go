package pacing

import (
	"time"

	"gosentinel/quorum"
)

const (
	// departureResetFactor times its last wait is how long a replica must stay before its departures are forgotten.
	departureResetFactor = 4
	// maxDepartures limits the wait to 2^15 failover timeouts.
	maxDepartures = 16
)

// Departures counts how often a replica has recently been moved out of its group. If that happens repeatedly, another
// group's Sentinel may claim it too. Each departure therefore doubles the wait before it is pointed back, which slows
// that conflict down.
//
// Rule: B-523, R-24.
type Departures int

// Add counts the departure of a replica that had followed the master for the time stayed.
func (d *Departures) Add(stayed, failoverTimeout time.Duration) {
	// This uses the wait from before the departure is counted.
	if stayed > departureResetFactor*d.Wait(failoverTimeout) {
		*d = 0
	}
	*d = min(*d+1, maxDepartures)
}

// Wait is how long the replica stays outside the group: failover-timeout, doubled for each repeated departure.
func (d *Departures) Wait(failoverTimeout time.Duration) time.Duration {
	wait := failoverTimeout
	// The bound keeps departureResetFactor times the wait, added to a time, below quorum.DistantFuture.
	for k := Departures(1); k < *d && wait < quorum.DistantFuture/departureResetFactor/4; k++ {
		wait *= 2
	}
	return wait
}
