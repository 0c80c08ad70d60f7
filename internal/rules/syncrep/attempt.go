package syncrep

import (
	"time"

	"gosentinel/replication"
)

// detachWaitLimit bounds the wait of AwaitCatchUp. It covers a replica that is slow under load, and is short compared
// with the full sync that it prevents.
const detachWaitLimit = time.Second

// Attempt is the leader's state during one attempt. Each attempt starts with the zero value.
type Attempt struct {
	// required is the lowest offset found to cover every acknowledged write, if hasRequired is set. Later
	// decisions reuse it, because clients that bypass the proxies keep raising the offsets and no replica might catch up.
	required    int64
	hasRequired bool
	replID      string // of the master that reported required, when the master is kept

	NextPoll time.Duration

	// disconnectedOn is the connection on which the master was sent CLIENT KILL, at DisconnectedAt.
	disconnectedOn Conn
	DisconnectedAt time.Duration

	detachedAt time.Duration // when AwaitCatchUp began to wait; 0 = it has not

	Basis     Basis     // why the chosen server may be promoted
	Selection Selection // its process and data when it was chosen
	// Restoring means that the promotion was sent to the configured master itself, at RestoredAt.
	Restoring  bool
	RestoredAt time.Duration
}

// Reset forgets the attempt.
func (a *Attempt) Reset() { *a = Attempt{} }

// ObserveMaster returns the offset that the members of a new record must have if the master is kept. The master's
// first offset after the election covers every acknowledged write.
//
// Rule: SY-8.
func (a *Attempt) ObserveMaster(in *replication.Info) (required int64) {
	if !a.hasRequired || a.replID != in.ReplID {
		a.required, a.hasRequired, a.replID = in.MasterOffset, true, in.ReplID
	}
	return a.required
}

// NoteRequired records the offset that a decision has found a promoted member to need, or -1 if it has found none.
func (a *Attempt) NoteRequired(offset int64) {
	a.required, a.hasRequired, a.replID = offset, offset >= 0, ""
}

// Required returns the offset of NoteRequired for the next decision, or -1. One from ObserveMaster does not apply.
func (a *Attempt) Required() int64 {
	if !a.hasRequired || a.replID != "" {
		return -1
	}
	return a.required
}

// NoteChoice records why the server with this INFO is promoted, and its process and data.
func (a *Attempt) NoteChoice(basis Basis, in *replication.Info) {
	a.Basis, a.Selection = basis, Select(in)
}

// BeginRestore records that the promotion is sent to the configured master itself.
func (a *Attempt) BeginRestore(now time.Duration) { a.Restoring, a.RestoredAt = true, now }

// Inherited returns the offset that the promoted server's record inherits, so that members which still have the
// previous replication ID count in the next failover.
//
// Rule: SY-6.
func (a *Attempt) Inherited() int64 {
	if a.Basis != Complete {
		return -1 // the new master may lack writes, so the previous history must not count as valid
	}
	return a.required
}

// AdvancePoll reports whether the members must be polled now, and schedules the next poll. That is more often than in
// an ordinary selection, because writes are paused meanwhile.
func (a *Attempt) AdvancePoll(now, selectingSince time.Duration) (isDue bool) {
	if now < a.NextPoll {
		return false
	}
	isFirst := a.NextPoll == 0 // the election has just requested INFO
	a.NextPoll = now + replication.HandoverPoll(now-selectingSince)
	return !isFirst
}

// BeginDisconnect reports whether the master has yet to be sent CLIENT KILL on conn, and records that it now is.
func (a *Attempt) BeginDisconnect(now time.Duration, conn Conn) bool {
	if a.disconnectedOn == conn {
		return false
	}
	a.disconnectedOn, a.DisconnectedAt = conn, now
	return true
}

// AwaitCatchUp begins or continues the wait until the chosen replica has caught up with the detached ones, and reports
// whether time is left for it.
//
// Rule: SY-20.
func (a *Attempt) AwaitCatchUp(now time.Duration) bool {
	if a.detachedAt == 0 {
		a.detachedAt = now
	}
	return now < a.detachedAt+detachWaitLimit
}
