package sentinel

import "gosentinel/sentinel/event"

// simulation is the set of points at which SENTINEL SIMULATE-FAILURE makes this Sentinel crash.
//
// Rule: K-2.15, B-750.
type simulation uint8

// The crash points. INFO shows these values in sentinel_simulate_failure_flags.
const (
	afterElection  simulation = 1 << iota // right after +elected-leader
	afterPromotion                        // right after +promoted-slave
)

// crashStatus is the exit status of a simulated crash.
const crashStatus = 99

// simulateCrash exits the process if a crash was requested at this point. The exit follows the earlier effects and the
// writes that they wait for, and isExiting suppresses all later effects.
//
// Rule: B-750.
func (c *Core) simulateCrash(point simulation) {
	if c.simulate&point == 0 {
		return
	}
	c.logLine(event.LevelWarning, "Sentinel CRASH because of SENTINEL simulate-failure")
	c.emit(Exit{Code: crashStatus})
	c.isExiting = true
}
