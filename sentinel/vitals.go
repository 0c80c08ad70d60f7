package sentinel

import (
	"time"

	"gosentinel/internal/rules/advice"
)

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

// Vitals tells how we are. It changes nothing.
//
// Rule: O-7.
func (c *Core) Vitals() Vitals {
	v := Vitals{
		RunID: c.myID, Epoch: uint64(c.epoch), Masters: len(c.masters), Tilt: c.tilt, SaveError: c.diskProblem(), DiskSick: c.disk.sick,
		ScriptsRunning: c.scripts.running, ScriptsQueued: len(c.scripts.queue), Simulated: int(c.simulate), Resolve: c.resolveHostnames, Counts: c.counts,
	}
	v.Problems = c.problems(c.processFindings())
	if len(c.masters) > 0 {
		v.Group, v.Announced = c.advised(c.masters[0]), c.ownName(c.masters[0])
	}
	v.Tilts = uint64(c.tilts)
	if c.tilt {
		v.TiltSince = c.now.Mono - c.tiltAt
	}
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) {
			of := [...]*LinkCounts{kindMaster: &v.MasterLinks, kindReplica: &v.ReplicaLinks, kindPeer: &v.SentinelLinks}[i.kind]
			switch i.link.cmd.state {
			case connUp:
				of.Up++
			case connOpening:
				of.Opening++
			default:
				of.Closed++
			}
		})
	}
	return v
}
