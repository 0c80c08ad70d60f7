package sentinel

import (
	"time"

	"gosentinel/replication"
)

// infoState is what a master or replica last reported in INFO, and the state of the polling.
type infoState struct {
	info            replication.Info
	infoText        string
	mustReparseInfo bool          // parse the next reply even if it equals infoText, which is truncated or no longer matches info
	infoAt          time.Duration // when the last successful reply arrived; never = none
	infoPoll        infoPoll
	infoRetryAt     time.Duration    // earliest time of the next query, after an error reply
	infoError       bool             // the last reply was an error
	infoQueriedAt   time.Duration    // when the last query was sent
	infoEarly       time.Duration    // how much earlier than its period the next query is sent; see staggerInfo
	infoSentAt      time.Duration    // when the query of the last successful reply was sent
	role            replication.Role // as last reported; the expected role before the first reply
	roleSince       time.Duration
	upstreamSince   time.Duration // when the reported master last changed
	upstreamChanged bool          // the reply just parsed names another master, and upstreamSince is not updated yet
}

// demotionState tracks the SLAVEOF that returns a stray server to the master.
type demotionState struct {
	demotedAt time.Duration // when SLAVEOF was last sent to it outside a failover's slots; never = none
	demoting  bool          // +convert-to-slave is pending until it reports the replica role (E-57)
}

// resetInfo discards the previous master's INFO after a switch. promoted is the last INFO of the new one.
func (m *master) resetInfo(now time.Duration, promoted *replication.Info) {
	m.runID, m.infoText = "", ""
	m.info, m.infoAt, m.infoQueriedAt, m.infoRetryAt = replication.DefaultInfo(), never, never, never
	// Keep the replication IDs. The new master may fail before its next INFO, and they identify its data (E-55).
	m.info.ReplID, m.info.ReplID2 = promoted.ReplID, promoted.ReplID2
	m.infoPoll.stopWaiting()
	m.role, m.roleSince, m.upstreamSince = replication.Master, now, now
}

// forgetReportedRole discards the master's run ID and role for a RESET, so that they are learned again as for a newly
// monitored master. The next INFO is parsed even if it is unchanged, to restore the fields that are cleared here.
func (m *master) forgetReportedRole(now time.Duration) {
	m.runID = ""
	m.info.MasterHost, m.info.MasterPort = "", 0
	m.mustReparseInfo = true
	m.role, m.roleSince, m.upstreamSince = replication.Master, now, now
}

// infoLost allows another INFO, because the connection has closed before the reply. The query is due as soon as
// there is a new connection, instead of a full period after the lost one.
func (s *infoState) infoLost() {
	s.infoPoll.stopWaiting()
	s.infoQueriedAt = never
}

// expireInfo makes the last INFO count as never received. Its host name has moved, so that INFO describes another server.
func (s *infoState) expireInfo() { s.infoAt = never }

// ageInfo makes the last INFO older by d. It adds the time for which the host was suspended, which the monotonic clock
// has missed, so that an INFO from before the suspension does not count as recent.
func (s *infoState) ageInfo(d time.Duration) { s.infoAt = backdated(s.infoAt, d) }

// assumeHandoverEnded overrides the reported state of a FAILOVER command until the next INFO. After a completed
// switchover, an outdated state would add a needless FAILOVER ABORT to the old master's demotion.
func (s *infoState) assumeHandoverEnded() {
	s.info.Failover, s.mustReparseInfo = replication.NoFailover, true
}

// staggerInfo sends the next INFO early, so that instances do not all become due together.
func (c *Core) staggerInfo(i *instance) { i.infoEarly = c.takePhase(c.params.InfoPeriod) }

// noteRepointed records a SLAVEOF, so that no other is sent before it can take effect.
func (s *demotionState) noteRepointed(now time.Duration) { s.demotedAt = now }

// awaitDemotion records a SLAVEOF to a master. +convert-to-slave follows when it reports the replica role.
func (s *demotionState) awaitDemotion(now time.Duration) { s.demoting, s.demotedAt = true, now }
