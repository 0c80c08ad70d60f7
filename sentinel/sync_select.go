package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
)

// The leader's part of synchronous mode. Proxies acknowledge nothing from the election on (P-23),
// so every decision here uses only INFO that was requested after it.

// syncAttempt is what a leader has found out. The zero value is nothing.
type syncAttempt struct {
	// required is the lowest offset found to cover every acknowledged write, if bounded. Clients
	// that bypass the proxies keep moving the offsets, so it is kept.
	required int64
	bounded  bool
	replID   string // of the master that reported required, when the master is kept
	nextPoll time.Duration

	// disconnectedOn is the connection on which the master was sent CLIENT KILL, at disconnectedAt (SY-17).
	disconnectedOn LinkID
	disconnectedAt time.Duration

	detachedAt time.Duration // when the first replica's stream was stopped (SY-20); 0 = none was

	basis     syncrep.Basis
	selection syncrep.Selection
	// restoring says that the server which the configuration names was sent the promotion, at restoredAt.
	restoring  bool
	restoredAt time.Duration
}

// usesSyncRules reports whether selectSynchronously decides m's attempt. Until the mode is on,
// a master that is down is replaced as usual.
func (m *master) usesSyncRules() bool {
	if m.synchronous() {
		return true
	}
	keepsMaster := m.failover.kind == ofDispute && m.disputed == never
	return m.sync.target > 0 && keepsMaster && !m.sdown
}

// selectSynchronously keeps the master under a new record, or promotes a server that has every
// acknowledged write.
//
// Rule: SY-5, SY-8, G-54.
func (c *Core) selectSynchronously(m *master) {
	f := &m.failover
	servers := c.syncServers(m, f.electedAt)
	late := c.now.Mono >= c.selectEnd(m)
	// This leader was not elected to replace the master, and its own path can fail within the selection.
	lacksQuorum := f.kind == ofDispute && m.isUnreachableOnlyHere()
	prefersMaster := !f.kind.isManual() && (!m.sdown || lacksQuorum) && !f.sentOne
	switch {
	case f.sync.restoring:
		c.finishRestore(m)
	case prefersMaster && m.mayKeepMaster(&servers[0]):
		c.keepMaster(m, servers, late)
	case prefersMaster && (servers[0].Info == nil || !m.synchronous()):
		// Wait: the master's INFO may yet allow keeping it, and without a record there is no member to promote.
	case c.awaitsMembers(m, servers) && c.now.Mono < f.someEnd():
		// Wait briefly for the remaining members.
	default:
		c.promoteMember(m, servers, late)
	}
	if f.state != stateSelectSlave {
		return
	}
	if c.now.Mono < c.selectEnd(m) {
		c.pollMembers(m)
		return
	}
	if why := c.syncFailoverBlocked(m).String(); why != "" && m.synchronous() {
		c.logLine(event.LevelWarning, "Failover of '"+m.name+"' is blocked: "+why)
	}
	c.noGoodReplica(m)
}

// awaitsMembers reports whether a connected member has yet to reply. It may be the preferred one.
func (c *Core) awaitsMembers(m *master, servers []syncrep.Server) bool {
	for k, r := range m.replicas {
		reachable := (r.connected() || r.reconnecting()) && !r.sdown
		if servers[k+1].Info == nil && reachable && m.sync.isMember(r.addr) {
			return true
		}
	}
	return false
}

// pollMembers asks for INFO faster than an ordinary selection does, because writers are waiting.
func (c *Core) pollMembers(m *master) {
	f := &m.failover
	if c.now.Mono < f.sync.nextPoll {
		return
	}
	if f.sync.nextPoll != 0 { // the election has just asked
		m.eachInstance(c.askAnew)
	}
	f.sync.nextPoll = c.now.Mono + replication.HandoverPoll(c.now.Mono-f.stateSince)
}

