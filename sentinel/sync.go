package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/refusal"
)

// In synchronous mode, proxies acknowledge a write only after k member replicas have it. The record
// (syncrep.Record) holds k and the member processes, the master first. Only an election changes it.
// A proxy sends writes only under a lease from the Sentinels. A notice carries a Sentinel's setting and record to a peer.
//
// This file stores a master's record and decides when it must change. sync_peers.go shares it, sync_select.go is the
// leader's part, and sync_status.go reports it. Package syncrep has the rules, and docs/spec/sync.md specifies them.

const (
	// minAbsenceGrace allows for replicas that reconnect and acknowledge once a second.
	minAbsenceGrace = 3 * time.Second
	// joinPoll is how often a replica is polled while only its rewrite keeps it from joining.
	joinPoll = 200 * time.Millisecond
)

// syncState is a master's synchronous mode. The zero value is a mode that was never on.
type syncState struct {
	record   syncrep.Record
	recordAt time.Duration // when this process adopted or loaded the record
	target   int           // the k that results from the settings of all Sentinels
	lowered  bool          // SENTINEL SET has reduced this Sentinel's setting
	// asyncUntil is the expiry of the last lease that this Sentinel granted before the mode was on.
	asyncUntil time.Duration
	forgotten  []replication.Addr // members that SENTINEL FORGET has named

	attendance syncrep.Attendance
	spansHosts bool // the cached result of master.spansHosts
	repair     syncrep.RepairPlan
	change     syncrep.ChangeSchedule
	durability syncrep.Durability

	emptiedRunID string // a process that was found empty when it was promoted
	exitedRunID  string // the latest master process whose supervisor has reported its exit

	sharedLoginUntil time.Duration // until then, an embedded proxy is assumed to use this Sentinel's login

	logged diagnose.SyncLogEntry // the status that was last logged
	next   time.Duration         // when stepSync is due
}

// synchronous reports whether m's failovers follow the rules of synchronous mode.
func (m *master) synchronous() bool { return m.sync.record.On() }

// wantsSync reports whether the mode is on, or a Sentinel's sync-replicas setting requests an election to turn it on.
func (m *master) wantsSync() bool {
	return m.synchronous() || m.sync.target > 0 || m.options.SyncReplicas > 0
}

// hasCurrentRecord reports whether m's record is that of its config epoch. Hellos carry only the
// epoch and the address, so the two can arrive separately.
func (m *master) hasCurrentRecord() bool { return m.sync.record.Epoch == uint64(m.configEpoch) }

// replacedInRecord reports whether a record that is newer than m's configuration names another master process. If the
// leader that wrote the record stopped before it announced the promotion, this lasts until the next election.
func (m *master) replacedInRecord() bool {
	record := &m.sync.record
	if !record.On() || record.Epoch <= uint64(m.configEpoch) {
		return false
	}
	return m.info.RunID != record.Members[0].RunID
}

// stepSync does the periodic work of synchronous mode for m: it combines the Sentinels' settings, tests and repairs
// the servers, decides whether the record must change, and exchanges it with the peers. It starts no election itself;
// the election schedule reads syncChangeTime.
func (c *Core) stepSync(m *master) {
	s := &m.sync
	c.reviewForgotten(m) // completes or cancels the removals that SENTINEL FORGET has begun
	s.next = farAway
	if m.shard != nil {
		return // cluster shards do not support the mode
	}
	// Without a setting of its own, this Sentinel may still have to log the end of the mode or follow a peer's setting.
	if !m.wantsSync() && !s.logged.IsOn && !m.peerWantsSync() {
		return
	}
	if target := c.syncTarget(m); target != s.target {
		s.target = target
		s.change.ResetBackoff()
		c.rescheduleAfterSyncChange(m)
	}
	s.spansHosts = m.spansHosts()
	m.rememberPriorities() // a replica's INFO no longer shows its priority once it is promoted
	c.monitorMembers(m)    // a failover needs the offset of each member
	c.queryDurability(m)   // whether a restarted master has every write in its file
	c.testServers(m)       // the ACL permissions and settings that the mode needs
	c.resyncUpgraded(m)    // forces a full sync of replicas that may have skipped commands
	c.repairRejecting(m)   // does the same for replicas that have rejected commands
	if m.synchronous() {   // track absent members, which the next record may drop
		s.attendance.Observe(&s.record, c.syncServers(m, s.recordAt), c.now.Mono, m.absenceGrace())
	}
	s.change.Observe(c.now.Mono, c.needsSyncChange(m))
	c.sendNotices(m)
	c.logSyncStatus(m)
}

