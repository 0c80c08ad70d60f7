package sentinel

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/peermsg"
)

// A copy is one server's data. A master is unfit if it responds but counts as down, as after a restart that lost data which
// a replica still has. Accepting a restart keeps the master, and its replicas then copy whatever data it has.

// loadingPoll is how often a restarted server is queried while it loads, if a full sync that begins
// as soon as it has finished could replace the best copy.
const loadingPoll = 100 * time.Millisecond

// reviewCopies acts on the parts of the decision that need no election: it marks an unfit master
// as down, accepts a harmless restart, and protects the best copy.
//
// Rule: D-9, D-10, D-11, D-14.
func (c *Core) reviewCopies(m *master) {
	c.saveHistory(m)
	memory := &m.copies
	if m.failover.state > stateSelectSlave {
		memory.reviewAt = 0
		return // the decision is being carried out
	}
	if !m.needsCopyReview() {
		memory.review = review{}
		return
	}
	d := c.automaticDecision(m)
	c.recordLoss(m, d)
	m.noteOutdatedReplicas(d, c.params.PublishPeriod) // so that promoting one of them is reported as possible lost writes
	if d.Accept {
		c.acceptRestart(m)
	}
	awaited := (d.Action == bestcopy.Wait && d.Reason.Exists()) || c.now.Mono < m.retry.until
	if awaited && !memory.waiting {
		memory.waiting = true
		c.touch(m.link) // the master is dialed more often during the wait
	}
	memory.comparing = d.Comparing
	// A broken connection to the master or to the better copy does not make the master fit, nor
	// does a promotion that is about to be announced.
	awaitsInfo := memory.unfit && (!m.reportedOnThisConnection() || d.Comparing || c.awaitsLeader(m))
	// SDOWN lowers the age at which INFO is too old, which can reverse the decision until the
	// replicas have replied. Undoing it at the same instant could loop forever.
	downFor := c.now.Mono - m.sdownSince
	justMarked := memory.unfit && m.sdown && (downFor == 0 || downFor < replyWait && c.awaitsInfo(m, d))
	if memory.unfit != d.Unfit && !awaitsInfo && !justMarked {
		memory.unfit = d.Unfit
		c.updateSDown(&m.instance)
		c.touch(&m.instance)
	}
	c.logWait(m, d)
	c.protectBestCopy(m, d)
	memory.reviewAt = c.earliestFuture(d.Deadline, m.odownSince+protectAfter)
}

// recordLoss logs what a restarted master lacks, and then tracks whether the peers agree on the loss. Agreement extends
// the time for a failover from 5 s to 20 s, after which the restart is accepted. A Doubt is a sign of loss without proof.
func (c *Core) recordLoss(m *master, d *decision) {
	memory := &m.copies
	switch {
	case memory.lossAt != 0:
		// Until the peers have seen the restart, an ODOWN may still be that of the outage before it.
		agreed := m.odown && c.now.Mono >= memory.lossAt+bestcopy.AgreementDelay
		if agreed && m.canElect() {
			memory.lossAgreed = true
		}
	case d.Loss.Exists():
		memory.restart.Loss, memory.restart.IsAccepted = d.Loss, false
		memory.lossAt, memory.lossAgreed = max(c.now.Mono, 1), false
		c.logLine(event.LevelWarning, m.describe(c)+" "+memory.restart.LossText())
		m.eachInstance(func(i *instance) { c.touch(i) }) // servers are queried more often
	case d.Doubt.Exists() && !d.Comparing && !memory.restart.Doubt.Exists():
		memory.restart.Doubt, memory.restart.DoubtAt = d.Doubt, c.now.Mono
		c.logLine(event.LevelWarning, m.describe(c)+" "+memory.restart.DoubtText())
	}
}

// canElect reports whether enough Sentinels for an election are connected. A dead peer is not SDOWN
// until down-after has passed, so the connection is checked too. A displaced peer, whose identity is in doubt, cannot vote.
func (m *master) canElect() bool {
	connected := 1
	for _, p := range m.peers {
		if p.connected() && !p.sdown && !p.isDisplaced() {
			connected++
		}
	}
	return connected >= quorum.Need(m.voters(), m.options.Quorum)
}

