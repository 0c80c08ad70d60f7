package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/resp"
	"gosentinel/internal/syncrep"
	"gosentinel/replication"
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

	chosen    syncChoice
	selection syncrep.Selection
	// restoring says that the server which the configuration names was sent the promotion, at restoredAt.
	restoring  bool
	restoredAt time.Duration
}

// syncChoice is a server to promote: an index in syncServers, or -1.
type syncChoice struct {
	server   int
	recovery syncrep.Recovery
	forced   bool // nothing shows that it has every acknowledged write
}

// usesSyncRules reports whether selectSynchronously decides m's attempt. Until the mode is on,
// a master that is down is replaced as usual.
func (m *master) usesSyncRules() bool {
	return m.synchronous() || m.sync.target > 0 && m.failover.kind == ofDispute && m.disputed == never
}

// selectSynchronously keeps the master under a new record, or promotes a server that has every
// acknowledged write.
//
// Rule: SY-5, SY-8.
func (c *Core) selectSynchronously(m *master) {
	f := &m.failover
	servers := c.syncServers(m, f.electedAt)
	late := c.now.Mono >= c.selectEnd(m)
	unasked := !f.kind.isManual() && !m.sdown && !f.sentOne
	switch {
	case f.sync.restoring:
		c.finishRestore(m)
	case unasked && m.mayKeepMaster(&servers[0]):
		c.keepMaster(m, servers, late)
	case unasked && (servers[0].Info == nil || !m.synchronous()), c.awaitsMembers(m, servers) && c.now.Mono < f.someEnd():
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
	if why := c.syncFailoverBlocked(m); why != "" && m.synchronous() {
		c.logLine(LevelWarning, "Failover of '"+m.name+"' is blocked: "+why)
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
	if !c.proceed(m) {
		return
	}
	if next.Epoch = uint64(m.failover.epoch); !next.On() && !m.synchronous() {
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
		if servers[k+1].Info == nil && r.connected() && !r.sdown && c.now.Mono < m.failover.someEnd() {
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
		c.logLine(LevelNotice, fmt.Sprintf("Synchronous group of '%s' in epoch %d: sync-replicas %d, members %s", m.name, next.Epoch, next.Replicas, strings.Join(names, " ")))
	}
}

// promoteMember promotes the chosen server, if there is one.
//
// Rule: SY-5, SY-11, SY-12.
func (c *Core) promoteMember(m *master, servers []syncrep.Server, late bool) {
	f := &m.failover
	a := m.sync.record.Assess(servers)
	if f.sync.bounded && f.sync.replID == "" && (a.Required < 0 || f.sync.required < a.Required) {
		a.Required = f.sync.required
	}
	f.sync.required, f.sync.bounded, f.sync.replID = a.Required, a.Required >= 0, ""
	choice := c.syncChoice(m, &a, servers, &f.want)
	// What is missing may still reply, and then nothing needs to be risked.
	masterMayReply := servers[0].Info == nil && m.connected() && m.link.silence(c) <= m.downAfter
	risky := choice.forced || choice.recovery != syncrep.NoRecovery
	waits := risky && !late && (masterMayReply || c.awaitsMembers(m, servers))
	if choice.server < 0 || waits || !c.proceed(m) {
		return
	}
	choice.forced = choice.forced || f.forced // without votes, proxies may still be acknowledging writes
	f.sync.chosen, f.sync.selection = choice, syncrep.Select(servers[choice.server].Info)
	c.logSyncChoice(m, &a, servers)
	if choice.server > 0 {
		c.choose(m, m.replicas[choice.server-1])
		return
	}
	f.sync.restoring, f.sync.restoredAt, f.sentOne = true, c.now.Mono, true
	c.sendAlone(&m.instance, hostAddr{})
}

// syncChoice picks the server to promote from an assessment of servers.
func (c *Core) syncChoice(m *master, a *syncrep.Assessment, servers []syncrep.Server, want *failoverRequest) syncChoice {
	record, l := &m.sync.record, c.decision(m).Limits
	// The configured server itself is a choice if it is not the working master, such as after a restart.
	allowed := func(k int) bool {
		if k == 0 {
			return want.to.Port == 0 && !want.coordinated && !record.Intact(&servers[0]) && m.connected() && m.link.silence(c) <= m.downAfter
		}
		return replication.Reject(c.syncCandidate(m.replicas[k-1], want), l) == ""
	}
	best := -1
	for k := range servers {
		if a.Complete(k) && allowed(k) && (best < 0 || c.betterMember(m, servers, want, k, best)) {
			best = k
		}
	}
	if best >= 0 && (best == 0 || c.enoughGood(m)) {
		return syncChoice{server: best}
	}
	if k, why := record.Recover(a, servers); k >= 0 && allowed(k) {
		return syncChoice{server: k, recovery: why}
	}
	if !want.force && !c.syncWaitIsOver(m) {
		return syncChoice{server: -1}
	}
	better := func(k, other int) bool { return c.betterMember(m, servers, want, k, other) }
	best = record.LeastLoss(servers, allowed, better)
	if best >= 0 && !want.force && servers[best].Info.Empty {
		return syncChoice{server: -1}
	}
	return syncChoice{server: best, forced: true}
}

// syncWaitIsOver reports whether an operator has limited the wait for missing members, and it has passed.
//
// Rule: D-8, SY-12.
func (c *Core) syncWaitIsOver(m *master) bool {
	return m.sdown && c.now.Mono-m.sdownSince >= m.bestCopyWait()
}

// betterMember compares two servers that both have every acknowledged write. One that is a master
// already comes first, because clients that bypass the proxies may have written to it.
func (c *Core) betterMember(m *master, servers []syncrep.Server, want *failoverRequest, k, other int) bool {
	isMaster := func(k int) bool { return servers[k].Info.Role == replication.Master }
	if isMaster(k) != isMaster(other) || other == 0 {
		return isMaster(k) || !isMaster(other)
	}
	if servers[k].StaleFile != servers[other].StaleFile {
		return servers[other].StaleFile
	}
	// Writes resume only with enough replicas that can follow its version (SY-15).
	record := &m.sync.record
	hasFollowers := func(k int) bool { return record.Followers(servers, k) >= record.Replicas }
	if hasFollowers(k) != hasFollowers(other) {
		return hasFollowers(k)
	}
	return replication.Better(c.syncCandidate(m.replicas[k-1], want), c.syncCandidate(m.replicas[other-1], want))
}

// syncCandidate describes r without the estimates of its data, which the record makes unnecessary.
func (c *Core) syncCandidate(r *replica, want *failoverRequest) replication.Candidate {
	candidate := c.candidate(r, want)
	candidate.LinkDown = 0
	return candidate
}

// syncBar says why r cannot be promoted whatever the other members report, or returns "".
func (c *Core) syncBar(r *replica, a *syncrep.Assessment, servers []syncrep.Server, want *failoverRequest) string {
	m := r.of
	k := 1 + slices.Index(m.replicas, r)
	if recovered, _ := m.sync.record.Recover(a, servers); want.force || recovered == k || c.syncWaitIsOver(m) {
		return ""
	}
	switch report := a.Of(k); {
	case report == nil:
		return "it is not a member of the synchronous group"
	case report.Standing != syncrep.Valid && report.Standing != syncrep.Unreachable:
		return "it " + report.Standing.Describe()
	case servers[k].StaleFile && !m.sdown:
		return "it is rewriting its append-only file after a full sync"
	case m.sdown && a.Required < 0:
		return "too few members respond to show that it has every acknowledged write"
	}
	return ""
}

// syncMaySucceed reports whether an election for m can achieve anything, by the latest INFO.
func (c *Core) syncMaySucceed(m *master) bool {
	servers := c.syncServers(m, never)
	a := m.sync.record.Assess(servers)
	if m.mayKeepMaster(&servers[0]) || c.syncChoice(m, &a, servers, &failoverRequest{}).server >= 0 {
		return true
	}
	// Offsets read at different times can make every candidate look behind.
	return a.Required >= 0 && slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.connected() && !c.fresh(m, r) })
}

// refuseSyncFailover is the reply to SENTINEL FAILOVER of a master that is down, if no server can be promoted.
//
// Rule: SY-12.
func (c *Core) refuseSyncFailover(m *master, want *failoverRequest) string {
	servers := c.syncServers(m, never)
	a := m.sync.record.Assess(servers)
	switch {
	case c.syncChoice(m, &a, servers, want).server >= 0:
		return ""
	case want.force:
		return textNoGoodReplica
	}
	return "NOGOODSLAVE The failover is blocked in synchronous mode: " + c.syncFailoverBlocked(m)
}

func (c *Core) logSyncChoice(m *master, a *syncrep.Assessment, servers []syncrep.Server) {
	choice := m.failover.sync.chosen
	name := replication.Join(servers[choice.server].Addr.Host, servers[choice.server].Addr.Port)
	switch {
	case choice.forced:
		why := c.syncShortfall(m, a)
		if m.failover.forced {
			why = "the other Sentinels have not voted, so proxies may still be writing to the master"
		}
		cause := "with FORCE"
		if !m.failover.want.force && c.syncWaitIsOver(m) {
			cause = "after wait-for-best-copy"
		}
		c.logCoded(LevelWarning, Event{Code: LogSyncLossAccepted, Master: m.name, Epoch: uint64(m.failover.epoch)},
			fmt.Sprintf("Failover of '%s' %s promotes %s, and acknowledged writes may be lost: %s", m.name, cause, name, why))
	case choice.recovery == syncrep.ColdStart:
		which := "All members"
		if a.Valid > 0 {
			which = fmt.Sprintf("%d of the %d members", len(a.Reports)-a.Valid, len(a.Reports))
		}
		c.logCoded(LevelWarning, Event{Code: LogSyncColdStart, Master: m.name, Epoch: uint64(m.failover.epoch)},
			fmt.Sprintf("%s of '%s' have restarted. Promoting %s, which has the most recent data; writes that no member still has are lost", which, m.name, name))
	case choice.recovery == syncrep.DurableMaster:
		c.logLine(LevelWarning, fmt.Sprintf("Master %s of '%s' has restarted with appendfsync always, so it has every acknowledged write", name, m.name))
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
	if a.chosen.forced || a.chosen.recovery != syncrep.NoRecovery {
		a.required = -1
	}
	c.adoptRecord(m, m.sync.record.Promoted(uint64(m.configEpoch), &syncrep.Server{Addr: m.sync.recordedAddr(i.addr), Info: &i.info}, a.required))
}

// finishRestore ends an attempt that promoted the server which the configuration already names.
func (c *Core) finishRestore(m *master) {
	a := m.failover.sync
	if !m.reportedOnThisConnection() || m.infoSentAt < a.restoredAt || m.info.Role != replication.Master || !c.verifyPromotion(m, &m.instance) || !c.proceed(m) {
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
	i := m.instanceAt(hostAddrOf(member.Addr))
	if i == nil || !i.reportedOnThisConnection() || i.info.AOFSize == 0 || i.info.Loading || i.link.full() ||
		i.info.RunID == member.RunID || s.askedRunID == i.info.RunID && s.askedOn == i.link.cmd.id {
		return
	}
	s.askedRunID, s.askedOn = i.info.RunID, i.link.cmd.id
	c.sendNow(&i.link.cmd, pending{is: sendDurability, inst: i}, []string{m.rename("CONFIG"), "GET", "*appendfsync*"})
}

func (c *Core) durabilityReply(i *instance, v resp.Value) {
	m := i.of
	if i.link.cmd.id != m.sync.askedOn {
		return // another server has been asked since
	}
	settings := map[string]string{}
	for fields := v.Unfold().Elems; len(fields) >= 2; fields = fields[2:] {
		settings[fields[0].Str] = fields[1].Str
	}
	if settings["appendfsync"] == "always" && settings["no-appendfsync-on-rewrite"] != "yes" {
		m.sync.durableRunID = m.sync.askedRunID
		c.touch(&m.node)
	}
}
