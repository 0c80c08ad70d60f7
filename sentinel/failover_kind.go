package sentinel

// failoverKind is the reason for an attempt. Other code uses the predicates below instead of comparing kinds, so this
// file lists every difference between them.
type failoverKind uint8

const (
	kindAutomatic   failoverKind = iota // the master is down (E-10)
	kindManual                          // SENTINEL FAILOVER (B-740)
	kindCoordinated                     // SENTINEL FAILOVER COORDINATED: a switchover with paused writers (G-10)
	kindDispute                         // selects one of two masters of one config epoch (E-80), or confirms the master (P-28)
	kindAdoption                        // adopts the result of a switchover that another client started (G-32)
)

// String is the name of the kind in dumps and explanations.
func (k failoverKind) String() string {
	return [...]string{"automatic", "manual", "coordinated", "dispute", "handover"}[k]
}

// isManual reports whether an operator has requested the attempt.
//
// Rule: B-740, E-62.
func (k failoverKind) isManual() bool { return k == kindManual || k == kindCoordinated }

// isPlanned reports whether the attempt replaces a master for a reason other than its failure.
//
// Rule: G-99.
func (k failoverKind) isPlanned() bool { return k.isManual() || k == kindAdoption }

// coordinates reports whether the master takes part in the switchover.
//
// Rule: G-17.
func (k failoverKind) coordinates() bool { return k == kindCoordinated }

// waitsForCatchUp reports whether the leader waits for its candidate to catch up
// while proxies hold the writers. A coordinated failover has its own wait.
//
// Rule: G-27.
func (k failoverKind) waitsForCatchUp() bool { return k == kindManual }

// hasTimeLimit reports whether votes that arrive after the election timeout are ignored, because the master may have
// recovered by then. An operator wants the failover regardless.
//
// Rule: E-31, E-63.
func (k failoverKind) hasTimeLimit() bool { return !k.isManual() }

// mayBeForced reports whether the attempt may continue without enough votes, as SENTINEL FAILOVER does in Redis
// Sentinel.
//
// Rule: E-63, G-15.
func (k failoverKind) mayBeForced() bool { return k == kindManual }

// endsOnRecovery reports whether the attempt is aborted if the master replies again, because the outage was its only
// reason.
//
// Rule: E-34.
func (k failoverKind) endsOnRecovery() bool { return k == kindAutomatic }

// promotes reports whether the attempt makes a replica the master. A dispute only selects an address to announce.
//
// Rule: E-80.
func (k failoverKind) promotes() bool { return k != kindDispute }

// adopts reports whether the attempt may only select a server that has already taken over from the master.
//
// Rule: G-33.
func (k failoverKind) adopts() bool { return k == kindAdoption }

// restartsAfterTilt reports whether the attempt restarts its election timer when TILT ends, because no votes can be
// requested during TILT.
//
// Rule: B-803, E-61.
func (k failoverKind) restartsAfterTilt() bool { return k.isManual() }

// needsInfoSinceStart reports whether the selection needs INFO that is newer than the start of the attempt. The master may be
// up, so there may be no SDOWN to count from.
//
// Rule: E-50.
func (k failoverKind) needsInfoSinceStart() bool { return k.isManual() }
