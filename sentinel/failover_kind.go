package sentinel

// failoverKind is why an attempt is made. What one kind does otherwise than the
// others is answered here, so that a new kind is one place: each predicate says
// what it decides, and nothing that decides compares kinds itself.
type failoverKind uint8

const (
	automatic   failoverKind = iota // its master is down (E-10)
	byHand                          // SENTINEL FAILOVER (B-740)
	coordinated                     // SENTINEL FAILOVER COORDINATED: the master itself hands over (G-10)
	ofDispute                       // it settles which of two masters of one config epoch it is (E-80), or that it stays the one (P-28)
	ofHandover                      // its master has given its place to a replica, by whomever that was asked for (G-32)
)

// String is the word of dumps and of explain.
func (k failoverKind) String() string {
	return [...]string{"automatic", "manual", "coordinated", "dispute", "handover"}[k]
}

// isManual reports whether an operator has asked for it, who waits for the outcome.
//
// Rule: B-740, E-62.
func (k failoverKind) isManual() bool { return k == byHand || k == coordinated }

// isPlanned reports whether it replaces a master for another reason than a failure.
//
// Rule: G-99.
func (k failoverKind) isPlanned() bool { return k.isManual() || k == ofHandover }

// coordinates reports whether the master itself is asked to hand over.
//
// Rule: G-17.
func (k failoverKind) coordinates() bool { return k == coordinated }

// waitsForCatchUp reports whether the leader waits for its candidate to catch up
// while proxies hold the writers. A coordinated failover has its own wait.
//
// Rule: G-27.
func (k failoverKind) waitsForCatchUp() bool { return k == byHand }

// hasTimeLimit reports whether votes that come after the election's time elect
// nobody: the master may be back. Whoever asks by hand wants it all the same.
//
// Rule: E-31, E-63.
func (k failoverKind) hasTimeLimit() bool { return !k.isManual() }

// mayBeForced reports whether it may go on without the votes.
//
// Rule: E-63, G-15.
func (k failoverKind) mayBeForced() bool { return k == byHand }

// sparesTheMaster reports whether it is given up when its master answers again:
// that was all its reason.
//
// Rule: E-34.
func (k failoverKind) sparesTheMaster() bool { return k == automatic }

// promotes reports whether it makes a replica a master; else it chooses among
// those that are.
//
// Rule: E-80.
func (k failoverKind) promotes() bool { return k != ofDispute }

// adopts reports whether it takes who has the place already, and nobody else.
//
// Rule: G-33.
func (k failoverKind) adopts() bool { return k == ofHandover }

// waitsOutTilt reports whether it begins anew at the end of a TILT, in which nobody
// could be asked.
//
// Rule: B-803, E-61.
func (k failoverKind) waitsOutTilt() bool { return k.isManual() }

// asksAnew reports whether INFO must be newer than its start: the master is up, so
// no SDOWN says since when things are otherwise.
//
// Rule: E-50.
func (k failoverKind) asksAnew() bool { return k.isManual() }
