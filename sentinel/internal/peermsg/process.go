package peermsg

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// Identity is what is known about the process that replies at a peer's address. The zero value knows nothing.
//
// Rule: E-6.
type Identity struct {
	Proof     Proof  // the result of the last MYID
	IsCurrent bool   // that result is from the latest connection
	RepliedID string // the run ID in that reply; "" = none
	ProcessID string // run_id in the last INFO; "" = unknown

	conn      uint64 // the connection of that result; a later connection has a higher number
	hasWarned bool   // a warning about a refuted identity is active
	warnedAt  time.Duration
}

// RecordReply records the reply to MYID on a connection to the peer with runID, and returns the previous result.
func (id *Identity) RecordReply(runID string, conn uint64, v resp.Value) (previous Proof) {
	previous = id.Proof
	id.IsCurrent, id.Proof, id.conn = true, ClassifyIdentity(runID, v), conn
	id.RepliedID, id.ProcessID = RunIDInReply(v), ""
	return previous
}

// Forget discards the result of MYID, because the peer has moved to another address.
func (id *Identity) Forget() { id.Proof, id.IsCurrent = ProofNone, false }

// Supersedes reports whether id has the vote that other would have, because both may be one process and neither can
// say which entry it is. Of the entries that have refused MYID and share an address or a run_id in INFO, only the one
// with the newest connection has the vote.
func (id *Identity) Supersedes(other *Identity, isSameAddress bool) bool {
	areUnproven := id.Proof == ProofUnavailable && other.Proof == ProofUnavailable
	mayBeSameProcess := isSameAddress || id.ProcessID != "" && id.ProcessID == other.ProcessID
	return areUnproven && mayBeSameProcess && id.conn > other.conn
}

// NoteChange returns the line to log for the reply v that RecordReply has just recorded, or "". It warns, at most once
// a minute, that another process replies at the peer's address, and it reports the recovery.
//
// Rule: E-6, W-32.
func (id *Identity) NoteChange(now time.Duration, previous Proof, peer, myID string, v resp.Value) (event.Level, string) {
	if id.Proof != ProofRefuted {
		if previous != ProofRefuted || !id.hasWarned {
			return 0, ""
		}
		id.hasWarned = false
		return event.LevelNotice, peer + " replies with its own run ID again, so its vote counts"
	}
	if id.hasWarned && now-id.warnedAt < time.Minute {
		return 0, ""
	}
	id.hasWarned, id.warnedAt = true, now
	return event.LevelWarning, RefutationWarning(peer, myID, v)
}
