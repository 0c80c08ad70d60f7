package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/failovertext"
)

// The leader waits here for the INFO that a decision needs, and then carries the decision out. A decision is package
// bestcopy's choice among the master and its replicas. Its Basis is the reason: Current means a replica with the master's
// data apart from replication lag, and Upstream means the server that the configured master replicates from. A shard is
// a Redis Cluster master with its replicas. A replica is tried once its promotion has failed in this attempt.

// Waits of the selection, counted from the election or, for replyWait, from when INFO was
// requested (E-50).
const (
	// otherReplicasWait is the wait for the other replicas once an eligible one has replied.
	otherReplicasWait = 100 * time.Millisecond
	// replyWait is the wait for any reply.
	replyWait = 500 * time.Millisecond
	// selectionTimeout is the wait for a server to become eligible.
	selectionTimeout = 2 * time.Second
)

// hasReportedShardMaster reports whether r has replied to CLUSTER NODES on its current connection, which shows the master that
// it follows. Outside a shard, it is always true.
//
// Rule: CL-36.
func (r *replica) hasReportedShardMaster() bool {
	return r.of.shard == nil || r.of.shard.of.Members.At(r.addr).NodesReportedAt > r.link.cmd.dialedAt
}

// awaitsNodeAheadOf reports whether a cluster node has more of m's data than best, and is ineligible only because it
// has not reported its master yet. Promoting best before it does would lose that data.
//
// Rule: CL-36.
func (m *master) awaitsNodeAheadOf(best *replica) bool {
	return m.sdown && slices.ContainsFunc(m.replicas, func(r *replica) bool {
		isAvailable := !r.sdown && r.connected() && !r.tried
		isAhead := r.infoAt > m.sdownSince && r.info.ReplID == best.info.ReplID && r.info.Offset > best.info.Offset
		return !r.hasReportedShardMaster() && isAvailable && isAhead
	})
}

// electionMaySucceed reports whether an election can achieve anything, now or when the requested INFO arrives. If not, this
// Sentinel delays its own election, so that a peer that sees a promotable server goes first.
//
// Rule: E-14.
func (c *Core) electionMaySucceed(m *master) bool {
	if m.synchronous() {
		return c.syncMaySucceed(m)
	}
	d := c.decision(m)
	if d.Action == bestcopy.Adopt || d.chosen() != nil || d.isPostponed() {
		return !d.isPostponed()
	}
	return slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.connected() && !c.hasFreshInfo(m, r) })
}

// hasFreshInfo reports whether r's INFO is recent enough for a selection: its offset and role must postdate the event that
// freshSince returns. A cluster node's CLUSTER NODES reply must be as recent.
//
// Rule: E-50, W-6, CL-36.
func (c *Core) hasFreshInfo(m *master, r *replica) bool {
	since := c.freshSince(m)
	// A full sync may have ended just before the replica was detached.
	current := r.infoAt > since && (r.detachedAt == 0 || r.infoSentAt >= r.detachedAt)
	return current && r.hasReportedShardMaster() && (m.shard == nil || m.shard.of.Members.At(r.addr).NodesReportedAt > since)
}

// freshSince is the time after which INFO must have arrived to count in a selection. Usually that is m's SDOWN,
// because earlier offsets may not include its last writes.
func (c *Core) freshSince(m *master) time.Duration {
	rolesMatter := c.mayHaveBeenPromoted(m) || m.role == replication.Replica && m.shard == nil
	switch {
	case m.failover.state >= stateSelectSlave && rolesMatter:
		// Another leader may have promoted a server in between (E-54).
		return m.failover.electedAt
	case m.failover.kind.NeedsInfoSinceStart() || !m.sdown:
		// A manual failover may have no SDOWN to count from.
		return m.failover.startedAt
	case m.maintenanceUntil > m.sdownSince && !c.inMaintenance(m):
		// An operator ends maintenance as soon as the servers are ready, so earlier INFO is outdated.
		return m.maintenanceUntil
	}
	return m.sdownSince
}

