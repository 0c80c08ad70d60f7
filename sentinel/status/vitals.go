package status

import (
	"time"

	"gosentinel/internal/rules/advice"
)

// Vitals describe the state of the Sentinel itself.
//
// Rule: O-7.
type Vitals struct {
	RunID          string
	Epoch          uint64
	Masters        int
	Tilt           bool
	TiltSince      time.Duration // how long the current TILT has lasted
	SaveError      string        // "" if the last write succeeded
	DiskSick       bool          // a disk write has stalled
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

// Counts are the counters since startup, by outcome.
//
// Rule: O-10.
type Counts struct {
	Votes                                                           [4]uint64 // vote requests from peers: refused, stale, renewed, cast
	ElectionsWon, ElectionsLost, ElectionsExpired, ElectionsYielded uint64
	HellosSent, HellosReceived, HellosDropped                       uint64
	Tilts                                                           uint64
	TiltTime                                                        time.Duration // total of the TILT periods that have ended
	MasterLinks, ReplicaLinks, SentinelLinks                        LinkCounts    // current numbers
}

// LinkCounts are connections by their state.
type LinkCounts struct{ Up, Opening, Closed int }
