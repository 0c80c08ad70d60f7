package syncrep

import (
	"time"

	"gosentinel/replication"
)

// maxWitnessGap is the longest time between two INFO replies in which a replica is taken to have had no unseen full sync.
const maxWitnessGap = 3 * time.Second

// Rejections is what a Sentinel remembers about the replicated commands that one process has rejected.
//
// A replica acknowledges a replicated command even if it rejects it, for example because it has fewer databases
// than its master, lacks a module or has renamed the command. Only the counter unexpected_error_replies shows that.
// It also counts module commands that have failed on the master too, which Failures excludes.
//
// Rule: SY-19, SY-29.
type Rejections struct {
	Failures     Failures
	Backoff      RepairBackoff
	StoppedGroup bool // see Server

	isKnown    bool
	count      int64
	isUndated  bool
	isFound    bool
	foundCount int64 // the counter when the latest rejection was found
	// repairedCount is the counter when a full sync ended. It is 0 unless that followed the latest rejection.
	repairedCount int64

	// These describe its previous INFO as a replica.
	seenAt time.Duration
	linkUp bool
}

// IsFound reports whether the process has rejected a command since its last full sync.
func (r *Rejections) IsFound() bool { return r.isFound }

// IsUndated reports whether it had errors when it was first seen, which a full sync may have repaired since.
func (r *Rejections) IsUndated() bool { return r.isUndated }

// RepairedCount returns the counter at the end of the full sync that repaired the latest rejection, or 0.
func (r *Rejections) RepairedCount() int64 { return r.repairedCount }

// Observe takes an INFO reply, and reports whether it shows a rejection, for which the caller must call Mark.
// isIncomplete says that the Sentinel's saved state lists the server as lacking commands.
func (r *Rejections) Observe(in *replication.Info, text string, isIncomplete bool) (hasRejected bool) {
	wasKnown, isUnexplained := r.isKnown, r.Failures.Observe(in, text)
	if in.RejectedCommands < r.count {
		r.foundCount, r.repairedCount = in.RejectedCommands, 0 // the statistics have been reset
	}
	r.isKnown, r.count = true, in.RejectedCommands
	hadErrors := !wasKnown && in.RejectedCommands > 0
	switch {
	case in.Role == replication.Replica && hadErrors && isIncomplete:
		// This Sentinel had found that before its restart. During a repair, the replica reports that it never had a link.
		return true
	case in.Role != replication.Replica, in.LinkDown < 0:
		// The counter also includes errors in its append-only file, and those sent to its own replicas.
		return false
	case isUnexplained:
		return true
	}
	r.isUndated = r.isUndated || hadErrors
	return false
}

// ObserveLink follows Observe for a replica. It interrupts Failures if the replica may have missed commands that
// other servers have executed. hasResynced says that its INFO shows a full sync.
func (r *Rejections) ObserveLink(now time.Duration, linkUp, hasResynced, isIncomplete bool) {
	// A short full sync can fall between two polls.
	mayHaveResynced := (linkUp && !r.linkUp) || now-r.seenAt > maxWitnessGap
	r.seenAt, r.linkUp = now, linkUp
	if hasResynced || mayHaveResynced || isIncomplete {
		r.Failures.Interrupt()
	}
	if hasResynced {
		r.Failures.ForgetErrors()
	}
}

// Mark records a new rejection.
func (r *Rejections) Mark() {
	r.isFound, r.foundCount, r.repairedCount, r.StoppedGroup = true, r.count, 0, false
}

// Clear records that the process has a complete copy of the data.
func (r *Rejections) Clear() { r.isFound, r.isUndated = false, false }

// NoteRepair records that this Sentinel has seen a full sync end.
func (r *Rejections) NoteRepair() { r.repairedCount = r.count }

// IsRepairedBy reports whether a peer's report of a full sync, which ended at a value of the counter, covers the
// latest rejection. The report is outdated if the process has rejected a command since, or if its counter has been reset.
func (r *Rejections) IsRepairedBy(count int64) bool {
	return r.isFound && r.foundCount <= count && count <= r.count
}

// NotePeerRepair records a report for which IsRepairedBy has held.
func (r *Rejections) NotePeerRepair(count int64) { r.repairedCount = count }

// FullSyncs detects the full syncs of one replica process, including one that falls between two polls.
//
// Rule: SY-15, SY-16.
type FullSyncs struct {
	// These are from its latest INFO with a link. Its backlog could continue from backlogFrom.
	wasLinked   bool
	backlogFrom int64

	hasStaleFile bool
}

// HasStaleFile reports whether the append-only file may still have the data from before a full sync.
func (s *FullSyncs) HasStaleFile() bool { return s.hasStaleFile }

// Observe takes a replica's INFO reply, and reports whether a full sync is in progress or has happened since the previous one.
func (s *FullSyncs) Observe(in *replication.Info, text string) (hasResynced bool) {
	hasResynced = in.Syncing || (s.wasLinked && replication.BacklogRestartedAfter(text, s.backlogFrom))
	// Before the first link, a full sync may have ended while this Sentinel was not watching.
	s.hasStaleFile = (s.hasStaleFile || hasResynced || !s.wasLinked) && (in.RewritingAOF || !in.LinkUp)
	if !in.LinkUp {
		return hasResynced
	}
	// A full sync at this very offset shows only in the loss of the backlog's last byte.
	s.wasLinked, s.backlogFrom = true, max(in.Offset, 1)-1
	if replication.BacklogRestartedAfter(text, s.backlogFrom) {
		s.backlogFrom++ // the backlog is empty
	}
	return hasResynced
}
