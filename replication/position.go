package replication

// Position is a point in a replication stream. The zero Position is unknown.
type Position struct {
	ReplID string
	Offset int64 // bytes
}

// PositionOf is the end of the stream that a server has produced or applied.
func PositionOf(in *Info) Position { return Position{in.ReplID, in.MasterOffset} }

// Known reports whether p names a stream.
func (p Position) Known() bool { return p.ReplID != "" }

// Missing is how many bytes of the stream up to p a replica has not applied. A
// replica of another stream, or one that is replacing its data, has none of them
// and misses at least one byte.
//
// Rule: G-27.
func (p Position) Missing(replica *Info) int64 {
	switch {
	case !p.Known() || replica.Syncing || replica.Loading:
	case replica.ReplID == p.ReplID:
		return max(0, p.Offset-replica.Offset)
	case replica.ReplID2 == p.ReplID && replica.SecondOffset > 0:
		// Its stream continued this one and took a new id at SecondOffset.
		return max(0, p.Offset-min(replica.Offset, replica.SecondOffset-1))
	}
	return max(1, p.Offset)
}
