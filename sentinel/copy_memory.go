package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/supervised"
)

// This file turns INFO replies into what a Sentinel remembers about a group's data. A group is a master and its
// replicas, and a copy is one server's data. The history lists the master's recent replication IDs, by which copies are
// compared. A restarted server may have lost data, so it is Unchecked until it is in sync or has been compared. A master's
// restart is Pending until it is accepted, and until then the master can be replaced by a replica with a better copy.
//
// Rule: D-2, D-3.

// historyDelay postpones the write of a changed history. It changes during a failover, when
// it would delay the writes of votes and records.
const historyDelay = time.Second

// copyMemory is what a Sentinel remembers about the data of one group.
type copyMemory struct {
	history  bestcopy.History
	last     replication.Process // the master's state, before any pending restart
	first    replication.Process // its state when it was first seen after that restart
	progress bestcopy.Progress   // the latest offset of its data that any server has reported
	servedAt time.Duration       // its last PONG as a master that has loaded its data
	keys     bestcopy.KeyTracker
	saveAt   time.Duration // when the changed history is written; 0 = it is unchanged
	saveSeq  Seq           // any write with a higher number includes the change

	remembered []conf.Endpoint // the group's servers in an earlier run; they count only without a history (D-19)

	restart    diagnose.Restart // what the master has lacked since its last restart
	lossAt     time.Duration    // when a loss was found; 0 = none is being acted on
	lossAgreed bool             // see bestcopy.Memory

	peerErrorReplyAt time.Duration // when the master last replied to a peer with an error, as far as is known

	// wasImporting says that the master has replicated from outside the group during this maintenance,
	// and has not been a master since.
	wasImporting bool

	review
}

// review holds the results of the latest reviewCopies.
type review struct {
	unfit, comparing bool          // the master counts as down because of its data; a comparison is pending
	waiting          bool          // a missing server has been awaited in this outage
	reviewAt         time.Duration // when it must be repeated without an input; 0 = never
	waitLog          bestcopy.WaitLog
	risks            []promotionRisk // what each recent promotion may have lost
}

// process is what is known about the server process at an address. It outlasts a change of master.
type process struct {
	bestcopy.Lifetime
	// hasGroupData says that its data does not come from a restart that only maintenance has let pass.
	hasGroupData bool

	saveSetting health.SaveSetting[LinkID]
	fitness     syncrep.Fitness
	doubt       copyIntegrity
	fsyncs      health.Fsyncs
	cannotSave  bool

	supervised.Process
	rejections health.Rejections // while it is the master
}

// startedUnchecked reports whether i's role and data may come from its start options and files alone. Its master role
// is then no evidence of a promotion, and its data may be older than the group's.
func (i *instance) startedUnchecked() bool { return i.process.StartedUnchecked(&i.info) }

// isMasterInRole reports whether i is the configured master, and its latest INFO has the master role.
func (i *instance) isMasterInRole() bool {
	return i.kind == kindMaster && i.info.Role == replication.Master
}

// reportedOnThisConnection reports whether i's INFO came from the process that is
// connected now. After a reconnect, an earlier reply may describe another process.
func (i *instance) reportedOnThisConnection() bool {
	return i.connected() && i.infoAt >= i.link.cmd.dialedAt
}

// observeProcess updates what is known about i's process from its latest INFO. A restart discards all of that, except
// for the revision of its configuration files. The replicas of a restarted master are queried, to compare their data with it.
func (c *Core) observeProcess(i *instance) {
	p, in, m := &i.process, &i.info, i.of
	sighting := bestcopy.Sighting{
		At: c.now.Mono, Info: in, Text: i.infoText, History: &m.copies.history,
		IsMaster: i.kind == kindMaster, HasSwitched: m.switched.at != never, IsOutage: m.odown && !m.copies.unfit,
	}
	if in.RunID != p.RunID {
		restarted := p.RunID != ""
		*p = process{Lifetime: p.Next(&sighting), Revision: p.Revision}
		if i.kind == kindMaster && restarted {
			m.copies.restart, m.copies.lossAt = diagnose.Restart{}, 0
		}
		if i.kind == kindMaster && p.Unchecked {
			c.requestReplicasInfoNow(m)
		}
	}
	if i.isMasterInRole() {
		m.confirmAddr() // the address no longer rests on the configuration file alone
	}
	p.Observe(&sighting)
	p.fsyncs.Observe(i.infoText, c.now.Mono)
	p.cannotSave = health.CannotSave(i.infoText)
}

