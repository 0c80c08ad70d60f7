package cluster

import "gosentinel/replication"

// Replacement is a shard whose owner has lost its address to another node.
//
// Rule: CL-46.
type Replacement struct {
	// Owner is the owner's data when it last identified itself. It has no run ID if that is unknown.
	Owner replication.Process
	// HadKeys means that the shard's history has keys. That also counts those that only a replica has reported so far.
	HadKeys bool
	// OtherReplID is the replication ID that was last reported at the owner's address.
	OtherReplID string
}

// WasCopiedBy reports whether a replica has exchanged the shard's data for that of the other node.
func (r Replacement) WasCopiedBy(replica *replication.Info) bool {
	wasEmpty := r.Owner.RunID != "" && r.Owner.Keys == 0 && !r.HadKeys
	switch {
	case replica.LinkDown < 0:
		return false // it has copied nothing since it started
	case wasEmpty && replica.Empty:
		return false // there was nothing to lose
	case r.Owner.RunID == "", r.Owner.NoBacklog:
		// The replication ID that the owner gave its replicas is unknown.
		return replica.Empty || replica.ReplID == r.OtherReplID
	}
	// The other node's ID is not compared, because it changes when that node restarts or the owner returns.
	return replica.ReplID != r.Owner.ReplID && replica.ReplID2 != r.Owner.ReplID
}