// awaitsInfo reports whether a server that responds has yet to send INFO that could change d.
//
// Rule: E-50.
func (c *Core) awaitsInfo(m *master, d *decision) bool {
	for _, r := range m.replicas {
		// Whether a replica is in sync, or a cluster node is excluded, is known only when it has reported.
		excluded := d.Basis == bestcopy.Current && m.shard == nil && c.exclusionOf(r, &m.failover.manualOptions) != nil
		pending := r.connected() && !c.hasFreshInfo(m, r) || r.reconnecting()
		if pending && !r.sdown && !r.tried && !excluded {
			return true
		}
	}
	return false
}

// reconnecting reports whether r closed a working connection around the election, as it does when
// another Sentinel disconnects its clients. It may still be the best replica.
//
// Rule: E-50.
func (r *replica) reconnecting() bool { return r.reconnectingSince(r.of.failover.electedAt) }

// reconnectWindow is how long a healthy replica can stay disconnected: the second between two
// attempts to connect (B-111), and the time that the selection allows for a reply.
const reconnectWindow = time.Second + otherReplicasWait

// reconnectingSince reports whether r is disconnected after losing a working connection shortly before at, or since.
// A server that refuses connections has stopped and is not worth waiting for.
func (r *replica) reconnectingSince(at time.Duration) bool {
	recent := r.link.interruptedAt > at-reconnectWindow
	return recent && !r.connected() && r.link.refusals.Count == 0
}

// redialForSelection connects to a reconnecting replica immediately, because the usual delay
// outlasts a selection that began at the given time.
//
// Rule: E-50.
func (c *Core) redialForSelection(r *replica, began time.Duration) {
	cn := &r.link.cmd
	if cn.state != connClosed || !r.reconnectingSince(began) {
		return
	}
	// A server that drops each new connection gets only one extra attempt.
	lastAttemptWorked := r.link.pings.LastValidReply > cn.dialedAt
	if cn.dialedAt < began || lastAttemptWorked {
		c.allowDialNow(cn)
	}
}

// awaitedAfterReset reports whether r has lost a working connection and is about to reply on a new one.
//
// Rule: E-50.
func (r *replica) awaitedAfterReset() bool {
	reconnected := r.connected() && r.infoAt != never && !r.reportedOnThisConnection()
	return (reconnected || r.reconnecting()) && !r.sdown && !r.tried
}

// pollAndAwaitMaster reports whether the selection must wait for INFO that the master sends after the election, and requests
// it. A master that responds may have the best copy or a new role, unless d is an ordinary failover to a current replica.
func (c *Core) pollAndAwaitMaster(m *master, d *decision) bool {
	electedAt := m.failover.electedAt
	replacesEmptyMaster := m.failover.kind.IsManual() && m.info.Empty
	ordinary := d.Basis == bestcopy.Current && m.role == replication.Master && !replacesEmptyMaster
	if ordinary || !c.responds(m) || m.infoAt > electedAt || m.shard != nil {
		return false
	}
	if m.infoQueriedAt < electedAt {
		c.requestInfoNow(&m.instance)
	}
	return true
}

