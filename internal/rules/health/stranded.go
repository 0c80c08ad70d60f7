package health

import (
	"strconv"
	"strings"
	"time"
)

const (
	// strandedWindow is how long after a demotion rejected writes are attributed to outdated routing.
	// It is twice a common DNS TTL; load balancer checks and pod labels follow sooner.
	strandedWindow = 2 * time.Minute
	// backoffDivisor sets the pause between disconnections as a fraction of the time since the demotion.
	// That prolongs an outage by at most an eighth, and spares the readers if a writer never moves.
	backoffDivisor = 8
)

// StrandedWriters detects clients that keep writing to a demoted master, because a load balancer or
// DNS sent them back to it. The zero value describes a server that has not been a master.
//
// Rule: B-735.
type StrandedWriters struct {
	wasMaster bool
	watching  bool
	demotedAt time.Duration

	// baseline is the number of rejected writes at baselineAt, the first INFO after a disconnection.
	baseline   int64
	baselineAt time.Duration
}

// WasMaster records that the server has the master role, or was announced with it until now.
func (s *StrandedWriters) WasMaster() { *s = StrandedWriters{wasMaster: true} }

// Watching reports whether the server was demoted recently, as of its last INFO.
func (s *StrandedWriters) Watching() bool { return s.watching }

// Observe takes an INFO reply in which the server is a replica, and reports whether to disconnect its
// clients. disconnectedAt is when it may last have lost them; earlier rejections say nothing about
// the present clients.
func (s *StrandedWriters) Observe(info string, now, disconnectedAt time.Duration) bool {
	if s.wasMaster {
		*s = StrandedWriters{watching: true, demotedAt: now, baseline: rejectedWrites(info), baselineAt: now}
		return false
	}
	age := now - s.demotedAt
	if !s.watching || age > strandedWindow {
		s.watching = false
		return false
	}
	rejected := rejectedWrites(info)
	statsWereReset := rejected < s.baseline
	if disconnectedAt >= s.baselineAt || statsWereReset {
		s.baseline, s.baselineAt = rejected, now
		return false
	}
	return rejected > s.baseline && now-s.baselineAt >= age/backoffDivisor
}

// rejectedWrites is the number of READONLY errors that a server has returned. INFO omits a count of 0.
func rejectedWrites(info string) int64 {
	count, _ := strconv.ParseInt(strings.TrimPrefix(field(info, "errorstat_READONLY"), "count="), 10, 64)
	return count
}
