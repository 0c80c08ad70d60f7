package membership

import (
	"slices"
	"time"
)

const (
	// stopGrace bounds the waits that cannot end when the whole group is stopping.
	stopGrace = 2 * time.Second
	// signalSpread is how far apart the servers of a group that is stopped together may get SIGTERM.
	signalSpread = 500 * time.Millisecond
	// lingerTime lets such a group's master stop first. A restarted master has no backlog, so a replica
	// that has missed even one byte needs a full sync.
	lingerTime = 2 * stopGrace
)

// DefaultStopTimeout is the default of the supervisor's --stop-timeout.
const DefaultStopTimeout = 20 * time.Second

// MaxRewriteWait is how long after SIGTERM a master without a stop timeout of the operator's keeps serving
// during AwaitsRewrite. It fits into the 10 minutes that every release's systemd unit allows for a stop.
const MaxRewriteWait = 8 * time.Minute

// maxFilesWait bounds FilesWait, so that a long stop timeout does not delay a move that is possible.
const maxFilesWait = time.Minute

// FilesWait is how long the stopping master of an asynchronous group or a shard waits for a replica's files
// before it is moved anyway. After stopTimeout, a failover would promote the same replica, but lose the writes
// in flight. The other half of that time is left for the move. A stopTimeout of 0 was not reported.
//
// Rule: M-73.
func FilesWait(stopTimeout time.Duration) time.Duration {
	if stopTimeout <= 0 {
		stopTimeout = DefaultStopTimeout
	}
	return min(stopTimeout/2, maxFilesWait)
}

// StopStep is what a supervisor does next after SIGTERM.
type StopStep uint8

// The results of Stopping.Next.
const (
	StopNow StopStep = iota
	MoveMaster
	KeepRunning
)

// Stopping is a server that is to be stopped, and can no longer be selected for promotion.
type Stopping struct {
	IsMaster bool
	// IsNeeded says that a serving master would stop without this replica.
	IsNeeded bool
	// IsLinked says that a replica still receives its master's stream.
	IsLinked bool
	// Offset is how much of that stream it has applied.
	Offset int64
	// Alone is how long a master has had no replica that could replace it.
	Alone time.Duration
	// AsReplica is how long the supervisor has waited since the server was last the master or needed.
	AsReplica time.Duration
	Reports   []Report
}

// Next decides whether the server may stop. The supervisor enforces the overall deadline.
//
// Rule: M-12.
func (s Stopping) Next() StopStep {
	inFailover := slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Failover })
	isCounted := slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Role == Member || r.Role == Master })
	hasWholeStream := slices.ContainsFunc(s.Reports, func(r Report) bool { return r.FinalOffset > 0 && r.FinalOffset == s.Offset })
	switch {
	case s.IsMaster && s.Alone >= stopGrace:
		return StopNow
	case s.IsMaster && s.Alone > 0: // a replica may be reconnecting
		return KeepRunning
	case s.IsMaster:
		return MoveMaster
	case inFailover: // the leader may have selected this server, or may need its offset
		return KeepRunning
	case hasWholeStream: // the master is saving, and accepts no more writes
		return StopNow
	case s.IsNeeded:
		return KeepRunning
	case isCounted && s.AsReplica < stopGrace: // a member that has left does not count as lost
		return KeepRunning
	case s.IsLinked && s.AsReplica < signalSpread:
		return KeepRunning
	case s.IsLinked && s.AsReplica < lingerTime && !MostReport(s.Reports, Spare): // the master may be stopping too
		return KeepRunning
	}
	return StopNow
}