// ensureInformed reports whether the leader has waited long enough for INFO. A current replica needs no
// comparison with a server that is slow to reply.
//
// Rule: E-50.
func (c *Core) ensureInformed(m *master, d *decision) bool {
	now := c.now.Mono
	if c.pollAndAwaitMaster(m, d) && now < min(m.failover.electedAt+replyWait, c.selectEnd(m)) {
		return false
	}
	// After a master has lost data, only a replica that has been compared with it is a candidate. The first
	// to prove the loss may lag. A cluster shard cannot wait, because a full sync would replace its best copy.
	awaitsComparison := d.Unfit && d.Comparing && !m.belongsToCluster()
	if awaitsComparison && now < min(m.failover.electedAt+replyWait, c.selectEnd(m)) {
		return false
	}
	// A replica is not current until it has replied on its new connection, however fresh its last INFO is.
	if slices.ContainsFunc(m.replicas, (*replica).awaitedAfterReset) && now < min(m.failover.otherReplicasWaitEnd(), c.selectEnd(m)) {
		return false
	}
	if !c.awaitsInfo(m, d) || now >= min(c.infoWaitEnd(m), c.selectEnd(m)) {
		return true
	}
	for k, r := range m.replicas {
		candidate := &d.replicas()[k].Candidate
		if d.eligible(k) && !candidate.Foreign && !candidate.Unsynced && c.hasFreshInfo(m, r) {
			return now >= m.failover.otherReplicasWaitEnd()
		}
	}
	return false
}

// selectServer carries out the decision once enough is known, and aborts the attempt if no server
// can be selected in time.
//
// Rule: D-1, E-50, E-51, E-34.
func (c *Core) selectServer(m *master) {
	d := c.decision(m)
	if d.Basis == bestcopy.Upstream && !c.adoptUpstream(m, d) {
		d = c.decision(m)
	}
	if d.Basis == bestcopy.Upstream {
		return
	}
	inTime := c.now.Mono < c.selectEnd(m)
	chosen := d.chosen()
	switch {
	// An empty case waits. Here, a peer may know a server with better data, none is eligible yet, or INFO is pending.
	case c.queryAndAwaitPeerServers(m, d), chosen == nil, !c.ensureInformed(m, d):
	case chosen.replica == nil && m.infoAt <= m.failover.electedAt: // the master is selected, but its INFO is outdated
	case chosen.replica == nil:
		c.restoreMaster(m, d)
		return
	case inTime && (m.awaitsNodeAheadOf(chosen.replica) || c.awaitsNames(m, chosen.replica)): // a better replica may yet appear
	case !c.hasEnoughGoodReplicas(m):
	case m.failover.needsReplyFrom(chosen.replica): // it may have become unreachable since its last INFO (E-48)
		c.queryCandidate(m, chosen.replica)
		return
	default:
		if c.confirmLeadOrAbort(m) {
			c.logChoice(m, d)
			c.coordinatePlainFailover(m, chosen.replica)
			c.selectForPromotion(m, chosen.replica)
		}
		return
	}
	if !inTime {
		c.logSelectionFailure(m, d)
		c.abortWithoutReplica(m)
	}
}

// logChoice warns if the selected server may lack data, and records that risk, so that the switch reports lost writes.
//
// Rule: D-8, D-12.
func (c *Core) logChoice(m *master, d *decision) {
	c.logNotAdopted(m, d)
	if !d.Risk.Exists() {
		return
	}
	m.noteRisk(d.chosen().addr, d.Risk.String())
	c.logCoded(event.LevelWarning, event.Event{Code: event.LogBestCopyPromoted, Master: m.name, Epoch: uint64(m.failover.epoch)},
		c.selectionText(d).RiskyPromotion(d.chosen().describe(c)))
}

// logNotAdopted logs, once per attempt, why the server that m replicates from is not adopted as the master.
func (c *Core) logNotAdopted(m *master, d *decision) {
	if d.NotAdopted.Exists() && !m.failover.loggedUpstream {
		m.failover.loggedUpstream = true
		c.logLine(event.LevelWarning, m.describe(c)+" is a replica of "+replication.Join(m.info.MasterHost, m.info.MasterPort)+", which "+d.NotAdopted.String())
	}
}

