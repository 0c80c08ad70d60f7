package promotion

// Leadership says whether a leader may take the next irreversible step.
type Leadership uint8

// The results of Mandate.Check.
const (
	Held       Leadership = iota // it may
	Unproven                     // not yet: its votes are stale or its disk is stalled
	Superseded                   // another leader or configuration has replaced this attempt
	Expired                      // its votes were not renewed before the voters' locks ended
)

// Mandate is what an elected leader knows about its right to promote.
type Mandate struct {
	// IsOutdated says that the config epoch has reached the epoch of the attempt.
	IsOutdated    bool
	IsDiskStalled bool
	// HasVotedAgain says that the leader's latest vote is not for itself in the epoch of the attempt.
	HasVotedAgain bool
	IsForced      bool

	FreshVotes, NeededVotes int
	// PossibleVotes counts the voters that have not chosen another candidate.
	PossibleVotes int
	// HaveLocksEnded says that a repeated request no longer extends a voter's lock (E-11).
	HaveLocksEnded bool
}

// Check returns whether the leader is still the leader.
//
// Rule: E-34, E-42, E-60, E-64.
func (m Mandate) Check() Leadership {
	switch {
	// This applies to a forced failover too: peers ignore a configuration that is not newer than theirs (E-60).
	case m.IsOutdated:
		return Superseded
	case m.IsDiskStalled:
		return Unproven // the new configuration could not be saved, and so not announced
	case m.HasVotedAgain:
		return Superseded // that candidate may promote a replica
	// In a forced failover, the operator's decision replaces the votes.
	case m.IsForced, m.FreshVotes >= m.NeededVotes:
		return Held
	// Stale votes are requested again. The attempt is lost only if so many voters have chosen another candidate that
	// the rest cannot suffice.
	case m.PossibleVotes < m.NeededVotes:
		return Superseded
	case m.HaveLocksEnded:
		return Expired
	}
	return Unproven
}
