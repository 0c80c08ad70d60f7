package membership

// Persistence is what a server is configured to load when it starts.
type Persistence int

// The kinds of persistence. A server with save points and an append-only file loads only the latter.
const (
	NoPersistence Persistence = iota
	Snapshots
	AppendOnlyFile
)

// Snapshot is the origin of the snapshot in a server's directory.
type Snapshot int

// The origins of a snapshot.
const (
	NoSnapshot      Snapshot = iota
	UnknownSnapshot          // an operator may have put it there
	OwnSnapshot              // the server saved it, or received it in a full sync
	FinalSnapshot            // the server saved it as it stopped, and no data file has changed since
)

// Start is what the supervisor does with the snapshot before it starts the server.
type Start int

// The ways to start.
const (
	AsConfigured    Start = iota
	FromSnapshot          // load it with appendonly no, and then write a new append-only file
	KeepSnapshot          // give it a name that nothing overwrites
	DiscardSnapshot       // give it a name that the server does not load
)

// Starting is what the supervisor finds before it starts the server.
type Starting struct {
	Persistence       Persistence
	Snapshot          Snapshot
	HasAppendOnlyFile bool
	// MayServe says that it is a cluster node that is its shard's master as soon as it has loaded.
	MayServe bool
	// SnapshotBytes is the snapshot's size.
	SnapshotBytes int64
}

// maxServingSnapshot is about what a server rewrites in one second. A master that starts from its snapshot
// pauses writes until that ends, and a cluster accepts none in a master's first two seconds anyway.
const maxServingSnapshot = 32 << 20

// Decide chooses how the server starts.
//
// Rule: M-15.
func (s Starting) Decide() Start {
	if s.Snapshot == NoSnapshot || s.Persistence == Snapshots {
		return AsConfigured
	}
	if s.Persistence == AppendOnlyFile {
		switch {
		case !s.HasAppendOnlyFile:
			return FromSnapshot // the server would ignore the only data and start empty
		case s.Snapshot == FinalSnapshot && s.MayServe && s.SnapshotBytes > maxServingSnapshot:
			return AsConfigured // its replica's full sync stops no client
		case s.Snapshot == FinalSnapshot:
			return FromSnapshot // it has the same data, and also a replication position
		case s.Snapshot == OwnSnapshot:
			return AsConfigured // the append-only file may be newer
		}
	}
	if s.Snapshot == UnknownSnapshot {
		return KeepSnapshot // the next full sync would overwrite it
	}
	return DiscardSnapshot // it would bring deleted keys back
}
