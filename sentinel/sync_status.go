package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// In synchronous mode, proxies acknowledge a write only after k member replicas have it. The record
// (syncrep.Record) holds k and the member processes, the master first. Only an election changes it.
// This file reports the state of the mode, and decides when it prevents a lease, without which a proxy sends no writes.

// syncSettleTime is how long after a new record the master's INFO may still lack its members.
const syncSettleTime = 2 * syncrep.RetryPause

// syncStatus returns this Sentinel's view of m's synchronous mode, for SENTINEL SYNC and the log. The state is off,
// activating (the guarantee is not yet known to hold), blocked (no writes are accepted) or active.
//
// Rule: SY-14.
func (c *Core) syncStatus(m *master) status.SyncStatus {
	record := &m.sync.record
	s := status.SyncStatus{State: status.SyncOff, Setting: m.options.SyncReplicas}
	if !m.wantsSync() {
		return s
	}
	if !record.On() {
		s.State, s.Reason = status.SyncActivating, c.withheldLeases(m).String()
		return s
	}
	servers := c.syncServers(m, never)
	members := diagnose.SyncMembers{Record: record, Assessment: record.Assess(servers)}
	s.Replicas, s.Quorum, s.Epoch, s.Members = record.Replicas, record.Quorum(), record.Epoch, members.List()
	blockage := c.syncBlockage(m, servers)
	// The replicas connect to a new master within moments, but its INFO is read only once a second.
	isNewRecord := m.sync.recordAt > m.monitoredSince // a record loaded at startup does not count
	if blockage.IsFromInfo() && isNewRecord && c.now.Mono < m.sync.recordAt+syncSettleTime {
		s.State, s.Reason, s.IsSettling = status.SyncActivating, diagnose.SyncSettling, true
		return s
	}
	if blockage != syncrep.NotBlocked {
		wait := c.describeBlockage(m, blockage)
		s.State, s.Reason, s.Alternative = status.SyncBlocked, wait.Cause, wait.Alternative
		return s
	}
	s.State = status.SyncActive
	if c.enforcingSentinels(m) < quorum.Majority(m.voters()) {
		s.State, s.Reason = status.SyncActivating, diagnose.SyncUnconfirmed
	}
	s.Risk, s.NoSpare = c.syncRisk(m, members, s.Members)
	s.Refusal = m.fleet.Refusal(c.now.Mono) // why a proxy has recently reported that it refuses all commands
	return s
}

// syncRisk describes the worst problem among the members of a group that accepts writes, or returns "". isOnlySpare
// means that the only problem is the loss of a spare member.
func (c *Core) syncRisk(m *master, members diagnose.SyncMembers, listed []status.SyncMember) (risk string, isOnlySpare bool) {
	risks := diagnose.SyncRisks{Members: members, MasterInfo: &m.info, Unfit: c.unfitServer(m, func(i *instance) bool { return m.sync.isMember(i.addr) })}
	isNeverPromoted := func(r *replica) bool {
		return members.Record.HasProcess(r.runID) && c.candidateSetting(r) == names.CandidateNever
	}
	if k := slices.IndexFunc(m.replicas, isNeverPromoted); k >= 0 {
		risks.NeverPromoted = m.replicas[k].name
	}
	if absent := c.lostSpare(m, listed); absent != nil {
		risks.LostSpare = absent.name
	}
	return risks.Worst()
}

// enforcingSentinels counts the Sentinels that have the record and no asynchronous lease. The guarantee holds only
// once they are a majority, because a proxy can then no longer obtain an asynchronous lease.
func (c *Core) enforcingSentinels(m *master) int {
	n := m.countPeersThat(func(p *peer) bool { return p.countsAsVoter() && p.sync.Reply.Enforcing })
	if c.enforcesSync(m) {
		n++
	}
	return n
}