// observeCopy adds i's latest INFO to the history of its group. A server that is loading has no copy to compare yet.
func (c *Core) observeCopy(i *instance) {
	m, in := i.of, &i.info
	c.observeProcess(i)
	c.observeImport(i)
	if in.Loading {
		return
	}
	if i == m.announcedInstance() && i.isMasterInRole() {
		c.observeMaster(m)
	}
	if m.copies.history.Recent(in.ReplID) {
		c.observeKeys(m, i)
		m.copies.progress.Observe(in, m.copies.last.ReplID, i.isMasterInRole(), c.now.Mono)
	}
	c.checkPersistence(i)
	c.observeGroupData(i)
	if i.replica != nil {
		c.observeCopyIntegrity(i.replica) // in synchronous mode, looks for signs that it lacks commands
		c.observeFormerMaster(i.replica)  // a former master that returns shows which writes were lost
	}
}

// observeMaster records the replication ID and state of a loaded master. While a restart is pending, it keeps the state
// from before it (last) and the first one after it (first), because later writes could hide what the restart has lost.
func (c *Core) observeMaster(m *master) {
	memory, in, p := &m.copies, &m.info, &m.process
	m.link.noteMasterOffset(in.MasterOffset) // after MISCONF, keeps the offset at which the writes ended
	if memory.history.Observe(in, p.Origin(in, &memory.history)) {
		c.historyChanged(m)
	}
	// From here on, History.Pending says whether the restart is unchecked.
	p.Unchecked, p.WasReplica = false, false
	// A failover that selects the master's own server causes no switch, so what it may have lost is reported here.
	c.recordRisk(m, m.addr)
	switch {
	case memory.history.Pending == 0:
		memory.last = replication.ProcessOf(in)
		c.observeWrites(m) // checks whether a new process lacks writes of its predecessor
	case memory.first.RunID != in.RunID:
		memory.first = replication.ProcessOf(in)
	}
}

// observeKeys updates the saved key count from the INFO of a server that has the group's data. The count shows whether
// an empty server has lost keys, or the group had none.
func (c *Core) observeKeys(m *master, i *instance) {
	memory := &m.copies
	hasFirstKeys := memory.history.Keys == 0 && i.info.Keys > 0
	if memory.keys.Observe(&memory.history, i.info.Keys, i.isMasterInRole(), c.now.Mono) {
		c.historyChanged(m)
	}
	// A file that says "no keys" would let a restarted Sentinel promote an empty server.
	if hasFirstKeys && m.shard == nil {
		c.markChangedAdvisory()
	}
}

// observeReplica adds r's latest INFO to its replication record, which later shows whether r has the master's data. It
// also queries the master if that INFO suggests that the master has returned or has a new replication ID.
func (c *Core) observeReplica(r *replica) {
	m, synced, wasLinked := r.of, r.record.SyncedID, r.record.LinkedSince(c.now.Mono)
	r.record.Observe(replication.Observation{
		Info: &r.info, At: c.now.Mono, Follows: r.followsAddr(m.addr) || r.info.LinkUp && m.confirmsReplica(r),
		Interrupted: min(c.now.Mono, r.interruptedAt),
		Behind:      r.info.ReplID == m.copies.last.ReplID && bestcopy.OffsetIn(r.info.ReplID, &r.info) < m.copies.last.Offset,
	})
	r.interruptedAt = farAway
	r.rememberLag() // a replica that was behind at the failure must not pass for current later
	// The replica may have copied a master that is back without its data. In a restore, the master starts just before it.
	hasRelinked := r.info.LinkUp && r.record.LinkedSince(c.now.Mono) && (!wasLinked || r.record.SyncedID != synced)
	hasRestarted := r.process.Unchecked && r.process.SeenAt == c.now.Mono
	if m.sdown && (hasRelinked || hasRestarted) {
		c.retryMaster(m) // reconnects, and briefly postpones the failover
	}
	// A master takes a new replication ID when its first replica connects.
	hasNewID := r.record.SyncedID != synced && r.record.SyncedID != m.info.ReplID
	if hasNewID && m.infoAt != never && m.role == replication.Master && !m.sdown {
		c.requestInfoNow(&m.instance)
	}
}