// rescheduleAfterSyncChange reschedules everything that depends on the record or the settings, and makes the next notice to each
// peer urgent.
func (c *Core) rescheduleAfterSyncChange(m *master) {
	m.eachInstance(func(i *instance) { c.touch(i) })
	for _, p := range m.peers {
		p.sync.Hurry()
	}
	if m.leases != nil {
		c.touch(m.leases)
	}
	c.touch(&m.node)
}

// adoptRecord replaces m's record with a newer one and has it saved. It polls the servers again, because INFO that
// predates a record cannot show whether a server is still the process that the record names.
//
// Rule: SY-2.
func (c *Core) adoptRecord(m *master, record syncrep.Record) {
	s := &m.sync
	if !s.record.On() {
		s.asyncUntil = c.leasedUntil(m) // until then, a proxy may acknowledge writes without replicas
	}
	c.acceptJoined(m, &record) // a new member is no longer marked as lacking commands
	s.attendance.Adopt(&s.record, &record, c.now.Mono)
	s.record, s.recordAt = record, c.now.Mono
	s.change.IsNeeded, s.emptiedRunID = false, ""
	m.options.SyncRecord = record.String()
	m.failover.sync.Reset() // its offsets belong to the previous record
	c.adoptEpoch(quorum.Epoch(record.Epoch), m)
	c.markMasterChanged(m)
	c.rescheduleAfterSyncChange(m)
	m.eachInstance(c.requestInfoNow)
	c.touch(m.link)            // the reconnection delay depends on the mode
	c.updateSDown(&m.instance) // syncDownTime depends on the record
}

// monitorMembers starts monitoring each member replica of the record, even one that the master has never listed to this
// Sentinel. A failover needs the offsets of the members, and the master may be down by then.
func (c *Core) monitorMembers(m *master) {
	if !m.hasCurrentRecord() || m.failover.state != stateNone {
		return
	}
	for _, member := range m.sync.record.Members {
		addr := m.sync.addrOf(member)
		known := addr.Same(m.addr) || member.RunID == m.runID || m.findReplica(addr) != nil ||
			slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.runID == member.RunID })
		isRecordedMaster := member == m.sync.record.Members[0]
		// A forgotten member counts for a failover, so it is polled again while the master is down.
		staysForgotten := m.isForgotten(addr) && !m.sdown
		if known || isRecordedMaster || staysForgotten {
			continue
		}
		host := member.Addr.Host
		if !c.resolveHostnames {
			host = member.Addr.Shown(false)
		}
		c.addListedReplica(m, replication.Reported{Host: host, Port: member.Addr.Port})
	}
}

