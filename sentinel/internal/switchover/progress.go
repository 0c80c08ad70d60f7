package switchover

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
)

// Step is the last command that a coordinated failover has sent.
type Step uint8

// The steps, in their order.
const (
	Pausing     Step = iota // CLIENT PAUSE to the master
	FailingOver             // FAILOVER to the master
	Demoting                // instead of FAILOVER: SLAVEOF to the master (G-36) …
	Promoting               // … then SLAVEOF NO ONE to the replica
)

const (
	// Margin is how far the master may exceed its TIMEOUT, which it checks only ten times a second.
	Margin = 500 * time.Millisecond
	// roleChangeRoundTrips covers the master's connection to the replica after the catch-up: TCP, TLS, the
	// replication handshake, and the INFO that shows the result. That takes about eight.
	roleChangeRoundTrips = 10
	// catchUpRoundTrips is how late the leader can learn that the replica has caught up: one to read
	// the master's offset, one for an INFO that was already in flight, and one for the next.
	catchUpRoundTrips = 3
)

const (
	// PauseLength is how long a pause outlives a leader that stops renewing it.
	PauseLength  = 2 * time.Second
	pauseRenewal = PauseLength / 4
	// MinPause is how long the master is paused before it changes its role. A replica
	// rejects a new write even while paused, so a client is protected only if its
	// write arrives in this time.
	MinPause = 30 * time.Millisecond
)

// Progress is the progress of a coordinated failover. The zero value is none. Conn identifies a connection; 0 is none.
type Progress[Conn ~uint64] struct {
	Step              Step
	Since             time.Duration        // when it began; TIMEOUT counts from here
	IsAccepted        bool                 // the master has replied to the command of this step
	AckLink           Conn                 // carries REPLCONF GETACK to the target replica
	IsPaused          bool                 // the master was sent CLIENT PAUSE, and did not refuse it
	IsRewritingConfig bool                 // the target is the master now, and is rewriting its configuration
	MinPauseEnd       time.Duration        // when the pause has lasted for MinPause
	Target            replication.Position // the master's, as reported after the command of this step (G-36)
	DemotedID         string               // the master's replication ID when it was sent SLAVEOF (G-36)
	Blocked           Blocked[Conn]
	Fallback          Fallback

	pausedAt time.Duration // when CLIENT PAUSE was last sent
	// roundTrip is the longest estimate for either server during this failover. The estimates can
	// also shrink, which would move the deadline ahead of its timer.
	roundTrip time.Duration
}

// RecordPause records that CLIENT PAUSE has been sent.
func (p *Progress[Conn]) RecordPause(now time.Duration) { p.IsPaused, p.pausedAt = true, now }

// PauseRenewalDue returns when the pause must be renewed, or quorum.DistantFuture.
//
// Rule: G-24.
func (p *Progress[Conn]) PauseRenewalDue(isConnected bool) time.Duration {
	if p.IsPaused && isConnected {
		return p.pausedAt + pauseRenewal
	}
	return quorum.DistantFuture
}

// RecordRoleChange records that the master has been sent the command that ends its role. Its offset must be read again.
func (p *Progress[Conn]) RecordRoleChange(step Step) {
	p.Step, p.IsAccepted, p.Target = step, false, replication.Position{}
}

// Accept records that the master has accepted the command of the current step.
func (p *Progress[Conn]) Accept(now time.Duration) {
	p.IsAccepted = true
	if p.Step == Pausing {
		p.MinPauseEnd = now + MinPause
	}
}

// ObserveRoundTrip records the current estimate for one of the two servers.
func (p *Progress[Conn]) ObserveRoundTrip(rtt time.Duration) { p.roundTrip = max(p.roundTrip, rtt) }

// ObserveInfo takes an INFO reply of the master that was requested after the command of the current step was sent. It
// records the offset that the target must reach, or reports that FAILOVER has timed out.
//
// Rule: G-20.
func (p *Progress[Conn]) ObserveInfo(role replication.Role, master *replication.Info) (hasTimedOut bool) {
	switch {
	case !p.IsAccepted: // this INFO may predate the command
	case p.Step == FailingOver:
		return master.Failover <= replication.NoFailover && role == replication.Master
	case p.Step == Pausing, p.Step == Demoting && role == replication.Replica:
		if !p.Target.Known() {
			p.Blocked.atPause = master.BlockedClients
		}
		p.Target = replication.PositionOf(master)
	}
	return false
}

// MayPromote reports whether the commands so far can make the target a master, even after an abort.
func (p *Progress[Conn]) MayPromote() bool {
	return p.Step == FailingOver && p.IsAccepted || p.Step == Promoting
}

// AwaitsReplica reports whether no reply of the master is pending, so only the replica's offset is awaited.
func (p *Progress[Conn]) AwaitsReplica() bool {
	return p.IsAccepted && p.Blocked.ListedOn == 0 && (p.Step == Pausing || p.Step == Demoting)
}

// CatchUpLimit is when the replica must have caught up with the paused master. timeout is that of the request.
func (p *Progress[Conn]) CatchUpLimit(timeout time.Duration) time.Duration {
	return p.Since + timeout + p.Blocked.extraTime()
}

// Deadline is when the current step, whose command was sent at sentAt, times out. It allows for the round trips that
// the leader needs to see the result.
func (p *Progress[Conn]) Deadline(timeout, sentAt time.Duration) time.Duration {
	limit := p.CatchUpLimit(timeout)
	if p.Step == Pausing && p.AwaitsReplica() {
		return max(limit+catchUpRoundTrips*p.roundTrip, p.MinPauseEnd+1)
	}
	return max(limit, sentAt) + Margin + roleChangeRoundTrips*p.roundTrip
}