// needsCopyReview reports whether reviewCopies can have anything to do. It saves building the decision table for a healthy
// group. A replica may have a better copy than a master that does not serve, or whose restart is not accepted yet (Pending).
// A replica that has just started (Unchecked) may have one too, unless it already replicates.
func (m *master) needsCopyReview() bool {
	serves := m.connected() && !m.sdown && m.role != replication.Replica && !m.info.Loading
	return !serves || m.copies.history.Pending > 0 || slices.ContainsFunc(m.replicas, func(r *replica) bool {
		// A server that has become a master keeps the link status that it last reported as a replica.
		linked := r.info.Role == replication.Replica && r.info.LinkUp
		return r.process.Unchecked && !linked
	})
}

// copiesDue is when reviewCopies has work to do without an input. Anything else that time alone
// changes is noticed at the next INFO, which arrives each second while a loss is being acted on.
func (m *master) copiesDue() time.Duration {
	return min(cmp.Or(m.copies.saveAt, farAway), cmp.Or(m.copies.reviewAt, farAway))
}

// acceptRestart makes the restarted master's data the group's data. Later comparisons use it as the reference, and
// replicas may copy it.
func (c *Core) acceptRestart(m *master) {
	memory := &m.copies
	if memory.unfit {
		c.logLine(event.LevelWarning, "Accepting the restart of "+m.describe(c)+": no better copy could be promoted in time, so its replicas will copy its data")
	}
	if memory.lossAt != 0 {
		memory.restart.IsAccepted = true
	}
	memory.history.Accept()
	memory.last, memory.lossAt = replication.ProcessOf(&m.info), 0
	c.observeWrites(m) // reports the writes that the new process lacks
	c.historyChanged(m)
}

// logWait logs that a promotion is postponed, and again if the logged time no longer holds.
//
// Rule: D-8.
func (c *Core) logWait(m *master, d *decision) {
	if !m.odown || !d.isPostponed() || c.awaitsInfo(m, d) || c.awaitsLeader(m) {
		return
	}
	if m.copies.waitLog.Record(&d.Decision, c.now.Mono) {
		c.logRejections(m, d) // why each ineligible replica is not promoted
		c.logLine(event.LevelWarning, c.selectionText(d).Postponed())
	}
}

// waitText says, for logs and EXPLAIN, why d is Wait and for how long, or returns "" if no server could be promoted anyway.
func (c *Core) waitText(d *decision) string {
	failure := &d.m.link.failure
	return failovertext.Wait(&d.Decision, failovertext.Master{Name: d.m.name, Error: failure.Text, IsErrorReply: failure.Fault.IsErrorReply()}, c.now.Mono)
}

// unfitTime gives downTime the deadline for an unfit master: never, which is in the past and so means now, or else farAway.
func (m *master) unfitTime() time.Duration {
	if m.copies.unfit {
		return never
	}
	return farAway
}

// awaitsRestartCheck reports whether leases, which permit proxies to write, are withheld because the master may have
// restarted and has not been compared with its replicas yet. A failover would discard what proxies write meanwhile.
//
// Rule: G-44.
func (c *Core) awaitsRestartCheck(m *master) bool {
	if !m.copies.history.Known() || c.lossPolicy(m) == bestcopy.ReportOnly || m.announcedInstance() != &m.instance {
		return false
	}
	// Only INFO on the current connection shows which process is running.
	seenBefore := m.copies.last.RunID != "" && m.infoAt != never
	return seenBefore && !m.reportedOnThisConnection() || m.process.Unchecked || m.copies.comparing
}

// masterQueryReply reads from p's reply to SENTINEL MASTER whether the master has replied to p's PING with an error.
// That shows that it is running. A Sentinel that is partitioned from it would otherwise treat it as missing.
//
// Rule: D-8.
func (c *Core) masterQueryReply(p *peer, v resp.Value) {
	at, repliedWithError := peermsg.ErrorReplyAt(v, c.now.Mono)
	_, hasOtherMaster := c.masterAddrForPeer(p)
	if repliedWithError && !hasOtherMaster && !p.isDisplaced() {
		p.of.copies.peerErrorReplyAt = max(p.of.copies.peerErrorReplyAt, at)
	}
}

// forgetRisk drops what noteRisk has stored for addr, because it has been reported, is replaced or no longer applies.
func (m *master) forgetRisk(addr replication.Addr) {
	m.copies.risks = slices.DeleteFunc(m.copies.risks, func(r promotionRisk) bool { return r.addr.Same(addr) })
}

// noteRisk remembers what promoting the server at addr may lose. recordRisk reports that as lost writes once the
// server is the master.
func (m *master) noteRisk(addr replication.Addr, text string) {
	m.forgetRisk(addr)
	m.copies.risks = append(m.copies.risks, promotionRisk{addr, text})
}
