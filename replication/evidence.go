package replication

import "time"

// Evidence says whether a replica is known to hold its master's data and, if it
// is not, what speaks against it. Only HasData allows an automatic promotion,
// because the master discards its own data when it returns as a replica.
type Evidence uint8

// The results of Assess.
const (
	HasData      Evidence = iota
	Unreported            // it has reconnected and may be another process than its last INFO describes
	StillLoading          // its INFO does not describe its data yet
	Discarded             // it flushed its data for a full sync that did not finish
	NeverLinked           // it is empty and has not replicated since it started
	OtherHistory          // its replication ID is not one of the master's
	Outdated              // it stopped replicating while the master was still running
	Unverified            // it restarted, and nothing is known to compare it with
	Unproven              // its snapshot may be older than the master's last writes
)

// String gives the reason for rejecting a replica, or "" for HasData.
func (e Evidence) String() string {
	return [...]string{
		Unreported:   "it has not replied to INFO since it reconnected",
		StillLoading: "it is still loading its data",
		Discarded:    "it discarded its data for a full sync that did not finish",
		NeverLinked:  NeverSynced,
		OtherHistory: "its replication ID is not the master's, so nothing shows that it has the master's data",
		Outdated:     "it has an old copy of the data: it missed writes and has not synchronised since",
		Unverified:   "it has not synchronised since it started, and this Sentinel has never reached the master to compare their data",
		Unproven:     "it restarted from a snapshot that may lack the master's last writes",
	}[e]
}

// History is what a Sentinel knows about the master's data. Times are on the
// clock that Observation uses.
type History interface {
	// Known reports whether any replication ID of the master is known.
	Known() bool
	// Contains reports whether id is a replication ID of the master's data.
	Contains(id string) bool
	// GrewFrom reports whether the master had id before it was promoted.
	GrewFrom(id string) bool
	// Newest is the highest replication offset seen in this history.
	Newest() int64
	// LastServed is the latest time at which the master is known to have been running,
	// or 0 if this Sentinel has never reached it.
	LastServed() time.Duration
	// LinkDeadline is the earliest time at which an eligible replica may have lost its link.
	LinkDeadline() time.Duration
}

// Observation is one INFO reply of a replica.
type Observation struct {
	Info    *Info
	At      time.Duration
	Follows bool // the replica names the monitored master as its master
	// Interrupted is when the server stopped responding, if that happened since
	// its previous reply, and otherwise At.
	Interrupted time.Duration
	// Behind says that it lacks part of the stream that the master has reported.
	Behind bool
}

// Record keeps what earlier INFO replies showed about a server and its current
// reply cannot: a restart or a role change resets the link timer, and an
// append-only file does not store the replication ID.
type Record struct {
	// SyncedID is the last replication ID that the server is known to have received from the master.
	SyncedID string

	runID   string        // of the last process that was in sync with the master
	offset  int64         // its replication offset then
	aofSize int64         // the size of its append-only file then
	until   time.Duration // that process received nothing from the master after this
	linked  bool          // it was still receiving at the last reply
	frozen  time.Duration // how long it has been unresponsive since it last had the master's offset

	followedID string // the replication ID in the last reply, if the server followed the master then
	discarded  bool
}

// NewRecord starts the record of a server that was discovered at the given time.
func NewRecord(now time.Duration) Record { return Record{until: now} }

// FormerMaster starts the record of a master that was replaced. served is when it last responded.
func FormerMaster(p Process, served time.Duration) Record {
	return Record{runID: p.RunID, offset: p.Offset, aofSize: p.AOFSize, until: served}
}

// Switched returns the record to keep when another server becomes the master.
func (r Record) Switched(now time.Duration) Record {
	if r.linked {
		r.until = now
	}
	r.SyncedID, r.followedID, r.linked = "", "", false
	return r
}

// LinkedSince reports whether the server is known to have replicated from the master at or after a time.
func (r *Record) LinkedSince(at time.Duration) bool {
	return r.runID != "" && (r.linked || r.until >= at)
}

// MasterPingPeriod is the default repl-ping-replica-period: even an idle master sends something this often.
const MasterPingPeriod = 10 * time.Second

