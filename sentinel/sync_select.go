package sentinel

import (
	"slices"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/diagnose"
)

// In synchronous mode, proxies acknowledge a write only after k member replicas have it. The record
// (syncrep.Record) holds k and the member processes, the master first. Only an election changes it.
//
// This file is the elected leader's part. Votes wait for the proxies' leases to end, so no write is acknowledged after
// the election. Every decision here therefore uses only INFO that was requested after it.
// An election that is meant to keep the master and only change the record has the kind attempt.Dispute.

// usesSyncRules reports whether selectSynchronously decides m's attempt: the mode is on, or the attempt is to turn it
// on. Until the mode is on, a master that is down is replaced as usual.
func (m *master) usesSyncRules() bool {
	if m.synchronous() {
		return true
	}
	keepsMaster := m.failover.kind == attempt.Dispute && m.disputedSince == never // no peer announces another master
	return m.sync.target > 0 && keepsMaster && !m.sdown
}

// selectSynchronously runs one step of the leader's selection. It keeps the master under a new record, or promotes a
// server that has every acknowledged write. While neither is possible, it polls the members, and it aborts the attempt
// when the time for the selection has passed.
//
// Rule: SY-5, SY-8, G-54.
func (c *Core) selectSynchronously(m *master) {
	f := &m.failover
	servers := c.syncServers(m, f.electedAt)
	late := c.now.Mono >= c.selectEnd(m)
	// A leader that was elected to keep the master must not replace it only because its own connection has failed.
	lacksQuorum := f.kind == attempt.Dispute && m.isUnreachableOnlyHere()
	prefersMaster := !f.kind.IsManual() && (!m.sdown || lacksQuorum) && !f.promotionWasSent
	switch {
	case f.sync.Restoring: // promoteMember has sent SLAVEOF NO ONE to the configured master
		c.finishRestore(m)
	case prefersMaster && m.mayKeepMaster(&servers[0]):
		c.keepMaster(m, servers, late)
	case prefersMaster && (servers[0].Info == nil || !m.synchronous()):
		// Wait: the master's INFO may yet allow keeping it, and without a record there is no member to promote.
	case c.awaitsMembers(m, servers) && c.now.Mono < f.otherReplicasWaitEnd():
		// Wait briefly for the remaining members.
	default:
		c.promoteMember(m, servers, late)
	}
	if f.state != stateSelectSlave {
		return
	}
	if c.now.Mono < c.selectEnd(m) {
		if f.sync.AdvancePoll(c.now.Mono, f.stateSince) {
			m.eachInstance(c.requestInfoNow)
		}
		return
	}
	if why := c.syncFailoverBlocked(m).String(); why != "" && m.synchronous() {
		c.logLine(event.LevelWarning, "Failover of '"+m.name+"' is blocked: "+why)
	}
	c.abortWithoutReplica(m)
}

// awaitsMembers reports whether a reachable member replica has yet to reply. It may be the best candidate. servers[0] is the
// master, servers[k+1] is m.replicas[k], and Info is nil without a reply since the election.
func (c *Core) awaitsMembers(m *master, servers []syncrep.Server) bool {
	for k, r := range m.replicas {
		reachable := (r.connected() || r.reconnecting()) && !r.sdown
		if servers[k+1].Info == nil && reachable && m.sync.isMember(r.addr) {
			return true
		}
	}
	return false
}