// leaseWithholdReason returns the reason why the mode keeps this Sentinel from granting leases. In each case, a write that a
// proxy acknowledged could be lost. It runs for every lease request, so it builds no text.
//
// Rule: SY-1, SY-7.
func (c *Core) leaseWithholdReason(m *master) syncrep.Withheld {
	switch {
	case !m.wantsSync():
		return syncrep.NotWithheld
	case c.unsupportedSyncPeer(m) != nil:
		return syncrep.WithheldUnsupportedPeer
	case m.isClusterNode():
		return syncrep.WithheldClusterNode
	case m.wantedSyncReplicas() > m.sync.record.Replicas:
		return syncrep.WithheldTooFewReplicas
	case !m.hasCurrentRecord():
		return syncrep.WithheldOutdatedRecord
	case m.rejectingMember() != nil:
		return syncrep.WithheldRejectingMember
	case c.olderMember(m) != nil:
		return syncrep.WithheldOlderMember
	}
	return syncrep.NotWithheld
}

// wantedSyncReplicas includes this Sentinel's own setting, which the combined target reflects only after the next stepSync.
func (m *master) wantedSyncReplicas() int { return max(m.sync.target, m.options.SyncReplicas) }

// withheldLeases adds to leaseWithholdReason the facts that describe its reason, for the status and for lease replies.
func (c *Core) withheldLeases(m *master) diagnose.WithheldLeases {
	w := diagnose.WithheldLeases{Reason: c.leaseWithholdReason(m), Wanted: m.wantedSyncReplicas()}
	switch w.Reason {
	case syncrep.WithheldUnsupportedPeer:
		w.Peer = c.describeUnsupportedPeer(m)
	case syncrep.WithheldTooFewReplicas:
		servers := c.syncServers(m, never)
		w.Unfit = c.unfitServer(m, func(i *instance) bool { return i.process.fitness.KillDenied && c.mayJoin(i) })
		if w.IsMasterAvailable = m.mayKeepMaster(&servers[0]); w.IsMasterAvailable {
			next := m.sync.record.Propose(w.Wanted, servers, m.sync.forgotten)
			w.InSync = next.Holders(servers, 0) // the replicas in sync that a record for the wanted k would have
		}
	case syncrep.WithheldRejectingMember:
		w.Member = m.rejectingMember().name
	case syncrep.WithheldOlderMember:
		older := c.olderMember(m)
		w.Member, w.Version = c.replicaName(older.addr), older.process.Version
	}
	return w
}

// syncBlockage returns the reason why a group in synchronous mode accepts no writes, or NotBlocked. It is only reported.
func (c *Core) syncBlockage(m *master, servers []syncrep.Server) syncrep.Blockage {
	return m.sync.record.Blockage(syncrep.GroupState{
		CanElect: c.usableSentinels(m) >= quorum.Need(m.voters(), m.options.Quorum), IsPartitioned: c.isPartitionedFromMaster(m), IsMasterDown: m.sdown,
		Withheld: c.leaseWithholdReason(m), HasAttempt: m.failover.state != stateNone, MasterInfo: &m.info, IsInfoCurrent: servers[0].Info != nil,
	})
}

// describeBlockage gathers the facts that explain a blockage, and returns the explanation.
func (c *Core) describeBlockage(m *master, blockage syncrep.Blockage) diagnose.SyncWait {
	g := diagnose.BlockedGroup{Blockage: blockage, Electorate: c.electorate(m), Online: m.sync.record.Online(&m.info), Replicas: m.sync.record.Replicas}
	switch blockage {
	case syncrep.BlockedLeasesWithheld:
		g.Withheld = c.withheldLeases(m)
	case syncrep.BlockedMasterDown:
		g.IsPromoting = m.failover.state == stateWaitPromotion || (c.awaitsLeader(m) && c.lockExtension(m) > 0)
		g.Failover, g.Hold = c.syncFailoverBlocked(m), c.heldBy(m)
	}
	return g.Wait()
}

