package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/lostwrites"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/hello"
)

// This file reports a promotion or a restart that may have lost more than the usual replication lag. The report
// is a record that is saved, shared with the peers, and shown as a finding for 24 hours or until SENTINEL ACK. A takeover
// here is any change of the master's process, by a failover or a restart.
//
// Rule: D-8, D-17.

// promotionRisk describes what promoting the server at addr would lose.
type promotionRisk struct {
	addr replication.Addr
	text string
}

// lostWrites has the latest report of lost writes and the evidence for the next one. It outlasts a change of master.
type lostWrites struct {
	record  lostwrites.Record
	tracker lostwrites.Tracker
}

// noteOutdatedReplicas records which replicas may lack data of a missing master, so that the loss can be reported if
// one of them is promoted. Every Sentinel does so, because a peer's hello announces a promotion without its risk.
func (m *master) noteOutdatedReplicas(d *decision, publishPeriod time.Duration) {
	isMissing := m.sdown && (!m.connected() || m.infoAt < m.sdownSince)
	for k, r := range m.replicas {
		// A replica that reports the master role may just have been promoted. Its last assessment stays.
		if r.role != replication.Replica || !r.reportedOnThisConnection() {
			continue
		}
		// Detaching a replica resets the age of its link.
		if isMissing && r.info.Detached() && !d.replicas()[k].IsOutdated(d.Limits) {
			continue
		}
		m.forgetRisk(r.addr)
		if !isMissing {
			continue
		}
		survivor := diagnose.Survivor{
			IsOutdated: d.replicas()[k].IsOutdated(d.Limits), IsLinkDown: r.info.LinkDown > 0,
			Missed: r.missedBeforeFailure(), IsInCluster: m.shard != nil, HelloPeriod: publishPeriod,
		}
		if survivor.IsAtRisk() {
			m.noteRisk(r.addr, survivor.Risk())
		}
	}
}

// missedBeforeFailure returns for how long r is known to have received nothing while its master still replied. It also
// uses the time of the last I/O, because a partitioned link counts as up until repl-timeout.
func (r *replica) missedBeforeFailure() time.Duration {
	if r.hasFinalStream() {
		return 0
	}
	silence := max(r.info.LinkDown, r.info.LastIO, 0)
	// A master that has restarted was not running for all of that time.
	silentSince := max(r.infoAt-silence, r.of.process.StartedAt)
	return max(0, min(r.infoAt, r.of.lastResponse())-silentSince)
}

// noteReplacement runs when the server at addr is about to replace m. It reports a known risk, and keeps the times
// that the switch resets, which are needed to evaluate the new master's first INFO.
func (c *Core) noteReplacement(m *master, addr replication.Addr) {
	c.recordRisk(m, addr)
	var missed time.Duration
	if r := m.findReplica(addr); r != nil && r.role == replication.Replica {
		missed = r.missedBeforeFailure()
	}
	served := m.lastResponse()
	// The successor may lack what m accepted between the two times. If it kept up until m failed, within the error of a
	// link's age, and m is ODOWN, a quorum published no hellos on m meanwhile. Fewer missing bytes then count as hellos.
	m.lostWrites.tracker.Switch = lostwrites.Switch{
		DivergedAt: served - missed, ServedUntil: served, WasUnreachable: m.odown && missed <= diagnose.LinkAgeMargin,
	}
}

// recordRisk reports possible lost writes if a risk was noted for the server at addr, which is becoming the master.
func (c *Core) recordRisk(m *master, addr replication.Addr) {
	k := slices.IndexFunc(m.copies.risks, func(r promotionRisk) bool { return r.addr.Same(addr) })
	if k < 0 {
		return
	}
	c.recordLostWrites(m, diagnose.WriteLoss{Former: m.addr, Successor: addr, Evidence: m.copies.risks[k].text})
	m.forgetRisk(addr)
}

// observeWrites tracks the replication stream in an accepted master's INFO. When the master process has changed, it
// checks whether the new one lacks writes of its predecessor.
func (c *Core) observeWrites(m *master) {
	tracker := &m.lostWrites.tracker
	if tracker.IsNewProcess(m.info.RunID) {
		tracker.StartTakeover(tracker.Compare(c.successorFacts(m), c.now.Mono))
		c.reportTakeover(m)
	}
	tracker.ObserveMaster(m.addr, &m.info, m.infoText, c.now.Mono)
}

