package switchover

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// Plain is what the leader of a plain SENTINEL FAILOVER knows when it has selected a replica.
type Plain struct {
	HasVotes   bool
	IsMasterUp bool
	Role       replication.Role // the master's
	Master     *replication.Info
	Target     *replication.Info
}

// The obstacles that COORDINATED cannot meet, because it is never forced and never selects such a replica.
const (
	noVotes            refusal.Switchover = "too few Sentinels have voted"
	targetNotStreaming refusal.Switchover = "the replica does not replicate the master's data"
)

// Obstacle returns why the failover must promote its replica without a switchover, or nil. Lag and missing permissions
// are no obstacles: even a switchover that fails has paused the writers, so the promotion after it loses less.
//
// Rule: G-22.
func (p *Plain) Obstacle() refusal.Reason {
	switch {
	case !p.HasVotes: // only a majority can end a switchover whose leader has died
		return noVotes
	case !p.IsMasterUp:
		return refusal.MasterDown
	case p.Role != replication.Master:
		return refusal.MasterIsReplica
	case p.Master.Failover == replication.Untold:
		return refusal.NoFailoverCommand
	case p.Master.Failover != replication.NoFailover:
		return refusal.MasterIsFailingOver
	// The master may have lost its data, and catching up with it would erase the replica's.
	case !p.Target.LinkUp || p.Target.ReplID != p.Master.ReplID:
		return targetNotStreaming
	}
	return nil
}

// Fallback is the way from a plain failover's failed switchover to an ordinary promotion. The zero value allows none.
//
// Rule: G-39.
type Fallback struct {
	IsAllowed bool   // the request had no COORDINATED
	Reason    string // why the switchover has failed; "" = it has not

	since        time.Duration
	awaitsMaster bool
}

// HasBegun reports whether the switchover has failed.
func (f *Fallback) HasBegun() bool { return f.Reason != "" }

// Begin records the failure. isUndoing says that the master was sent a command that takes its role change back.
func (f *Fallback) Begin(now time.Duration, reason string, isUndoing bool) {
	f.Reason, f.since, f.awaitsMaster = reason, now, isUndoing
}

// ObserveInfo takes an INFO reply of the master that was requested at askedAt. An earlier one than the failure cannot
// confirm that the master has kept its role.
func (f *Fallback) ObserveInfo(askedAt time.Duration, role replication.Role, master *replication.Info) {
	if askedAt >= f.since && role == replication.Master && master.Failover <= replication.NoFailover {
		f.awaitsMaster = false
	}
}

// PromoteAt is when the replica may be promoted. A master that hangs confirms nothing, so the wait has a limit. That is
// safe, because a switchover that completes later promotes the same replica.
func (f *Fallback) PromoteAt() time.Duration {
	if f.awaitsMaster {
		return f.since + Margin
	}
	return f.since
}

// RenewsPause reports whether the writers must be kept paused at the given time. A promotion takes milliseconds. One that
// hangs can last for failover-timeout, and must not keep writers from a working master for so long.
func (f *Fallback) RenewsPause(at time.Duration) bool {
	return f.HasBegun() && at <= f.since+2*Margin
}
