package identity

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/hello"
)

// formerMasterGrace is how long a former master counts as a member whatever it reports. After a restart it has a new run
// ID, and may have no replication ID of the group.
const formerMasterGrace = 10 * time.Minute

// Evidence is what is known about the server at one address. The zero value has none.
type Evidence struct {
	MemberRunID string // its run ID when it last replicated from the group's master, or was the master
	Claims      hello.Claims
	IsReused    bool // an unrelated server is known to use the address

	masterAt           time.Duration // when it was last the group's master; 0 = never
	unknownMasterSince time.Duration // since when it is an unknown master; 0 = it is not

	claimedUntil  time.Duration // until when other Sentinels claim it; see UpdateReadOnlyPeriod
	readOnlyUntil time.Duration // until when it receives only read-only queries
}

// OfFormerMaster returns the evidence on the process runID, which has been the group's master until now.
func OfFormerMaster(runID string, now time.Duration) Evidence {
	return Evidence{MemberRunID: runID, masterAt: max(now, 1)}
}

// WasMasterRecently reports whether the server counts as a member because it has been the group's master.
func (e *Evidence) WasMasterRecently(now time.Duration) bool {
	return e.masterAt > 0 && now-e.masterAt < formerMasterGrace
}

// ObserveRole records whether the server's latest INFO shows an unknown master. It reports whether that starts the
// waiting time.
//
// Rule: G-64.
func (e *Evidence) ObserveRole(isUnknownMaster bool, now time.Duration) (startsWait bool) {
	switch {
	case !isUnknownMaster:
		e.unknownMasterSince = 0
	case e.unknownMasterSince == 0:
		e.unknownMasterSince = max(now, 1)
		return true
	}
	return false
}

// UpdateReadOnlyPeriod recomputes until when the server must not be reconfigured, because other Sentinels claim it or it
// is an unknown master. The result is cached until the next INFO or claim, so that the replica's deadlines change only
// when it is scheduled.
//
// Rule: G-64, G-65.
func (e *Evidence) UpdateReadOnlyPeriod(heedsClaims bool, publishPeriod time.Duration) {
	e.claimedUntil = quorum.DistantPast
	if at, ok := e.Claims.ConfirmedAt(); ok && heedsClaims {
		e.claimedUntil = at + 3*publishPeriod
	}
	e.readOnlyUntil = e.claimedUntil
	if e.unknownMasterSince > 0 {
		e.readOnlyUntil = max(e.readOnlyUntil, e.unknownMasterSince+2*publishPeriod)
	}
}

// ReadOnlyUntil is the result of the last UpdateReadOnlyPeriod.
func (e *Evidence) ReadOnlyUntil() time.Duration { return e.readOnlyUntil }

// IsClaimed reports whether two Sentinels of another group have recently claimed the server.
func (e *Evidence) IsClaimed(now time.Duration) bool { return now < e.claimedUntil }

// MarkReused records that an unrelated server is known to use the address.
func (e *Evidence) MarkReused() { e.IsReused = true }
