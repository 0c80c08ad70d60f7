package bestcopy

import (
	"math"
	"time"

	"gosentinel/replication"
)

// Indexes into Group.Servers, and the values that stand for no server of the group.
const (
	Master  = 0  // the server that the configuration names, whatever role it reports
	None    = -1 // no server
	Outside = -2 // a server that is not in the table
)

// Forever is a wait or a deadline without an end.
const Forever = time.Duration(math.MaxInt64)

// Presence says whether a server's INFO describes a process that responds now.
type Presence uint8

// Only a Present server has a copy that can be compared.
const (
	Present    Presence = iota
	Unreported          // it is connected, but has not replied to INFO on this connection
	Unreachable
	Stopped // its host refuses connections, so its process has ended
)

// Server is one row of the table. Times are on the clock of Group.Now.
type Server struct {
	Name     string
	Info     *replication.Info   // its latest reply; never nil
	Record   *replication.Record // what its earlier replies showed; nil for the master
	Presence Presence
	// Since is when a present server began to serve its data, or when another one last responded.
	Since time.Duration
	// Restarted says that this process started recently, and has neither replicated from the
	// master nor been promoted or accepted since.
	Restarted bool
	// RepliesToInfo says that Info describes the connected process, even if that is not Present.
	RepliesToInfo bool
	// Waited says that this process was already running while the master was ODOWN, before its restart.
	Waited bool
	// FellBehind says that the master had kept serving, until it failed, after this replica stopped following it.
	FellBehind bool
	// Persistent says that this process is known to keep an append-only file or snapshots.
	Persistent bool
	// PersistenceQueried says that a reply is due which can change that, or its entry in History.Volatile.
	PersistenceQueried bool
	// Follows is the server that it replicates from, None or Outside.
	Follows int
	// SourceRestarted says that the process at that address started after this server began to follow it.
	SourceRestarted bool
	// Candidate holds its rank and the exclusions that do not depend on its data.
	Candidate replication.Candidate

	// Owner says that it holds the master's place by other evidence: its cluster has given it the
	// slots, or it is the master's process under a new address.
	Owner bool
	// Promoted says that it became a master during this outage, in which a leader may have
	// promoted a replica without announcing it. Followed says that it was a replica before.
	Promoted, Followed bool
	// Disowned says that it has left the group: it was removed, or another group claims it.
	Disowned bool
	// OtherShard says that its replication ID may belong to another shard of its cluster.
	OtherShard bool
}

// Mode selects the conditions for a promotion.
type Mode uint8

// The modes.
const (
	Asynchronous Mode = iota
	// Synchronous leaves the selection to internal/rules/syncrep.
	Synchronous
	// Cluster leaves role changes to CLUSTER FAILOVER, and cannot detach a replica.
	Cluster
)

// LossPolicy says which losses of a restarted master cause a failover.
type LossPolicy uint8

// The values of the setting lost-master.
const (
	FailOverIfCertain LossPolicy = iota
	ReportOnly
	FailOverIfPossible
)

// Policy is the configuration of a group.
type Policy struct {
	Mode          Mode
	OnLoss        LossPolicy
	Wait          time.Duration // for a missing server that may have a better copy; may be Forever
	EmptyWait     time.Duration // the same if the alternative is an empty server
	DownAfter     time.Duration
	AdoptHandover bool
	RefuseForeign bool // never promote a replica whose replication ID is not the master's
	// WaitIsExplicit says that an operator has set Wait to a duration. It then also limits the wait for a master that replies with an error.
	WaitIsExplicit bool
	// WaitForMaster removes the deadline for a missing master, unless the best copy is known to be recent.
	WaitForMaster bool
	// Limits are those of Redis Sentinel, and max-lag. Decide fills in Newest and ByHand.
	Limits replication.Limits
}

// Progress is the most recent replication offset that the master or a replica in sync has reported.
type Progress struct {
	Offset int64
	At     time.Duration // when the master had reached it
}

// Memory is what a Sentinel remembers about the master.
type Memory struct {
	History *History
	// Last is the master's state when this process last saw it, before any pending restart.
	Last replication.Process
	// First is the state in which the master was first seen after its pending restart.
	First    replication.Process
	Progress Progress
	// LastServed and LinkDeadline are those of replication.History.
	LastServed, LinkDeadline time.Duration
	// ErrorReplyAt is when the master last replied with an error, such as MISCONF, BUSY or NOAUTH, or 0.
	ErrorReplyAt time.Duration
	// RejectingFrom is the master's offset when it was first seen to reject writes, or 0. Hellos and
	// pings continue to advance its offset.
	RejectingFrom int64
	// RestartSeen is when the master's pending restart was noticed, and LossFound when a Loss of
	// that restart was, or 0.
	RestartSeen, LossFound time.Duration
	// LossAgreed says that the master has been ODOWN for that loss, with enough Sentinels for an election.
	LossAgreed bool
}

