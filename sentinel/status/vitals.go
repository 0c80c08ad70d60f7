package status

import (
	"time"

	"gosentinel/internal/rules/advice"
)

// Vitals are how a Sentinel itself is.
//
// Rule: O-7.
type Vitals struct {
	RunID          string
	Epoch          uint64
	Masters        int
	Tilt           bool
	TiltSince      time.Duration // for how long
	SaveError      string        // "" = the last write was well
	DiskSick       bool          // a write does not return
	ScriptsRunning int
	ScriptsQueued  int
	Simulated      int // flags of SIMULATE-FAILURE
	Resolve        bool
	Problems       Problems // those that belong to no master, or nil
	// Group is that of the first master, and Announced this Sentinel's address for it, or "".
	Group     advice.Group
	Announced string
	Counts
}

// Counts are what has happened since the start, each by how it came out.
//
// Rule: O-10.
type Counts struct {
	Votes                                                           [4]uint64 // requests for ours: refused, stale, renewed, cast
	ElectionsWon, ElectionsLost, ElectionsExpired, ElectionsYielded uint64
	HellosSent, HellosReceived, HellosDropped                       uint64
	Tilts                                                           uint64
	TiltTime                                                        time.Duration // of those that are over
	MasterLinks, ReplicaLinks, SentinelLinks                        LinkCounts    // how many there are now
}

// LinkCounts are connections by their state.
type LinkCounts struct{ Up, Opening, Closed int }