// keepMaster ends an election with a new record under the same master. It first waits until k replicas of the new
// record have the master's offset, so that no acknowledged write loses its copies. If they have not when the selection
// ends (late), it repeats the old record in the new epoch, which is always safe.
//
// Rule: SY-8.
func (c *Core) keepMaster(m *master, servers []syncrep.Server, late bool) {
	s := &m.sync
	required := m.failover.sync.ObserveMaster(servers[0].Info)
	next := c.proposeRecord(m, servers)
	if s.target > 0 && c.unsupportedSyncPeer(m) != nil {
		next = s.record // that peer would ignore a new record
	}
	unchanged := next.SameContent(&s.record)
	ready := !unchanged && next.Covered(servers, required) && !c.awaitsAnyReplica(m, servers)
	if ready && !m.synchronous() {
		ready = c.disconnectProxies(m)
	}
	switch {
	case unchanged && !(s.change.IsNeeded && c.awaitsAnyReplica(m, servers)):
		// There is nothing to change, and no pending reply could alter that.
	case ready:
		s.change.NoteSuccess()
	case !late && (unchanged || s.change.IsNeeded):
		return // wait for replies, or for the replicas to catch up
	default:
		// The change has failed. Repeat the old record and back off.
		next = s.record
		s.change.NoteFailure(c.now.Mono)
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	next.Epoch = uint64(m.failover.epoch)
	if !next.On() && !m.synchronous() {
		c.confirmMaster(m) // the mode could not be turned on
		return
	}
	if next.On() && !next.SameContent(&s.record) {
		c.logLine(event.LevelNotice, diagnose.SyncMembersChanged(m.name, &next))
	}
	c.confirmMaster(m) // ends the attempt, and announces the same address in its epoch
	c.adoptRecord(m, next)
}

// disconnectProxies closes the master's client connections before the first record, and reports whether the master has
// replied to a later INFO, which shows that it has processed the command. A proxy that cannot reach the Sentinels has
// no other sign that the mode has changed.
//
// Rule: SY-17.
func (c *Core) disconnectProxies(m *master) bool {
	a, cn := &m.failover.sync, &m.link.cmd
	if a.BeginDisconnect(c.now.Mono, syncrep.Conn(cn.id)) {
		c.sendNow(cn, pending{kind: sendFollowUp, inst: &m.instance}, replication.DisconnectClients(m.commandName)[0])
	}
	return m.infoSentAt > a.DisconnectedAt
}

// awaitsAnyReplica reports whether a connected replica, member or not, may still reply in time to be part of the new
// record. Waiting for it saves another election.
func (c *Core) awaitsAnyReplica(m *master, servers []syncrep.Server) bool {
	for k, r := range m.replicas {
		end := m.failover.otherReplicasWaitEnd()
		// A distant replica that never replied in time would cause one election after another.
		if !m.sync.isMember(r.addr) && r.info.LinkUp {
			end = m.failover.electedAt + replyWait
		}
		if servers[k+1].Info == nil && r.connected() && !r.sdown && c.now.Mono < end {
			return true
		}
	}
	return false
}

// promoteMember promotes the server that the decision has chosen, or returns so that a later step can try again. late
// means that the time for the selection has passed, which ends the optional waits. The chosen server can be the
// configured master after a restart; finishRestore then completes the attempt.
//
// Rule: SY-5, SY-11, SY-12.
func (c *Core) promoteMember(m *master, servers []syncrep.Server, late bool) {
	f := &m.failover
	d := c.decision(m)
	// Later steps reuse this offset, because clients that bypass the proxies could otherwise keep raising it.
	f.sync.NoteRequired(d.sync.Required)
	// CatchingUp means that the chosen member does not have every acknowledged write yet, and Complete that it does.
	if !c.syncCanPromote(d) || d.sync.Basis == syncrep.CatchingUp || c.maintenanceForbids(m, d) {
		return
	}
	// A reply that is still in flight may allow a choice without any risk of data loss.
	risky := d.sync.Basis != syncrep.Complete
	if risky && !late && c.awaitsSyncReply(m, servers) {
		return
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	if !late && c.detachAndAwaitCatchUp(m, d, servers) {
		return
	}
	chosen := d.chosen()
	basis := d.sync.Basis
	if f.forced {
		basis = syncrep.Forced // without votes, proxies may still be acknowledging writes
	}
	f.sync.NoteChoice(basis, &chosen.info) // verifyPromotion compares the promoted server with this
	c.logSyncChoice(m, d)
	if chosen.replica != nil {
		c.selectForPromotion(m, chosen.replica)
		return
	}
	// The configured master keeps its address, so it only needs SLAVEOF NO ONE, which is sent outside a transaction.
	f.sync.BeginRestore(c.now.Mono)
	f.notePromotionSent()
	c.sendAlone(&m.instance, replication.Addr{})
}

// detachAndAwaitCatchUp detaches the other member replicas from the old master, and reports whether the promotion must wait
// until the chosen one has caught up with them. A replica that is ahead of the new master would need a full sync, and
// a running master keeps replicating expiries and hellos even without clients.
//
// Rule: SY-20.
func (c *Core) detachAndAwaitCatchUp(m *master, d *decision, servers []syncrep.Server) bool {
	if m.failover.kind.Coordinates() {
		return false // the master stops its stream itself
	}
	// While the chosen replica still has a link, a member that has not replied may be receiving the stream too.
	mayStream := d.chosen().info.LinkUp && c.awaitsMembers(m, servers)
	if len(d.sync.Streaming) == 0 && !d.sync.Trails && !mayStream {
		return false
	}
	for _, k := range d.sync.Streaming { // the other members that still receive the old master's stream
		if c.mayDetach(d.server(k)) {
			c.detach(d.server(k), event.LevelNotice, "it cannot get ahead of the new master")
		}
	}
	return m.failover.sync.AwaitCatchUp(c.now.Mono)
}

// awaitsSyncReply reports whether a reply is pending that could change the decision: the INFO of a responding master
// or a member, or the result of queryDurability.
func (c *Core) awaitsSyncReply(m *master, servers []syncrep.Server) bool {
	switch {
	case servers[0].Info == nil && c.responds(m):
		return true
	case m.sync.durability.IsPending && c.conns[LinkID(m.sync.durability.QueriedOn)] != nil:
		return true
	}
	return c.awaitsMembers(m, servers)
}

// syncCanPromote reports whether d has chosen a server that may be promoted. min-good-replicas applies only to an
// ordinary promotion of a replica, so that it cannot block a recovery from restarts.
func (c *Core) syncCanPromote(d *decision) bool {
	if d.replica() != nil && d.sync.Basis == syncrep.Complete {
		return c.hasEnoughGoodReplicas(d.m)
	}
	return d.chosen() != nil
}

// syncWaitIsOver reports whether m has been SDOWN for wait-for-best-copy. The leader then stops waiting for missing members
// and risks losing writes. In synchronous mode bestCopyWait is unlimited by default, so only an operator can allow that.
//
// Rule: D-8, SY-12.
func (c *Core) syncWaitIsOver(m *master) bool {
	return m.sdown && c.now.Mono-m.sdownSince >= m.bestCopyWait()
}

// syncMaySucceed reports whether, by the latest INFO, an election could keep the master or promote a member. No
// election starts otherwise, because it could only fail.
func (c *Core) syncMaySucceed(m *master) bool {
	if m.mayKeepMaster(&c.syncServers(m, never)[0]) {
		return true
	}
	d := c.automaticDecision(m)
	if c.syncCanPromote(d) {
		return true
	}
	// Offsets read at different times can make every candidate look behind.
	hasStaleInfo := func(r *replica) bool { return !r.sdown && r.connected() && !c.hasFreshInfo(m, r) }
	return d.sync.Required >= 0 && slices.ContainsFunc(m.replicas, hasStaleInfo)
}

// logSyncChoice logs a promotion that does not rest on the offsets of running members, and records its risk of data loss.
func (c *Core) logSyncChoice(m *master, d *decision) {
	f, chosen := &m.failover, d.chosen()
	p := diagnose.SyncPromotion{
		Master: m.name, Server: c.replicaName(chosen.addr), Members: d.syncMembers(), IsEstimate: d.sync.Estimate, HasAOF: chosen.info.AOFSize != 0,
		SkippedElection: f.forced, IsWaitOver: !f.manualOptions.force && c.syncWaitIsOver(m),
	}
	switch f.sync.Basis {
	case syncrep.Forced: // nothing shows that it has every acknowledged write
		risk, line := p.Forced()
		m.noteRisk(chosen.addr, risk)
		c.logCoded(event.LevelWarning, event.Event{Code: event.LogSyncLossAccepted, Master: m.name, Epoch: uint64(f.epoch)}, line)
	case syncrep.ColdStart: // more than k members have restarted, and it has the best copy of those that respond
		risk, line := p.ColdStart()
		if p.IsColdStartRisky() {
			m.noteRisk(chosen.addr, risk)
		}
		c.logCoded(event.LevelWarning, event.Event{Code: event.LogSyncColdStart, Master: m.name, Epoch: uint64(f.epoch)}, line)
	case syncrep.Complete:
		if d.sync.IsCleanStop {
			c.logLine(event.LevelWarning, p.CleanStop())
		}
	case syncrep.DurableMaster: // the master has restarted with appendfsync always, so its file has every write
		c.logLine(event.LevelWarning, p.DurableMaster())
	}
}

// verifyPromotion reports whether i, whose INFO now shows role:master, is still the selected process with the selected
// data. It may have restarted or begun a full sync between the selection and the promotion.
//
// Rule: SY-6.
func (c *Core) verifyPromotion(m *master, i *instance) bool {
	kept := m.failover.sync.Selection.Kept(&i.info)
	if !kept && i.info.Empty {
		m.sync.emptiedRunID = i.info.RunID // once it is a master, its INFO does not show that it lost its data
	}
	return kept
}

// recordPromotion adopts the record of the new config epoch, with i as its master. If the members' offsets showed that i has
// every write, the record keeps the previous replication ID, so members that still have it count in the next failover.
//
// Rule: SY-6.
func (c *Core) recordPromotion(m *master, i *instance, a syncrep.Attempt) {
	c.adoptRecord(m, m.sync.record.Promoted(uint64(m.configEpoch), &syncrep.Server{Addr: m.sync.recordedAddr(i.addr), Info: &i.info}, a.Inherited()))
}

// finishRestore ends an attempt that promoted the configured master itself, once INFO requested after the promotion
// confirms it. The address stays the same, so only the epoch and the record change.
func (c *Core) finishRestore(m *master) {
	a := m.failover.sync
	isInfoCurrent := m.reportedOnThisConnection() && m.infoSentAt >= a.RestoredAt
	if !isInfoCurrent || m.info.Role != replication.Master {
		return
	}
	if !c.verifyPromotion(m, &m.instance) || !c.confirmLeadOrAbort(m) {
		return
	}
	c.confirmMaster(m)
	c.recordPromotion(m, &m.instance, a)
	m.election.ResetBackoff()
}

// queryDurability queries the appendfsync settings of the record's master after it has restarted. With appendfsync always,
// its file has every acknowledged write, so it can stay the master if too few members have kept their data. The server is
// looked up by address, because it is still monitored as a replica if its promotion was never announced.
//
// Rule: SY-10.
func (c *Core) queryDurability(m *master) {
	if !m.synchronous() {
		return
	}
	member := m.sync.record.Members[0]
	i := m.instanceAt(m.sync.addrOf(member))
	if i == nil || !i.reportedOnThisConnection() || i.link.isFull() {
		return
	}
	if m.sync.durability.BeginQuery(member, &i.info, syncrep.Conn(i.link.cmd.id)) {
		c.sendNow(&i.link.cmd, pending{kind: sendDurability, inst: i}, []string{m.commandName("CONFIG"), "GET", "*appendfsync*"})
	}
}

// durabilityReply handles the reply to queryDurability, on which a promotion may wait.
func (c *Core) durabilityReply(i *instance, v resp.Value) {
	if i.of.sync.durability.NoteReply(syncrep.Conn(i.link.cmd.id), v) {
		c.touch(&i.of.node)
	}
}
