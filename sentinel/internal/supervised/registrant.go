package supervised

import (
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// Registrant is a monitored server that its supervisor has registered.
type Registrant struct {
	IsReached bool // the registered process has replied to INFO on the current connection
	IsDown    bool // SDOWN
	IsMaster  bool // clients are sent to it
	Info      *replication.Info
	// MasterReplID is the replication ID of the server to which clients are sent.
	MasterReplID string
	// IsMember says that it belongs to the synchronous group, and ShouldBeMember that the mode is on and would admit it.
	IsMember, ShouldBeMember bool
}

// Role returns the role in which the Sentinel counts the server, and the reason if that is pending.
//
// Rule: M-2.
func (r Registrant) Role() (membership.Role, refusal.Reason) {
	switch reason := r.whyPending(); {
	case reason != nil:
		return membership.Pending, reason
	case r.IsMaster:
		return membership.Master, nil
	case r.IsMember:
		return membership.Member, nil
	}
	return membership.Replica, nil
}

// whyPending returns why the server does not count yet as the master or as an in-sync replica, or nil. A
// supervisor reports readiness only for a server that counts.
func (r Registrant) whyPending() refusal.Reason {
	in := r.Info
	inSync := in.Role == replication.Replica && in.LinkUp && in.ReplID == r.MasterReplID
	switch {
	case !r.IsReached:
		return refusal.PendingUnreached
	case in.Loading:
		return refusal.PendingLoading
	case membership.Unassigned(in):
		return refusal.PendingUnassigned
	case r.IsDown || r.IsMaster && in.Role != replication.Master:
		return refusal.PendingDown
	case !r.IsMaster && !inSync:
		return refusal.PendingOutOfSync
	case r.ShouldBeMember && !r.IsMember:
		return refusal.PendingNotMember
	}
	return nil
}
