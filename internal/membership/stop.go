package membership

import (
	"slices"
	"time"
)

// stopGrace bounds the waits that cannot end when the whole group is stopping.
const stopGrace = 2 * time.Second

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
	// Alone is how long a master has had no connected replica.
	Alone time.Duration
	// AsReplica is how long the supervisor has waited while the server was a replica.
	AsReplica time.Duration
	Reports   []Report
}

// Next decides whether the server may stop. The supervisor enforces the overall deadline.
//
// Rule: M-12.
func (s Stopping) Next() StopStep {
	inFailover := slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Failover })
	isCounted := slices.ContainsFunc(s.Reports, func(r Report) bool { return r.Role == Member || r.Role == Master })
	switch {
	case s.IsMaster && s.Alone >= stopGrace:
		return StopNow
	case s.IsMaster && s.Alone > 0: // a replica may be reconnecting
		return KeepRunning
	case s.IsMaster:
		return MoveMaster
	case inFailover: // the leader may have selected this server, or may need its offset
		return KeepRunning
	case isCounted && s.AsReplica < stopGrace: // a member that has left does not count as lost
		return KeepRunning
	}
	return StopNow
}