// Listing is the evidence that a server which is not monitored belongs to the group.
type Listing uint8

// The listings.
const (
	Unlisted   Listing = iota
	Remembered         // this Sentinel has monitored it and the configured master as one group
	Permitted          // an operator has named it in adopt-source
)

// Group is all that Decide knows.
type Group struct {
	Now     time.Duration
	Servers []Server // the master first
	// Down says that the master is SDOWN, since DownSince.
	Down      bool
	DownSince time.Duration
	// Upstream is the INFO of the Outside server that the master follows: nil until it has been
	// queried, and zero if it did not reply.
	Upstream *replication.Info
	// Listing says what names that server as a member. It counts only without a history.
	Listing Listing
	// Seed is nil unless only the configuration file vouches for the master.
	Seed *Seed
	Policy
	Memory
}

// Request is what the caller wants. The zero value is automatic operation.
type Request struct {
	Manual bool // SENTINEL FAILOVER
	Force  bool // the operator accepts a loss
	// Target is the replica that the operator has named: 0 for any, None for an unknown one. The
	// caller bars the other replicas in their Candidate.
	Target int
	// Promoting says that this attempt has already sent a promotion, so that only a replica may win.
	Promoting bool
}

// Action is what must be done.
type Action uint8

// The actions.
const (
	Keep    Action = iota // the master stays
	Promote               // Decision.Server becomes the master
	Adopt                 // Decision.Server is a master already, and the configuration follows it
	Wait
)

// Basis is the rule by which a server was selected.
type Basis uint8

// The bases.
const (
	NoBasis       Basis = iota
	Current             // it has the master's data, apart from replication lag
	BestAvailable       // no server is known to be current, and it has the best copy
	Handover            // the master has handed over to it
	Resumed             // another leader has promoted it
	Upstream            // the configured master is one of its replicas
)

// Report is the assessment of one server.
type Report struct {
	Copy      Copy
	Candidate replication.Candidate // with the evidence for its data
	// Rejection says why it is not an eligible replica. The best available copy can be
	// selected despite a rejection.
	Rejection replication.Rejection

	isGuarded bool // it is barred only to protect a healthy master
}

// Decision is the result of Decide.
type Decision struct {
	Action Action
	// Server is the selected server or None. With Keep, it would replace the master. With Wait, it
	// is promoted at the deadline. Outside stands for Group.Upstream, which may not be queried yet.
	Server int
	Basis  Basis
	// Reason says why the decision is Wait. It is zero if the reports' rejections say it all.
	Reason   Reason
	Deadline time.Duration // when Wait ends, or Forever
	// AwaitsMaster says that only the master or an operator ends the wait. The cause is Policy.WaitForMaster,
	// unless MasterReplies.
	AwaitsMaster, MasterReplies bool
	// NeedsForce says that the operator can end that wait only with FORCE.
	NeedsForce bool
	// Guarded says that a manual failover was refused only to protect a healthy master.
	Guarded bool
	// Risk says what a promotion of the best available copy may lose.
	Risk Risk
	// NotAdopted says why the server that the master follows is not adopted.
	NotAdopted Objection

	// Loss is what a restarted master lacks.
	Loss Loss
	// Doubt has the signs of a loss that do not justify a failover.
	Doubt Loss
	// Unfit says that the master counts as down although it responds.
	Unfit bool
	// InCycle says that the master was demoted with its data, and follows one of its own replicas.
	InCycle bool
	// Comparing says that replicas have yet to be compared with a restarted master.
	Comparing bool
	// Accept says that the master's pending restart can be accepted.
	Accept bool
	// Protect lists the servers to detach while a failover is pending, because a full sync could
	// replace the best copy. Urgent lists those that cannot wait until the Sentinels agree.
	Protect, Urgent []int

	Reports []Report // in the order of Group.Servers
	Limits  replication.Limits
}

// PreferenceOrder is the position of a replica, given by its index in Reports, in the order of promotion, from 1.
//
// Rule: G-88.
func (d *Decision) PreferenceOrder(server int) int {
	order := 1
	for k := Master + 1; k < len(d.Reports); k++ {
		if k != server && replication.Better(d.Reports[k].Candidate, d.Reports[server].Candidate) {
			order++
		}
	}
	return order
}
