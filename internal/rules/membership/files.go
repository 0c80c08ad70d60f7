package membership

import (
	"slices"
	"time"
)

const (
	// firstRewritePause follows the first failed rewrite, and doubles with each further one. Every
	// attempt forks the server and can fill the disk again, for example under a quota.
	firstRewritePause = 5 * time.Second
	// maxPauseDoublings limits that pause to about 20 minutes.
	maxPauseDoublings = 8
)

// FailedWrite describes a server whose append-only file needs a rewrite, because a write to it has failed.
type FailedWrite struct {
	IsFailing bool // writes still fail
	// Free is the free disk space, and Memory and FileSize are those of the data.
	Free, Memory, FileSize int64
	Attempts               int           // the rewrites that have not repaired the file
	Idle                   time.Duration // since the last one ended
}

// Room is the free space that the rewrite needs.
func (f FailedWrite) Room() int64 {
	// The new file is rarely larger than either the old one or the data in memory.
	size := min(f.Memory, f.FileSize)
	// The server keeps appending meanwhile, and small files take whole blocks.
	return size + size/4 + mebibyte
}

// ShouldRewrite reports whether the supervisor starts the rewrite now.
//
// Rule: M-29.
func (f FailedWrite) ShouldRewrite() bool {
	if f.IsFailing || f.Free < f.Room() {
		return false
	}
	return f.Attempts == 0 || f.Idle >= firstRewritePause<<min(f.Attempts-1, maxPauseDoublings)
}

// Saving describes a server that is starting or stopping, and may write its whole data set.
type Saving struct {
	IsMaster, IsStopping bool
	// IsInSync says that a replica has its link and its append-only file, or that a master has such a replica.
	IsInSync bool
	Reports  []Report
	// HasFailed says that a rewrite has failed, or that a replica has abandoned a full sync.
	HasFailed    bool
	Free, Memory int64
}

// SkipsCompression reports whether the server should write its data uncompressed. That takes less CPU
// time, and more disk space until the next rewrite.
//
// Rule: M-35.
func (s Saving) SkipsCompression() bool {
	// A replica stores a full sync and then rewrites it, and each file can be as large as the data in memory.
	const files = 2
	if s.HasFailed || s.Free < files*s.Memory {
		return false
	}
	return s.clientsWait()
}

func (s Saving) clientsWait() bool {
	switch {
	case s.IsStopping:
		return !MostReport(s.Reports, Spare) // a master that stops has found no successor
	case s.IsInSync:
		return false
	case s.IsMaster:
		return slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Synchronous })
	}
	// The Sentinels give a replica either reliance only while its master serves.
	return !AnyReports(s.Reports, Spare) && !AnyReports(s.Reports, Needed)
}