// syncServers returns the facts that package syncrep needs about m (index 0) and its replicas (index k+1 for
// m.replicas[k]). A server's Info is nil unless it has replied on its current connection to a request sent at or after
// since: an older reply may come from a previous process or lack acknowledged writes.
func (c *Core) syncServers(m *master, since time.Duration) []syncrep.Server {
	describe := func(i *instance) syncrep.Server {
		wasPromotedEmpty := i.info.Empty && i.role == replication.Master && i.info.RunID == m.sync.emptiedRunID
		s := syncrep.Server{Addr: m.sync.recordedAddr(i.addr), Version: i.process.Version, Discarded: i.info.Discarded() || wasPromotedEmpty}
		// SDOWN does not mean unresponsive here, because a master is also SDOWN after a restart.
		responds := i.link.silence(c) <= m.downAfter || i.infoAt+m.downAfter >= c.now.Mono
		isCurrent := i.reportedOnThisConnection() && i.infoSentAt >= since
		isValid := !i.infoError && i.info.RunID != ""
		if responds && isCurrent && isValid {
			s.Info, s.Durable = &i.info, i.info.RunID == m.sync.durability.DurableRunID
		}
		if s.Info != nil && m.sdown {
			s.Copy = m.copies.history.Locate(s.Info) // ranks the copies if more than k members have restarted
		}
		return s
	}
	servers := append(make([]syncrep.Server, 0, 1+len(m.replicas)), describe(&m.instance))
	stalled := syncrep.Stalled(m.infoText, m.absenceGrace())
	for _, r := range m.replicas {
		s := describe(&r.instance)
		s.Addr.Host = c.listedHost(m, r)
		// Discarded means that it has flushed its data for a full sync that did not finish.
		s.Discarded = s.Discarded || s.Info != nil && !r.record.Holds(s.Info, s.Info.ReplID) && !s.Info.Loading
		s.Stopped = !r.connected() && r.link.refusals.Count > 0
		s.Incomplete = c.isIncomplete(&r.instance)
		s.StaleFile = r.hasOutdatedFiles()
		s.Unwanted = c.candidateSetting(r) == names.CandidateNever && !r.process.doubt.stayedOut // it must leave the record
		s.Rejecting, s.StoppedGroup = r.isRejecting(), r.process.doubt.rejections.StoppedGroup
		s.FlushesEarly = r.process.fitness.EarlyFlush != ""
		s.Stalled = slices.ContainsFunc(stalled, s.Addr.Same)
		// A member must be promotable and reconfigurable, and each role change runs CLIENT KILL.
		s.Excluded = c.candidateSetting(r) == names.CandidateNever || c.mustNotReconfigure(r) || r.isClusterNode() || r.process.fitness.KillDenied
		servers = append(servers, s)
	}
	return servers
}

// listedHost returns the host under which the master's INFO lists r. The record must use that spelling, because
// proxies look members up in that list. The list may have an announced host name for a server that this Sentinel knows
// by its IP or by another name.
//
// Rule: SY-8.
func (c *Core) listedHost(m *master, r *replica) string {
	if m.infoEntryOf(r) != nil {
		return r.addr.Host
	}
	for _, listed := range m.info.Replicas {
		if addr, ok := c.cachedAddress(listed.Host, listed.Port); ok && addr.Same(r.addr) {
			return listed.Host
		}
	}
	return r.addr.Host
}

// mayKeepMaster reports whether the record can change without a promotion; s describes the master. While the mode is
// on, only the record's own master process is known to have every acknowledged write. Before that, any working master
// qualifies if it permits CLIENT KILL, which the leader needs to disconnect asynchronous proxies.
func (m *master) mayKeepMaster(s *syncrep.Server) bool {
	if m.sdown || m.isClusterNode() {
		return false
	}
	if m.synchronous() {
		return m.sync.record.Intact(s)
	}
	return s.Info != nil && s.Info.Role == replication.Master && !s.Info.Loading && !m.process.fitness.KillDenied
}

// proposeRecord returns the record that m should have, without an epoch, which only an election can assign.
func (c *Core) proposeRecord(m *master, servers []syncrep.Server) syncrep.Record {
	s := &m.sync
	next := c.proposeMembers(m, s.target, servers)
	if s.record.On() && s.target > s.record.Replicas && !next.Covered(servers, 0) {
		return c.proposeMembers(m, s.record.Replicas, servers) // too few replicas for the higher k, but the members may still change
	}
	return next
}

// proposeMembers returns a record for k that adds replicas in sync, and drops absent or forgotten members if enough remain.
func (c *Core) proposeMembers(m *master, k int, servers []syncrep.Server) syncrep.Record {
	s := &m.sync
	return s.attendance.Propose(&s.record, k, servers, s.forgotten, c.now.Mono)
}

// awaitsRewriteToJoin reports whether i is in sync but cannot become a member until the rewrite of its append-only
// file ends. The group tolerates one failure fewer until then, so such a replica is polled more often.
//
// Rule: SY-8.
func (i *instance) awaitsRewriteToJoin() bool {
	if !i.of.synchronous() || !i.info.RewritingAOF || !i.info.LinkUp || i.info.Priority == 0 {
		return false
	}
	return !i.of.sync.record.HasProcess(i.info.RunID)
}

// absenceGrace returns how long a member may be disconnected from m, or acknowledge nothing, before it is removed from
// the record.
//
// Rule: SY-16.
func (m *master) absenceGrace() time.Duration { return max(m.downAfter, minAbsenceGrace) }

