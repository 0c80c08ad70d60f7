package replication

import (
	"fmt"

	"gosentinel/internal/base/plural"
)

// NeverSynced is the reason for rejecting a replica that holds nothing.
const NeverSynced = "it has never synchronised with the master: no link since its start, none of its replication ids, no keys"

// Bar is a reason from another package to exclude a candidate.
type Bar interface {
	String() string
}

// RejectionCause is the test that a candidate has failed.
type RejectionCause uint8

// The causes, in the order in which Reject tests them.
const (
	NotRejected RejectionCause = iota
	RejectedTried
	RejectedNode
	RejectedBarred
	RejectedDown
	RejectedDisconnected
	RejectedNoPong
	RejectedPriority
	RejectedNoInfo
	RejectedOldInfo
	RejectedLinkDown
	RejectedUnsynced
	RejectedLag
	// RejectedFellBehind needs evidence that Reject does not have, so only its callers set it.
	RejectedFellBehind
)

// Rejection says why a candidate may not be promoted. The zero value means that it may.
type Rejection struct {
	Cause RejectionCause

	bar      Bar
	evidence Evidence
	// measured is the age in milliseconds or the lag in bytes that is too high.
	measured, maxLag int64
}

// Applies reports whether the candidate is rejected.
func (r Rejection) Applies() bool { return r.Cause != NotRejected }

// Reject says why a candidate may not be promoted.
//
// Rule: B-711, E-53, E-82, G-45. Departs: ADR 0004.
func Reject(c Candidate, l Limits) Rejection {
	switch {
	case c.Tried:
		return Rejection{Cause: RejectedTried}
	case c.Node:
		return Rejection{Cause: RejectedNode}
	case c.Barred != nil:
		return Rejection{Cause: RejectedBarred, bar: c.Barred}
	case c.Down:
		return Rejection{Cause: RejectedDown}
	case c.Disconnected:
		return Rejection{Cause: RejectedDisconnected}
	case c.SinceOK > l.MaxSinceOK:
		return Rejection{Cause: RejectedNoPong, measured: c.SinceOK.Milliseconds()}
	case c.Priority == 0:
		return Rejection{Cause: RejectedPriority}
	case c.InfoAge > l.MaxInfoAge && c.NoInfo:
		return Rejection{Cause: RejectedNoInfo}
	case c.InfoAge > l.MaxInfoAge:
		return Rejection{Cause: RejectedOldInfo, measured: c.InfoAge.Milliseconds()}
	case c.LinkDown > l.MaxLinkDown:
		return Rejection{Cause: RejectedLinkDown, measured: c.LinkDown.Milliseconds()}
	case c.Unsynced && !l.ByHand:
		return Rejection{Cause: RejectedUnsynced, evidence: c.Evidence}
	case l.MaxLag > 0 && c.behind(l) > l.MaxLag && !l.ByHand:
		return Rejection{Cause: RejectedLag, measured: c.behind(l), maxLag: l.MaxLag}
	}
	return Rejection{}
}

// String words the rejection, or returns "" if there is none.
func (r Rejection) String() string {
	switch r.Cause {
	case RejectedTried:
		return "already tried in this failover"
	case RejectedNode:
		return "it is a Redis Cluster node"
	case RejectedBarred:
		return r.bar.String()
	case RejectedDown:
		return "down"
	case RejectedDisconnected:
		return "disconnected"
	case RejectedNoPong:
		return fmt.Sprintf("no valid PING reply for %d ms", r.measured)
	case RejectedPriority:
		return "priority 0"
	case RejectedNoInfo:
		return "it has not replied to INFO"
	case RejectedOldInfo:
		return fmt.Sprintf("its last INFO reply is %d ms old", r.measured)
	case RejectedLinkDown:
		return fmt.Sprintf("its link to the master was down for %d ms", r.measured)
	case RejectedUnsynced:
		if r.evidence == HasData { // the caller has no evidence to name
			return NeverSynced
		}
		return r.evidence.String()
	case RejectedLag:
		return fmt.Sprintf("%s behind, max-lag is %d", plural.Count(int(r.measured), "byte"), r.maxLag)
	case RejectedFellBehind:
		return "it fell behind before the master failed"
	}
	return ""
}
