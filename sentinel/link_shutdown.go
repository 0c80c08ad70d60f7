package sentinel

import (
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// After SHUTDOWN, a master pauses writes while it waits for lagging replicas, for up to shutdown-timeout. It replies to
// PING meanwhile, but unlike after CLIENT PAUSE it will not serve again. down-after therefore counts from the start of
// that wait, which only INFO shows. While the process runs, that causes SDOWN only if a failover would lose no writes.
//
// Rule: B-413.

// observeShutdown updates the wait from m's latest INFO. The record outlasts the server process, until another INFO
// clears it.
func (c *Core) observeShutdown(m *master) {
	wait := &m.link.shutdown
	// A cluster gives its replicas the whole wait, and replaces a master by its own timeout.
	if !m.info.ShuttingDown || m.shard != nil || m.belongsToCluster() {
		*wait = health.ShutdownWait{}
		return
	}
	if !wait.Active() {
		c.logLine(event.LevelNotice, m.describe(c)+" is shutting down, and accepts no writes while it waits for a lagging replica")
	}
	wait.Observe(c.now.Mono, m.info.ShutdownIn, m.hasOnlyCompleteCandidates(), m.sdown)
}

// hasOnlyCompleteCandidates reports whether a failover would promote a replica that has all of m's writes.
// One such replica is not enough, because a priority or another preference outranks the offset.
func (m *master) hasOnlyCompleteCandidates() bool {
	hasCandidate := false
	for _, r := range m.replicas {
		if r.sdown || r.info.Priority == 0 {
			continue
		}
		if !m.hasFinishedStreamingTo(r) {
			return false
		}
		hasCandidate = true
	}
	return hasCandidate
}

// hasFinishedStreamingTo reports whether r has acknowledged all that m has written.
func (m *master) hasFinishedStreamingTo(r *replica) bool {
	listed := m.infoEntryOf(r)
	if listed == nil || !listed.Online {
		return false
	}
	for entry, offset := range replication.Acknowledged(m.infoText) {
		if entry == *listed && offset >= m.info.MasterOffset {
			return true
		}
	}
	return false
}

// hasFinalStream reports whether r's master is shutting down, and r reports all that it has written.
// Such a master sends nothing more, so the silence of r's link is no sign of a loss in the estimate of lost writes.
func (r *replica) hasFinalStream() bool {
	m := r.of
	return m.link.shutdown.Active() && r.info.ReplID == m.info.ReplID && r.info.Offset >= m.info.MasterOffset
}

// pollShutdown repeats INFO with each PING during the wait, to see a replica catch up or SHUTDOWN ABORT.
func (c *Core) pollShutdown(l *link) {
	if l.shutdown.Active() {
		c.requestInfoNow(l.users[0])
	}
}

// shutdownDownTime is when m is SDOWN because of its shutdown, or farAway. If a candidate still lacks writes, that is only
// after the process has exited, which refused connections show.
func (m *master) shutdownDownTime() time.Duration {
	at, ok := m.link.shutdown.DownTime(m.downAfter, m.link.refusals.Count > 0)
	// A server that refuses INFO cannot report that the wait has ended.
	if !ok || m.infoError {
		return farAway
	}
	return at
}