// restoreMaster makes m a master again. The configuration has named it all along, so the attempt
// ends without a new one.
//
// Rule: D-7.
func (c *Core) restoreMaster(m *master, d *decision) {
	if !c.confirmLeadOrAbort(m) {
		return
	}
	c.logChoice(m, d)
	c.logLine(event.LevelWarning, m.describe(c)+" has the best copy of the data but is a replica without a working master: restoring it as the master")
	m.reinstated = true
	c.sendAlone(&m.instance, replication.Addr{})
	if m.openReport != nil {
		m.openReport.MasterRoleRestored(c.now.Mono, c.replicaName(m.addr))
	}
	c.event(event.FailoverEnd, &m.instance, "")
	c.endFailedAttempt(m, m.timing(c).AttemptPause()) // the outage lasts until the master reports its role
}

// abortWithoutReplica aborts an attempt that has found no server to promote.
func (c *Core) abortWithoutReplica(m *master) {
	// If a promotion was sent, the event says that it failed, as in selectAgain.
	if m.failover.promotionWasSent {
		c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
	} else {
		c.event(event.FailoverAbortNoGoodSlave, &m.instance, "")
	}
	c.endFailedAttempt(m, m.timing(c).AttemptPause())
}

// otherReplicasWaitEnd is when the leader stops waiting for other replicas if an eligible one has replied. A manual
// failover is not urgent, so a short stall of the preferred replica must not override its priority.
func (f *failover) otherReplicasWaitEnd() time.Duration {
	if f.kind.IsManual() {
		return f.electedAt + replyWait
	}
	return f.electedAt + otherReplicasWait
}

// infoWaitEnd is when the leader stops waiting for INFO altogether.
func (c *Core) infoWaitEnd(m *master) time.Duration {
	if m.failover.kind.IsManual() {
		return m.failover.otherReplicasWaitEnd()
	}
	return c.freshSince(m) + replyWait
}

// selectEnd is when the attempt is aborted if no server could be selected.
func (c *Core) selectEnd(m *master) time.Duration {
	f := &m.failover
	end := max(f.stateSince, f.catchUp.ProgressAt) + selectionTimeout
	// An earlier attempt in this outage may have failed only because the servers reply slowly.
	if m.sdown && m.election.Failed[c.self()] {
		end += selectionTimeout
	}
	// A vote locks its voter for at most Limit, half the election timeout. With a short failover-timeout, the locks end
	// first, and each new leader would restart the wait indefinitely. The wait therefore ends shortly before the locks do.
	if bound := m.ballot.CastAt() + m.timing(c).Limit()*7/8; bound > f.stateSince && !f.forced {
		return min(end, bound)
	}
	return end
}

// selectDue is when one of the selection's waits ends.
func (c *Core) selectDue(m *master) time.Duration {
	f := &m.failover
	waitEnd := c.earliestFuture(c.selectEnd(m), f.otherReplicasWaitEnd(), c.infoWaitEnd(m), f.electedAt+replyWait, f.learnedReplicasUntil, c.retryEnd(m), m.candidateLimit())
	return min(waitEnd, c.leadershipDue(m))
}

// logSelectionFailure logs why no server was selected.
//
// Rule: E-50.
func (c *Core) logSelectionFailure(m *master, d *decision) {
	c.logNotAdopted(m, d)
	c.logRejections(m, d)
	text := c.selectionText(d)
	if !c.hasEnoughGoodReplicas(m) {
		c.logLine(event.LevelWarning, text.TooFewReplicas(c.goodReplicas(m), m.options.MinGoodReplicas))
		return
	}
	if line, ok := text.Failure(); ok {
		c.logLine(event.LevelWarning, line)
	}
}

func (c *Core) selectionText(d *decision) failovertext.Selection {
	return failovertext.Selection{Master: d.m.name, Decision: &d.Decision, IsManual: d.m.failover.kind.IsManual(), Wait: c.waitText(d)}
}

// logRejections logs the reason against each ineligible replica.
func (c *Core) logRejections(m *master, d *decision) {
	for k, r := range m.replicas {
		if !d.eligible(k) {
			c.logLine(event.LevelNotice, "Not promoted: "+r.describe(c)+": "+d.replicas()[k].Rejection.String())
		}
	}
}
