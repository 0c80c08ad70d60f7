package promotion

import "time"

// Grace is how long a leader waits without a sign of progress. It covers the round trips of a
// promotion that has to be repeated outside a transaction.
const Grace = 2 * time.Second

// maxRetries bounds the repeated promotions of one failover, so that a replica which drops every
// promotion does not keep the leader from trying another one.
const maxRetries = 3

// Pending describes a replica that was sent a promotion and has not confirmed it.
type Pending struct {
	// Elapsed is the time since the promotion was sent.
	Elapsed time.Duration
	// TimedOut says that the failover has reached its time limit.
	TimedOut bool
	// Retries counts the earlier Retry decisions of this failover.
	Retries int

	// Stopped says that the replica's host refuses connections, and Down that it is SDOWN.
	Stopped, Down bool
	// Lost says that it responds on a new connection, and has restarted or is still a replica.
	Lost bool
	// Responding says that it has replied to a later command, so the promotion is not blocking it.
	Responding bool
	// LastResort says that abandoning it would not restore service any sooner.
	LastResort bool
}

// Action is the leader's next step.
type Action uint8

// The actions.
const (
	Wait    Action = iota
	Retry          // select again, with this replica still a candidate
	Abandon        // select another replica, or abort the failover
)

// Decide returns the next step and, unless that is Wait, the reason for it.
//
// Rule: E-53.
func Decide(p Pending) (Action, string) {
	if p.Down && (p.Stopped || !p.LastResort) {
		return Abandon, "it is down"
	}
	if p.Stopped {
		return Abandon, "it refuses connections"
	}
	if p.Lost && p.Retries >= maxRetries {
		return Abandon, "its connection keeps closing"
	}
	if p.Lost {
		return Retry, "its connection closed before the promotion was confirmed"
	}
	if p.Elapsed <= Grace {
		return Wait, ""
	}
	if p.Responding || p.TimedOut {
		return Abandon, "it did not report the master role in time"
	}
	return Wait, ""
}
