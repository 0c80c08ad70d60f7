package forwarding

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
)

// forgetMinSilence is how long a peer must have sent no hello before it can be removed. A running peer sends one every two
// seconds.
const forgetMinSilence = 30 * time.Second

// PeerRemoval is a SENTINEL FORGET of one peer of a master.
type PeerRemoval struct {
	RunID     string
	IsDown    bool          // SDOWN
	SilentFor time.Duration // since its last hello

	IsForced, IsFailingOver bool
	// Usable and Voters count the master's Sentinels. Expected is how many the operator has configured, or 0.
	Usable, Voters, Expected int
}

// Refusal returns why the peer must not be removed, or nil. Removing a voter lowers the majority that an election needs.
//
// Rule: G-61.
func (r PeerRemoval) Refusal() refusal.Reason {
	// If all the Sentinels that the operator expects are usable, the remaining voters must be stale.
	hasExpected := r.Expected > 0 && r.Usable >= r.Expected
	switch {
	case !r.IsDown || r.SilentFor < forgetMinSilence:
		return refusal.StillRunning{RunID: r.RunID}
	case r.IsFailingOver:
		return refusal.InProgress
	// Otherwise each side of a network partition could remove the other and become a majority.
	case r.Usable < quorum.Majority(r.Voters) && !r.IsForced && !hasExpected:
		return refusal.NoMajority{Usable: r.Usable, Voters: r.Voters}
	}
	return nil
}
