package cluster

import "gosentinel/replication"

// ReplIDs indexes the shards of a cluster by the replication IDs that their nodes report, so that MayBeForeign need not scan
// the cluster for each replica. S identifies a shard, and its zero value must identify none. The zero ReplIDs knows no
// ID, and cannot be added to.
//
// Rule: CL-43.
type ReplIDs[S comparable] struct {
	byID     map[string]S // the zero S if several shards report the ID
	reported map[S]bool   // the shards of which a node has reported an ID
	shards   int
}

// NewReplIDs returns an empty index for a cluster with a number of shards.
func NewReplIDs[S comparable](shards int) ReplIDs[S] {
	return ReplIDs[S]{byID: map[string]S{}, reported: map[S]bool{}, shards: shards}
}

// Add records the current and the previous replication ID in the INFO of one of a shard's nodes.
func (ids *ReplIDs[S]) Add(shard S, info *replication.Info) {
	var several S
	for _, id := range []string{info.ReplID, info.ReplID2} {
		if id == "" || id == replication.NoReplID {
			continue
		}
		ids.reported[shard] = true
		if other, seen := ids.byID[id]; seen && other != shard {
			ids.byID[id] = several
		} else {
			ids.byID[id] = shard
		}
	}
}

// MayBeForeign reports whether an ID that a node of a shard has reported is, or could be, that of another shard.
func (ids *ReplIDs[S]) MayBeForeign(id string, shard S) bool {
	reporter, seen := ids.byID[id]
	// If some shard has reported no ID, any ID could be that shard's.
	isIncomplete := len(ids.reported) < ids.shards
	return seen && (reporter != shard || isIncomplete)
}
