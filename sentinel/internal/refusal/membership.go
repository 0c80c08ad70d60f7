package refusal

import (
	"fmt"

	"gosentinel/internal/base/plural"
)

// Pending is a reason for which a supervised server does not count as the master or as a replica in
// sync yet. Its text is the reason in the reply to SENTINEL REGISTER.
//
// Rule: M-2, M-3.
type Pending string

func (r Pending) String() string { return string(r) }

// Reasons for a server that the Sentinel monitors.
const (
	PendingUnreached  Pending = "the Sentinel has not reached this process; if that lasts, run 'gosentinel status'"
	PendingLoading    Pending = "it is loading its data"
	PendingUnassigned Pending = "it has no role yet; if that lasts, run 'gosentinel explain'"
	PendingDown       Pending = "the Sentinel considers it down"
	PendingOutOfSync  Pending = "it is not in sync with the master"
	PendingNotMember  Pending = "it is not a member of the synchronous group yet"
)

// Reasons for a server that the Sentinel does not monitor yet.
const (
	PendingNotInShard Pending = "it has not joined its shard; if that lasts, run 'gosentinel apply'"
	PendingUndeclared Pending = "it is not in the declared list of servers"
	PendingUnresolved Pending = "its host name has not been resolved"
	PendingLimit      Pending = "the Sentinel has reached its limit of servers"
	PendingCheck      Pending = "the Sentinel is checking it"
	PendingRegistered Pending = "it has just been registered"
)

// StillReplica rejects SENTINEL FORGET for a replica that its master lists.
//
// Rule: G-60.
type StillReplica struct{ Replica string }

func (r StillReplica) String() string {
	return "ERR " + r.Replica + " is still a replica of the master. Stop it or point it to another master first"
}

// MembersFrozen rejects SENTINEL FORGET for a member of a synchronous group whose master is down.
//
// Rule: SY-8.
type MembersFrozen struct{ Replica string }

func (r MembersFrozen) String() string {
	return "ERR " + r.Replica + " is a member of the synchronous group, which cannot change while the master is down. " +
		"Bring a missing member back, or run SENTINEL FAILOVER with FORCE to accept the loss of writes"
}

// LastMembers rejects SENTINEL FORGET for a member that a synchronous group cannot do without.
//
// Rule: SY-8.
type LastMembers struct {
	Replica string
	Needed  int
}

func (r LastMembers) String() string {
	return fmt.Sprintf("ERR Synchronous mode needs %s, and %s is one of the last. Add a replica or lower sync-replicas first",
		plural.Count(r.Needed, "member replica"), r.Replica)
}

// StillRunning rejects SENTINEL FORGET for a Sentinel that has responded lately.
//
// Rule: G-61.
type StillRunning struct{ RunID string }

func (r StillRunning) String() string {
	return "ERR Sentinel " + r.RunID + " is still running. Stop it first"
}

// NoMajority rejects SENTINEL FORGET on what may be the smaller side of a network partition.
//
// Rule: G-61.
type NoMajority struct{ Usable, Voters int }

func (r NoMajority) String() string {
	return fmt.Sprintf("NOQUORUM %d of %d Sentinels usable, but SENTINEL FORGET needs a majority. Add FORCE to continue anyway", r.Usable, r.Voters)
}