// Observe adds an INFO reply to the record.
func (r *Record) Observe(o Observation) {
	in, wasLinked := o.Info, r.linked
	if wasLinked {
		r.until, r.linked = o.Interrupted, false
	}
	// A process that resumes reads old data from its socket, which makes its link look fresh.
	r.frozen += o.At - o.Interrupted
	if !o.Behind || in.RunID != r.runID {
		r.frozen = 0
	}
	if in.Loading {
		return
	}
	follows := o.Follows && in.Role == Replica
	// A replica's ID changes only when it synchronises, so a new ID under the same master came from that master,
	// unless the replica was out of sight for long enough to follow another master in between.
	resynced := r.followedID != "" && r.followedID != in.ReplID && o.Interrupted == o.At
	if follows && in.timesLink() && (in.LinkUp || resynced || in.ReplID == r.SyncedID) {
		// A stalled link stays up until repl-timeout, and the link timer starts only then.
		stalled := max(r.frozen, in.LastIO-MasterPingPeriod)
		if in.LinkUp || in.ReplID != r.SyncedID || in.position() != r.offset || wasLinked {
			// Both spans end now. A partition runs the link timer and makes the server unresponsive.
			r.until = o.At - max(in.LinkDown, stalled)
		}
		r.SyncedID, r.runID, r.offset, r.aofSize = in.ReplID, in.RunID, in.position(), in.AOFSize
		r.linked = in.LinkUp && stalled == 0
	}
	// At offset 0, only an earlier reply tells a flushed server from one that has just started.
	flushedAtZero := in.RunID == r.runID && in.Role == Replica && !in.LinkUp && in.Empty && in.Offset == 1 && in.MasterOffset == 0
	r.discarded = in.Discarded() || flushedAtZero || r.discarded && !in.LinkUp && in.Empty
	r.followedID = ""
	if follows {
		r.followedID = in.ReplID
	}
}

// timesLink reports whether the server has had a master link since it last
// started or became a replica. Only then does LinkDown give the age of its data.
func (in *Info) timesLink() bool { return in.Role == Replica && in.LinkDown >= 0 }

// position is the offset of the server's data under its current replication ID.
// Redis 6.2 resets slave_repl_offset when a full sync starts, although it still has the data.
func (in *Info) position() int64 { return max(in.MasterOffset, in.Offset) }

// Discarded recognises an interrupted full sync. The server keeps its old
// replication ID and master_repl_offset, but resets slave_repl_offset to 1.
func (in *Info) Discarded() bool {
	return in.Role == Replica && !in.LinkUp && in.Empty && in.Offset <= 1 && in.MasterOffset > 1
}

// Holds reports whether the server has data with the given replication ID.
func (r *Record) Holds(in *Info, id string) bool {
	return id != "" && in.ReplID == id && !in.Loading && !r.discarded
}

// Assess decides whether a replica has its master's data. in is its latest INFO,
// which r has observed. Having keys, or having had a link, proves nothing: the
// data must belong to the master's replication history and be recent.
//
// Rule: B-711. Departs: ADR 0004.
func Assess(in *Info, r *Record, h History) Evidence {
	switch {
	case in.ReplID == "": // servers before Redis 4 offer nothing to compare
		return HasData
	case in.Loading:
		return StillLoading
	case r.discarded:
		return Discarded
	}
	related := h.Contains(in.ReplID) || h.Contains(in.ReplID2) || h.GrewFrom(in.ReplID) || h.GrewFrom(in.ReplID2)
	switch {
	case in.timesLink() && (related || !h.Known()):
		// Reject checks the link timer, which does not include the time for which the link was stalled.
		return hasDataIf(r.linked || r.SyncedID != in.ReplID || r.until >= h.LinkDeadline() || in.position() >= h.Newest())
	case in.timesLink():
		return OtherHistory
	case in.RunID == r.runID && related: // its role changed, but its data stayed in memory
		return hasDataIf(r.until >= h.LinkDeadline())
	}
	return assessRestarted(in, r, h, related)
}

// assessRestarted judges a server whose data came from a file. The file can be
// of any age, so it must be shown to be complete.
func assessRestarted(in *Info, r *Record, h History, related bool) Evidence {
	stoppedLast := r.runID != "" && r.until >= h.LastServed()
	switch {
	case in.Empty && !related:
		return NeverLinked
	case h.LastServed() == 0:
		return Unverified
	case h.Contains(in.ReplID):
		return hasDataIf(stoppedLast && in.position() >= max(h.Newest(), r.offset))
	case h.Contains(in.ReplID2):
		return hasDataIf(stoppedLast && in.SecondOffset-1 >= max(h.Newest(), r.offset))
	case related:
		return Outdated
	case r.aofSize > 0 && in.AOFSize > 0:
		return hasDataIf(stoppedLast && in.AOFSize >= r.aofSize)
	}
	return OtherHistory
}

func hasDataIf(recent bool) Evidence {
	if recent {
		return HasData
	}
	return Outdated
}
