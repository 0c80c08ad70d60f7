package replication

// This file infers from INFO how a server came to have its role.

// StartedAsReplica reports whether a server is a replica that has never reached its master.
func (in *Info) StartedAsReplica() bool {
	return in.Role == Replica && in.LinkDown < 0 && !in.LinkUp && !in.Syncing && !in.Loading
}

// LooksPromoted reports whether a master has data, and the second replication ID that a promotion leaves.
func (in *Info) LooksPromoted() bool { return !in.Empty && in.ReplID2 != NoReplID }

// PromotedFromSnapshot recognizes a master that loaded a snapshot as a replica. It has no backlog when it is
// promoted, so its first replica clears the second replication ID that shows the promotion. text is the INFO reply.
//
// Rule: D-9.
func (in *Info) PromotedFromSnapshot(text string) bool {
	switch {
	case in.ReplID2 != NoReplID:
		return false // a server that starts as a master from a snapshot has one too
	case in.AppendOnly:
		return false // newer servers then advance their offset even without a backlog
	}
	// Any other server that starts as a master begins its backlog at offset 0.
	return BacklogRestartedAfter(text, 0)
}
