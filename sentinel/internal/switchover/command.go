package switchover

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/cmdargs"
)

// A stuck FAILOVER pauses writers indefinitely: once the master has become a replica, only the target's reply ends it.
// These are the limits for its two phases. The wait for a lagging replica may last longer than the longest TIMEOUT.
//
// Rule: G-35.
const (
	stuckInProgress = 5 * time.Second
	stuckWaiting    = (cmdargs.MaxTimeout + 10000) * time.Millisecond
)

// Command tracks the FAILOVER command on a master, whichever client has sent it.
type Command struct {
	state replication.FailoverState // master_failover_state in the latest INFO
	since time.Duration
}

// Observe records the master_failover_state of an INFO reply.
func (c *Command) Observe(state replication.FailoverState, now time.Duration) {
	if state != c.state {
		c.state, c.since = state, now
	}
}

// IsRunning reports whether the latest INFO shows a FAILOVER command.
func (c *Command) IsRunning() bool { return c.state > replication.NoFailover }

// Since returns when the state last changed.
func (c *Command) Since() time.Duration { return c.since }

// StuckAt returns from when a running command counts as stuck. isFromLeader says that a peer has probably sent it, whose
// last vote request arrived at leaderHeardAt.
//
// Rule: G-35.
func (c *Command) StuckAt(isFromLeader bool, leaderHeardAt time.Duration) time.Duration {
	switch {
	case c.state == replication.FailoverInProgress:
		return c.since + stuckInProgress
	// The leader that sent it has stopped renewing its votes, and its TIMEOUT may be long.
	case isFromLeader:
		return max(c.since, leaderHeardAt) + stuckInProgress
	}
	return c.since + stuckWaiting
}