// noteInterruption records when r stopped responding, because a replica that stopped before its master may lack writes.
// A connection to a host that lost power stays open, so the first unanswered PING bounds that time too.
func (c *Core) noteInterruption(r *replica) {
	if r.connected() {
		return
	}
	// The master's list shows whether a member has stopped or is only out of this Sentinel's reach (SY-16).
	if r.interruptedAt == farAway && r.of.synchronous() {
		c.requestInfoNow(&r.of.instance)
	}
	r.interruptedAt = min(r.interruptedAt, c.now.Mono, r.link.pings.LastValidReply+c.params.PingPeriod)
}

// isGroupReplID reports whether id is a replication ID of m's present data. It tells the group's servers from unrelated ones.
func (m *master) isGroupReplID(id string) bool {
	return m.copies.history.Recent(id) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.record.SyncedID == id })
}

// checkPersistence finds out whether i can keep data across a restart. A failover need not wait for a stopped server that
// cannot, because it would return empty. INFO does not show whether snapshots are configured, so CONFIG GET save is needed.
//
// Rule: D-8.
func (c *Core) checkPersistence(i *instance) {
	m, p := i.of, &i.process
	switch {
	case i.isClusterNode() || m.shard != nil:
	// Each denial adds to ACL LOG, so a process that has refused is not queried again.
	case i.showsPersistence() || p.saveSetting.IsDenied:
		c.setVolatile(i, false)
	case !p.saveSetting.IsDue(c.now.Mono, i.link.cmd.id):
	case !i.connected() || i.link.isFull():
	// A failover needs the reply only from a server that has restarted.
	case (m.sdown || m.failover.state != stateNone) && !p.Unchecked:
	// An unknown master is queried too: it may be a former master that holds the only copy.
	case i.replica != nil && c.isOutsideGroup(i.replica):
	default:
		p.saveSetting.Query(c.now.Mono, i.link.cmd.id)
		c.sendNow(&i.link.cmd, pending{kind: sendPersistence, inst: i}, []string{m.commandName("CONFIG"), "GET", "save"})
	}
}

// showsPersistence reports whether i's INFO shows that it keeps data on disk. That includes a supervised server that
// is about to enable its append-only file.
func (i *instance) showsPersistence() bool { return i.info.Persists || membership.Preparing(&i.info) }

// persistenceReply handles the reply to CONFIG GET save. A server without snapshots or an append-only file is volatile.
func (c *Core) persistenceReply(i *instance, v resp.Value) {
	takesNoSnapshots := i.process.saveSetting.Reply(v)
	c.touch(&i.of.node)
	c.setVolatile(i, takesNoSnapshots && !i.info.Persists)
}

// setVolatile records in the saved history whether i loses its data in a restart. If the list is full, it first drops
// the servers that have left the group. The list has room for 32 servers.
func (c *Core) setVolatile(i *instance, volatile bool) {
	m, history := i.of, &i.of.copies.history
	if !volatile && len(history.Volatile) == 0 {
		return
	}
	if len(history.Volatile) == bestcopy.MaxVolatile {
		history.Volatile = slices.DeleteFunc(history.Volatile, func(name string) bool {
			return name != c.replicaName(m.addr) && m.replicaNamed(name) == nil
		})
	}
	if history.SetVolatile(c.replicaName(i.addr), volatile) {
		c.historyChanged(m)
	}
}

// historyChanged includes m's history in the next write, and schedules one.
func (c *Core) historyChanged(m *master) {
	if m.shard != nil {
		return // a cluster's nodes keep that state themselves
	}
	m.invalidateSaved()
	m.copies.saveSeq = c.seq
	if m.copies.saveAt == 0 {
		m.copies.saveAt = c.now.Mono + historyDelay
		c.touch(&m.node)
	}
}

// saveHistory writes a changed history once historyDelay has passed, unless another write has included it.
func (c *Core) saveHistory(m *master) {
	memory := &m.copies
	if memory.saveAt == 0 || c.now.Mono < memory.saveAt {
		return
	}
	memory.saveAt = 0
	if c.seq == memory.saveSeq {
		c.markChangedAdvisory()
	}
}

