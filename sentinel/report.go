package sentinel

import (
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file passes what happens to a master to its open outage.Report, and emits the report to be
// stored. No failover decision depends on it. A report is the timeline of one outage or change of master as this Sentinel
// saw it, which operators read afterwards with `gosentinel history`.
//
// Rule: O-36 to O-39.

// reportEvent records an event of m in its outage report. An SDOWN, a vote, a failover attempt or a switch opens a report
// if there is none. It runs before the later events of the same step.
func (c *Core) reportEvent(t event.Type, e *event.Event, m *master) {
	switch t {
	case event.SDown:
		if e.Kind == kindMaster.String() {
			evidence, _ := c.hostEvidence(m)
			c.ensureReport(m, outage.CauseDown).SDown(c.now.Mono, outage.Down{Cause: c.downCause(m), Evidence: evidence, Unresponsive: m.link.silence(c)})
		}
	case event.VoteForLeader:
		c.reportVote(m, e)
	case event.TryFailover:
		x := c.ensureReport(m, outage.CauseOf(m.failover.kind))
		x.EndHold(c.now.Mono)
		x.AttemptStarted(m.changesMembers())
	case event.SwitchMaster, event.SwitchMasterHeard:
		c.reportSwitch(m, e.Instance, t == event.SwitchMaster)
	default:
		if m.openReport != nil {
			c.reportProgress(t, e, m)
		}
	}
}

// reportProgress records an event that matters only while m has an open report.
func (c *Core) reportProgress(t event.Type, e *event.Event, m *master) {
	x, now := m.openReport, c.now.Mono
	switch t {
	case event.ODown:
		x.ODown(now, c.countDownReports(m), m.voters(), m.options.Quorum)
	case event.ElectedLeader:
		x.Elected(now, m.votesGranted(), m.failover.voters, m.votesNeeded())
	case event.SelectedSlave:
		// There was no choice to make if the cluster has already promoted that node.
		if r := c.successor(m); r == nil || r.name != e.Instance || !c.creditCluster(m, r) {
			x.Selected(now, e.Instance, c.replicaVerdicts(m))
		}
	case event.FailoverStateWaitPromotion:
		if !m.failover.promoted.isClusterNode() { // a cluster node gets CLUSTER FAILOVER or no command
			x.PromotionSent(now, e.Instance)
		}
	case event.PromotedSlave:
		r := m.failover.promoted
		x.Promoted(now, outage.Promotion{
			Address: e.Instance, Epoch: uint64(m.configEpoch), LacksReplica: r != nil && r.info.MinReplicas && r.info.GoodReplicas == 0,
			IsSynchronous: m.synchronous(), SyncReplicas: m.sync.record.Replicas,
		})
	case event.SlaveReconfSent:
		x.ReconfSent(now, e.Instance)
	case event.SlaveReconfDone:
		x.ReconfDone(now, e.Instance)
		// repointProgress does not count the replica of this event yet.
		if done, _ := m.repointProgress(); !m.synchronous() || done+1 >= m.sync.record.Replicas {
			x.EnoughReplicas(now)
		}
	case event.FailoverEnd, event.FailoverEndForTimeout:
		x.Reconfigured(now)
	case event.FailoverAbortNotElected, event.FailoverAbortNoGoodSlave, event.FailoverAbortSlaveTimeout:
		c.reportAbort(m, outage.ResultOf(t))
	case event.SDownEnd, event.ODownEnd:
		if e.Kind == kindMaster.String() && m.failover.state == stateNone && !m.sdown {
			c.reportRecovery(m)
		}
	case event.ResetMaster, event.MonitorEnd:
		c.closeReport(m, outage.Removed)
	}
}

// ensureReport returns m's open report, and opens one if there is none. An open report keeps its cause, unless that is
// CauseLearnt: a vote or a peer's switch has opened it, which says nothing about why the master changes.
func (c *Core) ensureReport(m *master, cause string) *outage.Report {
	if m.openReport != nil {
		m.openReport.RefineCause(cause)
		return m.openReport
	}
	m.openReport = outage.Open(c.now.Mono, outage.Start{
		Wall: status.Moment(c.now.Wall), SentinelID: diagnose.ShortID(c.myID), Master: m.name, Address: c.replicaName(m.addr), Cause: cause,
		IsSynchronous: m.synchronous(), IsStartup: c.isJoining(m),
		MayChangeMembers: (m.wantsSync() || m.peerWantsSync()) && m.disputedSince == never,
	})
	return m.openReport
}

// closeReport ends m's report, if one is open, and emits it to be stored. An election that has only changed the
// members of a synchronous group is routine, so its report is discarded.
func (c *Core) closeReport(m *master, result outage.Result) {
	x := m.openReport
	if x == nil {
		return
	}
	m.openReport = nil
	x.Close(c.now.Mono, result)
	if !x.IsMemberChange() {
		c.emit(KeepReport{x.Snapshot()})
	}
}

// reportHold records when the automatic failover of m goes on hold and when it is released, so that the outage
// report explains the delay. heldBy lists the holds. None applies while this Sentinel only follows a cluster's own switch,
// because it then promotes no node.
func (c *Core) reportHold(m *master) {
	x, now := m.openReport, c.now.Mono
	if x == nil {
		return
	}
	until := never // the distant past, which means no hold
	if m.odown && !c.onlyFollows(m) {
		until = c.heldUntil(m)
	}
	switch {
	case until <= now:
		x.EndHold(now)
	case x.IsHeld():
		x.MoveHold(until)
	case m.shard != nil && !c.inMaintenance(m) && now < c.clusterHold(m):
		// The exact reason changes from moment to moment.
		x.StartHold(now, until, outage.WaitingForCluster)
	default:
		x.StartHold(now, until, refusal.Text(c.heldBy(m)))
	}
}

// reportVote records this Sentinel's vote. The first vote also stores the unfinished report, so that a record remains
// if this Sentinel crashes during the failover.
func (c *Core) reportVote(m *master, e *event.Event) {
	x := c.ensureReport(m, outage.CauseLearnt)
	isClusterSwitch := c.creditCluster(m, c.successor(m))
	if e.RunID == c.myID {
		x.VotedForSelf(c.now.Mono, e.Epoch)
	} else {
		x.VotedFor(c.now.Mono, c.candidateName(m, quorum.RunID(e.RunID)), e.Epoch)
		if m.shard != nil && !isClusterSwitch {
			x.PeerMayPromote() // it may send CLUSTER FAILOVER, so a later promotion is not credited to the cluster
		}
	}
	if x.ClaimFirstStore() {
		c.emit(KeepReport{x.Snapshot()})
	}
}

// creditCluster records that Redis Cluster itself, not a Sentinel, has promoted m's successor r, if that applies, and
// reports whether it does. r may be nil. m must have an open report.
func (c *Core) creditCluster(m *master, r *replica) bool {
	return r != nil && m.belongsToCluster() && m.openReport.CreditCluster(c.now.Mono, r.name)
}

// reportVoteReply records a peer's reply to this Sentinel's vote request.
func (c *Core) reportVoteReply(m *master, p *peer, v quorum.VoteReply, epoch quorum.Epoch) {
	if m.openReport == nil {
		return
	}
	vote := status.CountedVote{Peer: c.replicaName(p.addr), RunID: p.runID, Kind: p.programName(), Voice: v.String(), Epoch: uint64(epoch)}
	m.openReport.VoteReply(c.now.Mono, vote)
}

// reportLoss records a log line that warns of possible data loss, and stores the report immediately so that the
// warning survives a crash. It ignores other lines.
//
// Rule: O-122.
func (c *Core) reportLoss(e *event.Event) {
	loss, isLoss := outage.LossOf(e.Code)
	if m := c.byName[e.Master]; m != nil && isLoss {
		x := c.ensureReport(m, outage.CauseDown)
		x.PossibleLoss(c.now.Mono, loss, e.Payload)
		c.emit(KeepReport{x.Snapshot()})
	}
}

// reportPeerConfig records that a peer announces the configuration that this Sentinel has created. The report thus shows how
// long each peer took to adopt this Sentinel's promotion.
func (c *Core) reportPeerConfig(m *master, p *peer, epoch quorum.Epoch) {
	if x := m.openReport; x != nil && x.HasPromoted(uint64(epoch)) {
		x.Announced(c.now.Mono, c.replicaName(p.addr))
	}
}

// reportAbort records and counts a failed attempt of this Sentinel. The report stays open while the
// master is down.
//
// Rule: O-24b.
func (c *Core) reportAbort(m *master, result outage.Result) {
	x := m.openReport
	x.Aborted(c.now.Mono, uint64(m.failover.epoch), result)
	if x.CountsAsFailure(m.failover.kind, result, m.sdown) {
		m.failovers.Failed++
	}
	if !m.sdown {
		c.closeReport(m, result)
	}
}

// reportSwitch ends m's report with a switch, and counts the switch. isOwn is false if a peer has announced it. A joining
// Sentinel only learns the master of a supervised group through its first switch, so that is not reported.
func (c *Core) reportSwitch(m *master, to string, isOwn bool) {
	if c.isJoining(m) {
		m.openReport = nil // an outage of the configured address was not one of the master
		return
	}
	// This Sentinel has already made and reported this switch, whose event was waiting for the disk.
	if to == c.replicaName(m.addr) {
		c.closeReport(m, outage.Superseded)
		return
	}
	x := c.ensureReport(m, outage.CauseLearnt)
	x.MasterSwitched(c.now.Mono, to, uint64(m.configEpoch), isOwn)
	m.failovers.CountSwitch(x.Snapshot())
	c.closeReport(m, outage.Switched)
}

// reportRecovery ends the open report of a master that responds again. An SDOWN of less than 100 ms without ODOWN or a vote
// leaves no report.
func (c *Core) reportRecovery(m *master) {
	if m.openReport.IsNegligible(c.now.Mono) {
		m.openReport = nil
		return
	}
	c.closeReport(m, outage.Recovered)
}

// reportConfirmed ends the report of an election that left a responsive master in place. Such an election settles a
// dispute over the address, or changes the members of a synchronous group. No switch follows that would end the report.
func (c *Core) reportConfirmed(m *master) {
	if x := m.openReport; x != nil && !m.sdown {
		x.MasterConfirmed(c.now.Mono, uint64(m.configEpoch))
		c.closeReport(m, outage.Confirmed)
	}
}

// reportAbandoned ends the report of a vote that has had no outcome while the master is responsive. A candidate does not
// announce that it has aborted, so that is assumed 20 s after its last vote request.
func (c *Core) reportAbandoned(m *master) {
	x := m.openReport
	if x != nil && !m.sdown && m.failover.state == stateNone && x.IsAbandoned(c.now.Mono, m.ballot.HeardAt()) {
		c.closeReport(m, outage.Abandoned)
	}
}
