package attempt

// Kind is the reason for an attempt. The predicates below describe how the kinds differ.
type Kind uint8

// The kinds of attempts.
const (
	Automatic   Kind = iota // the master is down (E-10)
	Manual                  // SENTINEL FAILOVER (B-740)
	Coordinated             // SENTINEL FAILOVER COORDINATED: a switchover with paused writers (G-10)
	Dispute                 // selects one of two masters of one config epoch (E-80), or confirms the master (P-28)
	Adoption                // adopts the result of a switchover that another client started (G-32)
)

// String is the name of the kind in dumps and explanations.
func (k Kind) String() string {
	return [...]string{"automatic", "manual", "coordinated", "dispute", "handover"}[k]
}

// IsManual reports whether an operator has requested the attempt.
//
// Rule: B-740, E-62.
func (k Kind) IsManual() bool { return k == Manual || k == Coordinated }

// IsPlanned reports whether the attempt replaces a master for a reason other than its failure.
//
// Rule: G-99.
func (k Kind) IsPlanned() bool { return k.IsManual() || k == Adoption }

// Coordinates reports whether the master takes part in the switchover.
//
// Rule: G-17.
func (k Kind) Coordinates() bool { return k == Coordinated }

// WaitsForCatchUp reports whether the leader waits for its candidate to catch up
// while proxies hold the writers. A coordinated failover has its own wait.
//
// Rule: G-27.
func (k Kind) WaitsForCatchUp() bool { return k == Manual }

// HasTimeLimit reports whether votes that arrive after the election timeout are ignored, because the master may have
// recovered by then. An operator wants the failover regardless.
//
// Rule: E-31, E-63.
func (k Kind) HasTimeLimit() bool { return !k.IsManual() }

// MayBeForced reports whether the attempt may continue without enough votes, as SENTINEL FAILOVER does in Redis
// Sentinel.
//
// Rule: E-63, G-15.
func (k Kind) MayBeForced() bool { return k == Manual }

// EndsOnRecovery reports whether the attempt is aborted if the master replies again, because the outage was its only
// reason.
//
// Rule: E-34.
func (k Kind) EndsOnRecovery() bool { return k == Automatic }

// Promotes reports whether the attempt makes a replica the master. A dispute only selects an address to announce.
//
// Rule: E-80.
func (k Kind) Promotes() bool { return k != Dispute }

// Adopts reports whether the attempt may only select a server that has already taken over from the master.
//
// Rule: G-33.
func (k Kind) Adopts() bool { return k == Adoption }

// RestartsAfterTilt reports whether the attempt restarts its election timer when TILT ends, because no votes can be
// requested during TILT.
//
// Rule: B-803, E-61.
func (k Kind) RestartsAfterTilt() bool { return k.IsManual() }

// NeedsInfoSinceStart reports whether the selection needs INFO that is newer than the start of the attempt. The master may be
// up, so there may be no SDOWN to count from.
//
// Rule: E-50.
func (k Kind) NeedsInfoSinceStart() bool { return k.IsManual() }