// loadHistory restores the saved history and members. They are only evidence, so an unusable history does not prevent startup.
// One of another address is ignored: it was left by a rollback or by an edit of the monitor line.
func (c *Core) loadHistory(m *master, members []conf.Endpoint) {
	m.copies.remembered = members
	history, address, err := bestcopy.ParseHistory(m.options.DataHistory)
	m.options.DataHistory = ""
	if err != nil {
		c.logLine(event.LevelWarning, fmt.Sprintf("Ignoring the saved data-history of '%s': %s", m.name, err))
	}
	if address == c.replicaName(m.addr) {
		m.copies.history, m.copies.keys.ConfirmedAt = history, c.now.Mono
	}
}

// switchCopies carries the memory over to a new master. promoted is its INFO as a master, if any. The history and the key
// count describe the group, so they stay. The rest, including a pending restart, described the former master.
func (c *Core) switchCopies(m *master, promoted *replication.Info) {
	old := m.copies
	m.copies = copyMemory{history: old.history, keys: old.keys, saveAt: old.saveAt, saveSeq: old.saveSeq, remembered: old.remembered}
	m.copies.history.Switch()
	// An announcement does not vouch for a server that has restarted since it was made.
	m.process.Unchecked = m.process.Unchecked && !promoted.LooksPromoted() && !m.process.WasReplica
	if !m.process.Unchecked {
		m.copies.last = replication.ProcessOf(promoted)
		m.copies.history.Observe(promoted, bestcopy.Promotion)
	}
}

// retireProcess returns m's process as it is remembered once the server at addr has replaced it. The switch discards a
// pending restart from the history, so the former master is marked Unchecked instead: its data is still unconfirmed.
func (m *master) retireProcess(addr replication.Addr) process {
	p := m.process
	p.Unchecked = p.Unchecked || m.copies.history.Pending > 0
	if !m.addr.Same(addr) {
		m.process = process{}
	}
	return p
}

// observeGroupData notes from a loaded server's INFO whether, as a master, it may get replicas during maintenance.
// Maintenance suspends failovers, so a master can restart with less data and stay the master. Its replicas would then lose
// data.
//
// Rule: G-100.
func (c *Core) observeGroupData(i *instance) {
	m, p := i.of, &i.process
	switch {
	case i.replica != nil && i.info.Role == replication.Replica && i.info.LinkUp && i.info.ReplID == m.info.ReplID:
		p.hasGroupData = m.process.hasGroupData // it keeps that through a switchover
	case p.hasGroupData:
	case !c.inMaintenance(m):
		p.hasGroupData = i.isMasterInRole() && m.copies.history.Pending == 0
	default:
		p.hasGroupData = m.copies.history.ContainsAll(c.reportedServers(m), max(m.indexOf(i.replica), bestcopy.Master))
	}
}

// distrustRestartsSince handles maintenance that this Sentinel learns of late. stamp is its start, in Unix
// milliseconds. If the master has restarted since, this Sentinel may have accepted data that no failover protected,
// so it no longer assumes that any server has the group's data.
func (c *Core) distrustRestartsSince(m *master, stamp int64) {
	began := c.now.Mono - time.Duration(max(c.now.Wall-stamp, 0))*time.Millisecond
	if m.process.StartedAt > began {
		m.eachInstance(func(i *instance) { i.process.hasGroupData = false })
	}
}

// observeImport remembers an import, in which the master replicates from outside the group during maintenance. A restart of
// the master erases that from INFO, and the Sentinels need it to decide whether to fail over the restarted master.
//
// Rule: G-101.
func (c *Core) observeImport(i *instance) {
	m := i.of
	switch {
	case i.kind != kindMaster:
	case i.info.Role == replication.Master, !c.inMaintenance(m):
		m.copies.wasImporting = false
	case c.isImporting(m) && !m.mayFollowItsSupervisor():
		m.copies.wasImporting = true
	}
}

// resetCopies forgets what is known about the group's data, for a RESET.
func (m *master) resetCopies() { m.copies, m.process.Unchecked = copyMemory{}, false }

// takeProcessOf keeps what is known about the process of the replica that becomes the master. A switch replaces the
// instances, and the running server would otherwise look like a process that has not been seen before.
func (m *master) takeProcessOf(r *replica) { m.process = r.process }

// noteServed records a PONG from a master that has loaded its data. The time helps to judge which replicas are current.
func (memory *copyMemory) noteServed(now time.Duration) { memory.servedAt = now }