// needsSyncChange reports whether an election is needed to give m another record.
//
// Rule: SY-8.
func (c *Core) needsSyncChange(m *master) bool {
	s := &m.sync
	switch {
	case !m.wantsSync() || m.sdown:
		return false
	case m.synchronous() && !m.hasCurrentRecord():
		return true // no lease is granted without a record for the config epoch
	case s.target > 0 && c.unsupportedSyncPeer(m) != nil:
		return false // that peer would ignore the record
	}
	servers := c.syncServers(m, s.recordAt)
	if !m.mayKeepMaster(&servers[0]) {
		return false
	}
	next := c.proposeRecord(m, servers)
	// An election pauses the clients, and fails if the remaining members lag.
	return !next.SameContent(&s.record) && next.Covered(servers, m.checkpoints.Due())
}

// olderMember returns a member replica whose version cannot follow the master's, or nil. Such a replica acknowledges
// commands that it does not know and has skipped, so its acknowledgement proves nothing.
//
// Rule: SY-15.
func (c *Core) olderMember(m *master) *instance {
	differs := func(r *replica) bool { return r.process.Version != m.process.Version }
	if !slices.ContainsFunc(m.replicas, differs) { // a fast path, because each lease request calls this
		return nil
	}
	return m.syncInstance(m.sync.record.OlderMember(c.syncServers(m, never)))
}

// syncInstance returns the instance with index k in the result of syncServers, or nil for -1.
func (m *master) syncInstance(k int) *instance {
	switch {
	case k < 0:
		return nil
	case k == 0:
		return &m.instance
	}
	return &m.replicas[k-1].instance
}

// syncChangeTime returns when this Sentinel may start an election for another record. It returns farAway if no change
// is needed or too few Sentinels are reachable to win.
func (c *Core) syncChangeTime(m *master) time.Duration {
	s := &m.sync
	if !s.change.IsNeeded || c.usableSentinels(m) < quorum.Need(m.voters(), m.options.Quorum) {
		return farAway
	}
	return s.change.Start(m.synchronous() && !m.hasCurrentRecord())
}

// syncDownTime returns since when the master counts as SDOWN although it may respond, because it has restarted or been
// replaced. The result never means that the current SDOWN continues, and farAway that no such rule applies. Waiting
// for down-after would give a restarted master time to overwrite its replicas.
//
// Rule: SY-10, M-1.
func (m *master) syncDownTime() time.Duration {
	s, in := &m.sync, &m.info
	switch {
	case m.infoAt == never || in.RunID == "":
		return farAway
	case m.failover.state == stateReconfSlaves && !m.sdown:
		return farAway // the record already names the promoted server, so the run IDs are expected to differ
	case !m.synchronous() && m.awaitsRole(in):
		return m.infoAt // it has restarted as a replica, and only a failover makes it a master again
	case !m.synchronous():
		return farAway
	case m.sdown && !m.reportedOnThisConnection() && !m.keptByNewRecord():
		return never // a reply to PING may come from a new process, so SDOWN lasts until INFO shows the run ID
	case in.RunID == s.record.Members[0].RunID:
		return farAway
	}

	// The server is not the record's master process. INFO that predates the record does not prove that.
	isInfoCurrent := m.infoSentAt >= s.recordAt
	switch {
	case m.hasCurrentRecord() && isInfoCurrent:
		return m.infoAt // it has restarted
	case m.sdown && s.record.Epoch >= uint64(m.configEpoch) && !s.addrOf(s.record.Members[0]).Same(m.addr):
		return m.infoAt // the record of its replacement has arrived before the switch, which must not end SDOWN
	case m.replacedInRecord() && isInfoCurrent && !s.record.HasProcess(in.RunID):
		return m.infoAt // it has restarted after a promotion that was never announced
	}
	return farAway
}

// keptByNewRecord reports whether a record adopted during this SDOWN names the master process that has replied during
// it. SDOWN may then end without INFO on a new connection. Otherwise it would outlast the recovery, because the leader
// that wrote the record has also closed this Sentinel's connections to the master.
func (m *master) keptByNewRecord() bool {
	s := &m.sync
	return s.recordAt > m.sdownSince && m.infoAt >= m.sdownSince && m.info.RunID == s.record.Members[0].RunID
}