// syncFailoverBlocked explains why no member can be promoted. It returns the zero value if one can, or if the mode is
// off.
//
// Rule: SY-5.
func (c *Core) syncFailoverBlocked(m *master) diagnose.SyncWait {
	d := c.automaticDecision(m)
	if !m.synchronous() || c.syncCanPromote(d) {
		return diagnose.SyncWait{}
	}
	f := diagnose.BlockedFailover{
		Master: m.name, Record: &m.sync.record, Choice: d.sync,
		FailoverTimeout: m.failoverTimeout, WaitsForBestCopy: m.options.WaitForBestCopy.Set, IsImporting: c.isImporting(m),
	}
	m.eachServer(func(i *instance) {
		server := diagnose.SyncServer{Address: c.replicaName(i.addr), Info: &i.info, InfoText: i.infoText}
		server.IsMisconf = i.connected() && i.link.isMisconf
		f.Servers = append(f.Servers, server)
	})
	if awaited := d.server(d.sync.Awaited); awaited != nil && awaited.replica != nil {
		f.AwaitedName, f.AwaitedRejection = awaited.name, d.reportOf(awaited.replica).Rejection.String()
	}
	if forced := c.manualDecision(m, &failoverRequest{force: true}).chosen(); forced != nil { // the server that FORCE would promote
		f.Forced = c.replicaName(forced.addr)
	}
	return f.Wait()
}

// syncMembers pairs the record with the state in which d has found each member, so that a log line or dry run can list them.
func (d *decision) syncMembers() diagnose.SyncMembers {
	return diagnose.SyncMembers{Record: &d.m.sync.record, Assessment: d.sync.Assessment}
}

// logSyncStatus logs each change of the state. It skips the short blockage that is normal after a new record, a vote
// or the start of SDOWN, so that an ordinary failover logs no false alarm.
func (c *Core) logSyncStatus(m *master) {
	isNewRecord := c.now.Mono < m.sync.recordAt+syncSettleTime
	isNewElection := m.ballot.Unfinished(m.configEpoch) && c.now.Mono < m.ballot.CastAt()+syncrep.RetryPause
	isNewOutage := m.sdown && c.now.Mono < m.sdownSince+syncrep.RetryPause
	settling := isNewRecord || isNewElection || isNewOutage
	s := c.syncStatus(m)
	isWaiting := s.State == status.SyncBlocked || s.State == status.SyncActivating
	unchecked := s.State == status.SyncActive && !m.reportedOnThisConnection() // the master may have restarted
	if unchecked || settling && isWaiting {
		return
	}
	entry := diagnose.NewSyncLogEntry(&s, isWaiting && m.sdown && c.heldBy(m) != nil)
	if entry == m.sync.logged {
		return
	}
	m.sync.logged = entry
	level := event.LevelWarning
	if s.State == status.SyncActive {
		level = event.LevelNotice
	}
	c.logLine(level, entry.Line(m.name))
}

// syncLeaseFields returns the two fields that a lease reply has in synchronous mode. The first is the record under
// which the lease is granted, so that the proxy waits for the members that a leader will read. The second explains a
// refusal.
//
// Rule: SY-3, SY-7.
func (c *Core) syncLeaseFields(m *master, why refusal.Reason) []resp.Value {
	record, reason := "", ""
	if m.synchronous() && m.hasCurrentRecord() {
		record = m.options.SyncRecord
	}
	switch {
	case why == refusal.LeaseSync:
		reason = c.withheldLeases(m).String()
	case why != nil && m.synchronous() && m.sdown: // also after a vote in an election that promoted no server
		reason = c.describeBlockage(m, c.syncBlockage(m, c.syncServers(m, never))).String()
	}
	return []resp.Value{resp.Str(record), resp.Str(reason)}
}

// logOldProxy reports a proxy that gets no lease because it would not wait for replicas.
func (c *Core) logOldProxy(m *master) {
	c.reportProblem(m.link, problems.OldProxy, m.name, "is in synchronous mode, so a proxy of an older version gets no write lease. Upgrade the proxy")
}

// isPartitionedFromMaster reports whether a peer still reaches a master that does not respond to this Sentinel. Only a
// peer's reply from well after the start of SDOWN counts, because the peer may just detect the failure later. Explanations
// use it, in every mode, to tell a network partition from a failed master.
func (c *Core) isPartitionedFromMaster(m *master) bool {
	// Sentinels notice a dead master up to one PING period apart, which is at most a second.
	const detectionSpread = 2 * time.Second
	if !m.sdown || m.odown || c.responds(m) {
		return false
	}
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		isCurrent := p.opinion.RepliedInOutage && !p.sdown && p.opinion.RepliedAt > m.sdownSince+detectionSpread
		return isCurrent && !p.opinion.IsDown
	})
}