// keepMaster ends an election with a new record under the same master. If the replicas do not
// catch up in time, the record stays as it was, which is always safe.
//
// Rule: SY-8.
func (c *Core) keepMaster(m *master, servers []syncrep.Server, late bool) {
	s, a := &m.sync, &m.failover.sync
	if in := servers[0].Info; !a.bounded || a.replID != in.ReplID {
		a.required, a.bounded, a.replID = in.MasterOffset, true, in.ReplID
	}
	next := c.proposeRecord(m, servers)
	if s.target > 0 && c.unsupportedSyncPeer(m) != nil {
		next = s.record
	}
	unchanged := next.SameContent(&s.record)
	ready := !unchanged && next.Covered(servers, a.required) && !c.awaitsAnyReplica(m, servers)
	if ready && !m.synchronous() {
		ready = c.disconnectProxies(m)
	}
	switch {
	case unchanged && !(s.changeNeeded && c.awaitsAnyReplica(m, servers)):
	case ready:
		s.failures = 0
	case !late && (unchanged || s.changeNeeded):
		return
	default:
		next = s.record
		s.retryAt = c.now.Mono + min(syncRetry<<min(s.failures, 8), maxSyncBackoff)
		s.failures++
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	next.Epoch = uint64(m.failover.epoch)
	if !next.On() && !m.synchronous() {
		c.confirmMaster(m) // the mode could not be turned on
		return
	}
	c.logMemberChanges(m, &next)
	c.confirmMaster(m)
	c.adoptRecord(m, next)
}

// disconnectProxies closes the master's client connections before the first record, and reports
// whether that is done. A proxy that cannot reach the Sentinels has no other sign of the change.
//
// Rule: SY-17.
func (c *Core) disconnectProxies(m *master) bool {
	a, cn := &m.failover.sync, &m.link.cmd
	if a.disconnectedOn != cn.id {
		a.disconnectedOn, a.disconnectedAt = cn.id, c.now.Mono
		c.sendNow(cn, pending{is: sendRest, inst: &m.instance}, replication.DisconnectClients(m.rename)[0])
	}
	return m.infoSentAt > a.disconnectedAt
}

// awaitsAnyReplica reports whether a replica may still reply in time to join with the others.
func (c *Core) awaitsAnyReplica(m *master, servers []syncrep.Server) bool {
	for k, r := range m.replicas {
		end := m.failover.someEnd()
		// A distant replica that never replied in time would cause one election after another.
		if !m.sync.isMember(r.addr) && r.info.LinkUp {
			end = m.failover.electedAt + selectAny
		}
		if servers[k+1].Info == nil && r.connected() && !r.sdown && c.now.Mono < end {
			return true
		}
	}
	return false
}

func (c *Core) logMemberChanges(m *master, next *syncrep.Record) {
	if old := &m.sync.record; next.On() && !next.SameContent(old) {
		var names []string
		for _, member := range next.Members {
			names = append(names, member.Name())
		}
		c.logLine(event.LevelNotice, fmt.Sprintf("Synchronous group of '%s' in epoch %d: sync-replicas %d, members %s", m.name, next.Epoch, next.Replicas, strings.Join(names, " ")))
	}
}

// promoteMember promotes the chosen server, if there is one.
//
// Rule: SY-5, SY-11, SY-12.
func (c *Core) promoteMember(m *master, servers []syncrep.Server, late bool) {
	f := &m.failover
	d := c.decision(m)
	f.sync.required, f.sync.bounded, f.sync.replID = d.sync.Required, d.sync.Required >= 0, ""
	if !c.syncCanPromote(d) || d.sync.Basis == syncrep.CatchingUp || c.maintenanceForbids(m, d) {
		return
	}
	// A reply that is still due can make the risk unnecessary.
	risky := d.sync.Basis != syncrep.Complete
	if risky && !late && c.awaitsSyncReply(m, servers) {
		return
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	if !late && c.levelReplicas(m, d, servers) {
		return
	}
	chosen := d.chosen()
	f.sync.basis, f.sync.selection = d.sync.Basis, syncrep.Select(&chosen.info)
	if f.forced {
		f.sync.basis = syncrep.Forced // without votes, proxies may still be acknowledging writes
	}
	c.logSyncChoice(m, d)
	if chosen.replica != nil {
		c.choose(m, chosen.replica)
		return
	}
	f.sync.restoring, f.sync.restoredAt = true, c.now.Mono
	f.notePromotionSent()
	c.sendAlone(&m.instance, replication.Addr{})
}

// levelLimit bounds the wait of levelReplicas. It covers a replica that is slow under load, and is
// short compared with the full sync that it prevents.
const levelLimit = time.Second

// levelReplicas detaches the other member replicas, and reports whether the promotion must wait
// until the chosen one has all that they have. A running master keeps sending expiries and hellos.
//
// Rule: SY-20.
func (c *Core) levelReplicas(m *master, d *decision, servers []syncrep.Server) bool {
	a := &m.failover.sync
	if m.failover.kind.coordinates() {
		return false // the master stops its stream itself
	}
	// While the master sends its stream, a member that is slow to reply may be receiving it too.
	mayStream := d.chosen().info.LinkUp && c.awaitsMembers(m, servers)
	if len(d.sync.Streaming) == 0 && !d.sync.Trails && !mayStream {
		return false
	}
	if a.detachedAt == 0 {
		a.detachedAt = c.now.Mono
	}
	for _, k := range d.sync.Streaming {
		if c.mayDetach(d.server(k)) {
			c.detach(d.server(k), event.LevelNotice, "it cannot get ahead of the new master")
		}
	}
	return c.now.Mono < a.detachedAt+levelLimit
}

func (c *Core) awaitsSyncReply(m *master, servers []syncrep.Server) bool {
	switch {
	case servers[0].Info == nil && c.responds(m):
		return true
	case m.sync.asking && c.conns[m.sync.askedOn] != nil:
		return true
	}
	return c.awaitsMembers(m, servers)
}

// syncCanPromote applies min-good-replicas to a decision. It does not hold back a recovery from restarts.
func (c *Core) syncCanPromote(d *decision) bool {
	if d.replica() != nil && d.sync.Basis == syncrep.Complete {
		return c.enoughGood(d.m)
	}
	return d.chosen() != nil
}

// syncWaitIsOver reports whether an operator has limited the wait for missing members, and it has passed.
//
// Rule: D-8, SY-12.
func (c *Core) syncWaitIsOver(m *master) bool {
	return m.sdown && c.now.Mono-m.sdownSince >= m.bestCopyWait()
}

// syncMaySucceed reports whether an election for m can achieve anything, by the latest INFO.
func (c *Core) syncMaySucceed(m *master) bool {
	if m.mayKeepMaster(&c.syncServers(m, never)[0]) {
		return true
	}
	d := c.automaticDecision(m)
	if c.syncCanPromote(d) {
		return true
	}
	// Offsets read at different times can make every candidate look behind.
	hasStaleInfo := func(r *replica) bool { return !r.sdown && r.connected() && !c.fresh(m, r) }
	return d.sync.Required >= 0 && slices.ContainsFunc(m.replicas, hasStaleInfo)
}

func (c *Core) logSyncChoice(m *master, d *decision) {
	f, chosen := &m.failover, d.chosen()
	p := diagnose.SyncPromotion{
		Master: m.name, Server: c.replicaName(chosen.addr), Members: d.syncMembers(), IsEstimate: d.sync.Estimate, HasAOF: chosen.info.AOFSize != 0,
		SkippedElection: f.forced, IsWaitOver: !f.want.force && c.syncWaitIsOver(m),
	}
	switch f.sync.basis {
	case syncrep.Forced:
		risk, line := p.Forced()
		m.noteRisk(chosen.addr, risk)
		c.logCoded(event.LevelWarning, event.Event{Code: event.LogSyncLossAccepted, Master: m.name, Epoch: uint64(f.epoch)}, line)
	case syncrep.ColdStart:
		risk, line := p.ColdStart()
		if risk != "" {
			m.noteRisk(chosen.addr, risk)
		}
		c.logCoded(event.LevelWarning, event.Event{Code: event.LogSyncColdStart, Master: m.name, Epoch: uint64(f.epoch)}, line)
	case syncrep.DurableMaster:
		c.logLine(event.LevelWarning, fmt.Sprintf("Master %s of '%s' has restarted with appendfsync always, so it has every acknowledged write", p.Server, m.name))
	}
}

// verifyPromotion checks the INFO that shows the chosen server as a master.
//
// Rule: SY-6.
func (c *Core) verifyPromotion(m *master, i *instance) bool {
	kept := m.failover.sync.selection.Kept(&i.info)
	if !kept && i.info.Empty {
		m.sync.emptiedRunID = i.info.RunID // as a master, its INFO no longer shows that
	}
	return kept
}

// recordPromotion gives the new config epoch its record.
//
// Rule: SY-6.
func (c *Core) recordPromotion(m *master, i *instance, a syncAttempt) {
	if a.basis != syncrep.Complete {
		a.required = -1
	}
	c.adoptRecord(m, m.sync.record.Promoted(uint64(m.configEpoch), &syncrep.Server{Addr: m.sync.recordedAddr(i.addr), Info: &i.info}, a.required))
}

// finishRestore ends an attempt that promoted the server which the configuration already names.
func (c *Core) finishRestore(m *master) {
	a := m.failover.sync
	isInfoCurrent := m.reportedOnThisConnection() && m.infoSentAt >= a.restoredAt
	if !isInfoCurrent || m.info.Role != replication.Master {
		return
	}
	if !c.verifyPromotion(m, &m.instance) || !c.confirmLeadOrAbort(m) {
		return
	}
	c.confirmMaster(m)
	c.recordPromotion(m, &m.instance, a)
	m.election.outageOver()
}

// askDurability finds out whether a restarted master's append-only file has every write. The
// record's master is still monitored as a replica if its promotion was never announced.
//
// Rule: SY-10.
func (c *Core) askDurability(m *master) {
	if !m.synchronous() {
		return
	}
	s, member := &m.sync, m.sync.record.Members[0]
	i := m.instanceAt(m.sync.addrOf(member))
	if i == nil || !i.reportedOnThisConnection() || i.link.full() {
		return
	}
	hasRestarted := i.info.RunID != member.RunID
	hasLoadedAOF := i.info.AOFSize != 0 && !i.info.Loading
	wasQueried := s.askedRunID == i.info.RunID && s.askedOn == i.link.cmd.id
	if !hasRestarted || !hasLoadedAOF || wasQueried {
		return
	}
	s.askedRunID, s.askedOn, s.asking = i.info.RunID, i.link.cmd.id, true
	c.sendNow(&i.link.cmd, pending{is: sendDurability, inst: i}, []string{m.rename("CONFIG"), "GET", "*appendfsync*"})
}

func (c *Core) durabilityReply(i *instance, v resp.Value) {
	m := i.of
	if i.link.cmd.id != m.sync.askedOn {
		return // another server has been asked since
	}
	m.sync.asking = false
	c.touch(&m.node)
	settings := map[string]string{}
	for fields := v.Unfold().Elems; len(fields) >= 2; fields = fields[2:] {
		settings[fields[0].Str] = fields[1].Str
	}
	if settings["appendfsync"] == "always" && settings["no-appendfsync-on-rewrite"] != "yes" {
		m.sync.durableRunID = m.sync.askedRunID
	}
}

func (a *syncAttempt) reset() { *a = syncAttempt{} }
