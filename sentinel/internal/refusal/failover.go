package refusal

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
)

// Failover is a reason to reject SENTINEL FAILOVER. Its text is the error reply.
//
// Rule: K-2.5, G-10, G-11.
type Failover string

func (r Failover) String() string { return string(r) }

// Reasons to reject SENTINEL FAILOVER that have no values.
const (
	UnknownOption    Failover = "ERR Unknown failover option specified"
	InvalidPort      Failover = "ERR Invalid port number."
	ForceCoordinated Failover = "ERR FORCE cannot be combined with COORDINATED, which always needs the votes of the other Sentinels"
	ForceShard       Failover = "ERR FORCE is not supported for a cluster shard, whose failover always needs the votes of the other Sentinels"
	TooManyRequests  Failover = "ERR Too many failover requests are pending. Try again later"
	InProgress       Failover = "INPROG Failover already in progress"
	VotingSuspended  Failover = "ERR The configuration could not be saved at startup, so no failover can start in the first 5 seconds"
	EpochsExhausted  Failover = "ERR The current epoch is at its maximum, so no failover can start"
	NoGoodReplica    Failover = "NOGOODSLAVE No suitable replica to promote"
	NoReplicaInSync  Failover = NoGoodReplica + ": " + NotInSyncAdvice
	AwaitsRewrite    Failover = NoGoodReplica + ": " + Failover(OutdatedFiles) + ". Try again when 'gosentinel ready' succeeds on the replica's host"
)

// Advice that both an error reply and the log of an aborted failover give.
const (
	NotInSyncAdvice = "the master is up and no replica is in sync with it. Wait for a replica to finish its sync, or add FORCE to lose the master's data"
	LeasesAdvice    = "Proxies use leases on this master and may still be writing to it, so a failover needs votes. " +
		"Add FORCE to promote without votes and lose those writes"
)

// InvalidTimeout is a value of TIMEOUT that is out of range or not a number.
type InvalidTimeout struct{ Value string }

func (r InvalidTimeout) String() string {
	return "ERR Invalid argument '" + r.Value + "' for SENTINEL FAILOVER 'TIMEOUT'"
}

// UnknownTarget means that TO names a server that is not a replica of the master.
type UnknownTarget struct{ Target string }

func (r UnknownTarget) String() string {
	return "NOGOODSLAVE " + r.Target + " is not a replica of this master"
}

// ReplacedAlready means that TO names one replica although the master has handed over to another.
type ReplacedAlready struct{ Target, Successor string }

func (r ReplacedAlready) String() string {
	return RejectedTarget{Target: r.Target, Rejection: r.Successor + " has already replaced the master"}.String()
}

// RejectedTarget means that the selection rejects the replica that TO names.
type RejectedTarget struct {
	Target       string
	Rejection    string
	ForceAccepts bool
}

func (r RejectedTarget) String() string {
	text := "NOGOODSLAVE " + r.Target + " cannot be promoted: " + r.Rejection
	if r.ForceAccepts {
		text += ". Add FORCE to accept that"
	}
	return text
}

// SyncBlocked means that no replica is known to have every acknowledged write.
type SyncBlocked struct{ Cause Reason }

func (r SyncBlocked) String() string {
	return "NOGOODSLAVE The failover is blocked in synchronous mode: " + r.Cause.String()
}

// NoQuorum means that too few Sentinels are usable for a failover that needs votes.
type NoQuorum struct {
	Reply     string // that of SENTINEL CKQUORUM
	ForLeases bool   // only the proxies' leases make the votes necessary
}

func (r NoQuorum) String() string {
	if r.ForLeases {
		return r.Reply + ". " + LeasesAdvice
	}
	return r.Reply
}

// RecentlyDemoted means that the cluster cannot elect a node yet, because it was a master lately.
//
// Rule: CL-40.
type RecentlyDemoted struct {
	Replica string
	Wait    time.Duration
}

func (r RecentlyDemoted) String() string {
	return fmt.Sprintf("ERR %s was demoted too recently for the cluster to elect it. Try again in %d s", r.Replica, r.Wait/time.Second+1)
}

// CannotCoordinate is the error reply for an obstacle to a coordinated failover.
type CannotCoordinate struct{ Obstacle Reason }

func (r CannotCoordinate) String() string {
	return "ERR Coordinated failover is not possible: " + r.Obstacle.String()
}

// Switchover is an obstacle to a coordinated failover.
//
// Rule: G-12.
type Switchover string

func (r Switchover) String() string { return string(r) }

// Obstacles to a coordinated failover that have no values.
const (
	Tilt                Switchover = "TILT"
	MasterDown          Switchover = "the master is down"
	MasterIsReplica     Switchover = "the master is a replica"
	NoFailoverCommand   Switchover = "the master does not support the FAILOVER command"
	MasterIsFailingOver Switchover = "a FAILOVER command is already in progress on the master"
	NoOnlineReplica     Switchover = "the master lists no eligible replica as online"
	ProbeTimedOut       Switchover = "the master or the replica did not reply within 500 ms"
)

// ProbeRejected means that the master does not permit its FAILOVER command.
type ProbeRejected struct{ Reply string }

func (r ProbeRejected) String() string { return "the master replied " + r.Reply }

// Lagging means that writers would wait too long for the replica to catch up.
type Lagging struct {
	Replica string
	Bytes   int64
}

func (r Lagging) String() string {
	return r.Replica + " is " + plural.Count(int(r.Bytes), "byte") + " behind"
}