// successorFacts gathers the facts for comparing the new master process with its predecessor. The size of a hello is needed
// because hellos advance the replication offset too, and must not count as lost writes.
func (c *Core) successorFacts(m *master) lostwrites.Successor {
	s := lostwrites.Successor{
		Addr: m.addr, Info: &m.info, First: replication.ProcessOf(&m.info), StartedAt: m.process.StartedAt,
		KeepsBase: m.process.Version.Major > 6, IsSynchronous: m.synchronous(),
		HelloPeriod: c.params.PublishPeriod, Voters: m.voters(), Quorum: m.options.Quorum,
	}
	if m.copies.first.RunID == s.First.RunID {
		s.First = m.copies.first // the process as first seen, because clients may have written since its restart
	}
	for _, command := range c.helloCommands("PUBLISH", c.helloPayload(m, m.link.cmd.localIP), hello.Clock{}) {
		s.HelloBytes += int64(len(resp.AppendCommand(nil, command...)))
	}
	return s
}

// observeFormerMaster checks whether r's INFO is that of the former master. Only the return of an isolated master
// shows which writes it has accepted.
func (c *Core) observeFormerMaster(r *replica) {
	if r.of.lostWrites.tracker.ObserveOther(r.addr, &r.info, r.infoText, c.now.Mono) {
		c.reportTakeover(r.of)
	}
}

// reportTakeover records lost writes if the latest change of master shows any, at most once for each change.
func (c *Core) reportTakeover(m *master) {
	t := &m.lostWrites.tracker
	if t.ClaimReport() {
		c.recordLostWrites(m, diagnose.WriteLoss{Former: t.FormerServer, Successor: m.addr, IsRestart: t.Takeover.IsSameServer, Evidence: t.Takeover.Evidence()})
	}
}

// recordLostWrites saves a loss that this Sentinel has detected, and sends it to the peers. The finding points to the
// journal, a supervisor's log of its server's writes, if there is one, because the lost writes can be recovered from it.
func (c *Core) recordLostWrites(m *master, loss diagnose.WriteLoss) {
	loss.ShowsHostNames = c.announceHostnames
	loss.HasJournal = m.hasSupervisedServer() && m.shard == nil // a cluster has no journal
	// The timestamp must exceed that of the current record, which may come from a peer whose clock is ahead.
	c.keepLostWrites(m, loss.Record(max(c.now.Wall, m.lostWrites.record.At+1)))
	for _, p := range m.peers {
		c.shareLostWrites(p)
	}
}

// keepLostWrites replaces the record, and schedules a save so that the finding outlasts a restart, except for a shard.
func (c *Core) keepLostWrites(m *master, r lostwrites.Record) {
	m.lostWrites.record = r
	c.historyChanged(m)
}

// acknowledgeLostWrites clears the finding for SENTINEL ACK. It stores a newer, empty record instead of deleting the
// old one, so that a peer that has missed the command cannot bring the finding back.
func (c *Core) acknowledgeLostWrites(m *master) {
	if record := m.lostWrites.record; record.IsShown(c.now.Wall) {
		c.keepLostWrites(m, lostwrites.Record{At: max(c.now.Wall, record.At+1)})
	}
}

// lossWord marks a SENTINEL ACK that carries a record. The peers' ACL users may already run that command.
const lossWord = "LOSS"

// shareLostWrites sends the current record to p, because only the leader, or the Sentinel that demotes the former
// master, may have the evidence.
func (c *Core) shareLostWrites(p *peer) {
	record := p.of.lostWrites.record
	if record.IsCurrent(c.now.Wall) && p.acceptsShared() {
		c.sendNow(&p.link.cmd, pending{kind: sendPlain, inst: &p.instance}, []string{"SENTINEL", "ACK", p.of.name, lossWord, record.String()})
	}
}

// receiveLostWrites handles a record that a peer has sent with shareLostWrites, and adopts it if it is newer.
func (c *Core) receiveLostWrites(id ReqID, m *master, word string) {
	record, isValid := lostwrites.ParseRecord(word)
	if !isValid {
		c.replyError(id, "ERR Invalid record of lost writes")
		return
	}
	// Records that are less than a hello period apart describe the same promotion, so each Sentinel keeps its own.
	if record.IsCurrent(c.now.Wall) && record.Replaces(m.lostWrites.record, c.params.PublishPeriod) {
		c.keepLostWrites(m, record)
	}
	c.reply(id, resp.OK)
}

// loadLostWrites restores the record from the configuration. It ignores an unusable one, which must not prevent
// startup.
func (c *Core) loadLostWrites(m *master) {
	word := m.options.LostWrites
	m.options.LostWrites = ""
	record, isValid := lostwrites.ParseRecord(word)
	if word != "" && !isValid {
		c.logLine(event.LevelWarning, "Ignoring the saved lost-writes of '"+m.name+"': it is invalid or has another version")
	}
	m.lostWrites.record = record
}

// savedLostWrites returns the record for the configuration file, or "" once it has expired.
func (c *Core) savedLostWrites(m *master) string {
	if !m.lostWrites.record.IsCurrent(c.now.Wall) {
		return ""
	}
	return m.lostWrites.record.String()
}
