package supervised

import (
	"cmp"
	"strconv"
	"time"

	"gosentinel/internal/rules/membership"
)

// filesReportTTL ends a wait whose supervisor no longer reaches this Sentinel. It registers every
// second, and can wait 10 s for its server in between.
const filesReportTTL = 15 * time.Second

// Process is what a server's supervisor has reported about the running process.
type Process struct {
	IsSupervised  bool // its supervisor has registered it
	IsStopping    bool
	StoppingSince time.Duration
	// FilesOutdatedUntil is when the report of outdated files expires, or 0 if there is none.
	FilesOutdatedUntil time.Duration
	Revision           Revision
	LastBackup         int64 // Unix seconds, or 0 if there is none
	HasBackupSchedule  bool
	MemoryShare        int64 // bytes, or 0 if its supervisor does not derive maxmemory
}

// MarkSupervised records that a supervisor has registered the server.
func (p *Process) MarkSupervised() { p.IsSupervised = true }

// RecordReport stores the conditions of a registration that describe the state of the process, and are no faults.
func (p *Process) RecordReport(conditions map[string]string, now time.Duration) {
	p.Revision = RevisionOf(conditions, now)
	if !p.IsStopping {
		p.StoppingSince = now
	}
	p.IsStopping = conditions[membership.StopRequested] != ""
	p.FilesOutdatedUntil = 0
	if conditions[membership.FilesOutdated] != "" {
		p.FilesOutdatedUntil = now + filesReportTTL
	}
	p.LastBackup, _ = strconv.ParseInt(conditions[membership.LastBackup], 10, 64) // 0 if there is none
	p.HasBackupSchedule = conditions[membership.LastBackup] != ""
	p.MemoryShare, _ = strconv.ParseInt(conditions[membership.OwnShare], 10, 64)
}

// AddShare returns the share of a group that also has this server.
func (p *Process) AddShare(group membership.GroupShare) membership.GroupShare {
	if p.MemoryShare > 0 {
		group.Smallest = min(p.MemoryShare, cmp.Or(group.Smallest, p.MemoryShare))
	}
	group.IsComplete = group.IsComplete && p.IsSupervised
	return group
}

// FinalOffset is where the replication stream of a stopping master process ends, and how long its
// supervisor lets it continue.
//
// Rule: M-28, M-73.
type FinalOffset struct {
	RunID, Offset string
	StopTimeout   time.Duration // 0 = not reported
}

// FinalOffsetOf reads the conditions that the master process runID has registered.
func FinalOffsetOf(runID string, conditions map[string]string) FinalOffset {
	milliseconds, _ := strconv.ParseInt(conditions[membership.StopTimeout], 10, 32) // 0 if there is none
	return FinalOffset{runID, conditions[membership.FinalOffset], time.Duration(milliseconds) * time.Millisecond}
}
