package connerr

import "time"

// LocalErrors limits the warnings about connection attempts that a local lack of descriptors, ports or memory has
// prevented. One value serves all links, because the cause affects them all. The zero value has logged none.
//
// Rule: B-310.
type LocalErrors struct {
	hasLogged bool
	loggedAt  time.Duration
}

// ShouldLog reports whether to log a local error, which is at most once a minute.
func (e *LocalErrors) ShouldLog(now time.Duration) bool {
	if e.hasLogged && now-e.loggedAt < time.Minute {
		return false
	}
	e.hasLogged, e.loggedAt = true, now
	return true
}

// LocalErrorWarning returns the log line for a local error.
func LocalErrorWarning(instance, reason string) string {
	return "Cannot open a connection to " + instance + " because of a local error: " + reason + ". This does not count as a failure of the instance"
}