// awaitsRole reports whether a server of m has started as a replica so that the Sentinels assign its
// role. A supervisor starts it as a replica of the placeholder address 127.0.0.1:1. In synchronous mode, any replica that
// has never had a link counts too. In asynchronous mode, another source may be an operator's choice.
//
// Rule: M-1.
func (m *master) awaitsRole(in *replication.Info) bool {
	if membership.Unassigned(in) && !in.Loading {
		return true
	}
	return in.StartedAsReplica() && m.wantsSync()
}

// ensureSafeToRepoint reports whether this Sentinel may point r to m's master. If the record lacks a recent
// confirmation, it requests one from the peers.
//
// Repointing erases a member's data if the record is outdated or never reaches a majority. A promotion that this
// Sentinel missed has closed its connections to the server, so a confirmation that is newer than the connection rules
// that out.
//
// Rule: SY-13.
func (c *Core) ensureSafeToRepoint(m *master, r *replica) bool {
	if !m.synchronous() {
		return true
	}
	if !r.reportedOnThisConnection() {
		return false // its role may have changed since its last INFO
	}
	if m.failover.state == stateReconfSlaves {
		return c.ensureRecordConfirmed(m, r.link.cmd.dialedAt)
	}
	// Outside its own failover, this Sentinel must also rule out that the master has restarted, and that
	// r's last change of role was a promotion by another leader.
	intact := m.reportedOnThisConnection() && m.sync.record.Intact(&syncrep.Server{Info: &m.info})
	return intact && c.ensureRecordConfirmed(m, max(r.roleSince, r.upstreamSince, r.link.cmd.dialedAt))
}

// joinsImmediately reports whether r may be pointed to m without the usual delay, because it was started as a replica
// that waits for its role. The delay protects a change by an operator or another leader, so it still applies if r follows
// another known replica, if this process has followed the master before, or if no majority confirms the master's address.
//
// Rule: SY-11.
func (c *Core) joinsImmediately(m *master, r *replica) bool {
	return m.awaitsRole(&r.info) && m.sourceReplicaOf(r) == nil && r.runID != r.followedAs && c.isConfirmedByMajority(m)
}

// checkSyncSetting returns the error reply if SENTINEL SET must not raise sync-replicas to k. Proxies hold all
// commands while a setting cannot be met, so accepting it would cause an outage. The obstacles are a cluster node, a peer
// without the mode, too few promotable replicas and, while the mode is off, a server that has failed a test of testServer.
//
// Rule: SY-1.
func (c *Core) checkSyncSetting(m *master, k int) error {
	setting := diagnose.SyncSetting{Master: m.name, Wanted: k, IsClusterNode: m.isClusterNode(), Peer: c.describeUnsupportedPeer(m)}
	for _, r := range m.replicas {
		if c.mayJoin(&r.instance) {
			setting.Promotable++
		}
	}
	if !m.synchronous() {
		setting.Unfit, setting.BarrierDenied = c.unfitServer(m, c.mayJoin), c.serverDenyingBarrier(m)
	}
	return setting.Check()
}

// applySyncSetting validates the value of sync-replicas that SENTINEL SET has just stored, and returns the reason for a
// refusal, or nil. On a refusal it restores the previous value, before. Only an increase can be refused, so an operator
// can always lower the setting of a blocked group.
func (c *Core) applySyncSetting(m *master, before int) refusal.Reason {
	k := m.options.SyncReplicas
	inForce := max(before, m.sync.record.Replicas)
	if err := c.checkSyncSetting(m, k); k > inForce && err != nil {
		m.options.SyncReplicas = before
		return refusal.Quoted(err.Error())
	}
	m.sync.lowered = k < inForce // peers learn that an operator wants the lower k
	c.rescheduleAfterSyncChange(m)
	return nil
}

// isProxyTooOld reports whether a proxy must get no lease because it predates the mode and would not wait for
// replicas. A proxy shows its support by the suffix of its holder name.
//
// Rule: SY-7.
func (m *master) isProxyTooOld(holder string) bool {
	return m.wantsSync() && !strings.HasSuffix(holder, syncrep.HolderSuffix)
}

// noteSharedLogin records that an embedded proxy uses this Sentinel's login, so that SENTINEL SET also tests the
// commands that the proxy needs.
func (s *syncState) noteSharedLogin(now time.Duration) { s.sharedLoginUntil = now + leaseDemandWindow }
