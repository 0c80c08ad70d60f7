package failback

import (
	"time"

	"gosentinel/replication"
)

// Placement is what the operator has configured for a server.
type Placement struct {
	Preference, Priority, Zone int // lower is better
	// IsPriorityUnknown is set for a master that has neither been seen as a replica nor permits CONFIG GET.
	IsPriorityUnknown bool
}

// Outranks returns the setting by which a replica ranks above another server, or NoCriterion.
// An unknown priority counts as equal. It could reverse a result that the zone has decided, which is then not certain.
//
// Rule: G-99, SY-28.
func (p Placement) Outranks(other Placement) (by replication.Criterion, isCertain bool) {
	if other.IsPriorityUnknown {
		other.Priority = p.Priority
	}
	own := replication.Candidate{Preference: p.Preference, Priority: p.Priority, Zone: p.Zone}
	theirs := replication.Candidate{Preference: other.Preference, Priority: other.Priority, Zone: other.Zone}
	isCertain = !other.IsPriorityUnknown || p.Preference != other.Preference
	return replication.WinsBy(own, theirs), isCertain
}

const (
	// MaxAttempts limits the wait to 64 times failback-after, which is about ten hours for ten minutes.
	MaxAttempts = 6
	// provenWaits is for how many times failback-after a master must stay before earlier attempts stop counting.
	provenWaits = 10
)

// HasProvenStable reports whether a preferred master has stayed for so long that its next failure counts as a first one.
func HasProvenStable(after, masterFor time.Duration) bool { return masterFor >= provenWaits*after }

// Obstacle is what prevents a failback.
type Obstacle uint8

// The obstacles, in the order in which they are reported.
const (
	None Obstacle = iota
	Planned
	InMaintenance
	MasterUnsettled
	Limited
	NoMajority
	NewerServer
	PeerDisagrees
)

var obstacleTexts = [...]string{
	Planned:         "the master was moved on purpose; a restart of that server, or the next failover, allows it again",
	InMaintenance:   "maintenance mode is on",
	MasterUnsettled: "the master is down or being replaced",
	Limited:         "failover-limit or min-good-replicas holds automatic failovers",
	NoMajority:      "too few Sentinels can vote",
	NewerServer:     "it runs a newer version than another server, which could not replicate from it; upgrade or forget that one",
	PeerDisagrees:   "a Sentinel has not reported the same target; check that all Sentinels reach it, run this version, and have the same failback-after, candidate and prefer-zone",
}

// String completes the sentence "no failback, because".
func (o Obstacle) String() string { return obstacleTexts[o] }

// State describes a group with a replica that is in sync and ranks above its master.
type State struct {
	After time.Duration // failback-after
	// Attempts counts the failbacks that have failed, or whose server has failed again.
	Attempts int
	// ReadyFor is how long the replica has been in sync without interruption, and QuietFor how long
	// there has been no election and no maintenance.
	ReadyFor, QuietFor time.Duration

	WasPlanned, IsInMaintenance, IsMasterUnsettled, IsLimited, LacksMajority, IsNewer, HasOtherOpinion bool
}

// Decide returns the obstacle to a failback, and how long it still has to wait without one.
//
// Rule: G-99.
func (s State) Decide() (Obstacle, time.Duration) {
	wait := s.After<<min(s.Attempts, MaxAttempts) - min(s.ReadyFor, s.QuietFor)
	switch {
	case s.WasPlanned:
		return Planned, wait
	case s.IsInMaintenance:
		return InMaintenance, wait
	case s.IsMasterUnsettled:
		return MasterUnsettled, wait
	case s.IsLimited:
		return Limited, wait
	case s.LacksMajority:
		return NoMajority, wait
	case s.IsNewer:
		return NewerServer, wait
	case s.HasOtherOpinion:
		return PeerDisagrees, wait
	}
	return None, wait
}
