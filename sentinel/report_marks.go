package sentinel

import (
	"fmt"
	"maps"
	"strconv"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Bounds of a report.
//
// Rule: O-37.
const (
	maxMarks  = 256
	maxVotes  = 64
	maxBriefs = 64 // replicas whose standing is told
	// brief is how short an SDOWN is that makes no report, if nobody agrees.
	brief = 100 * time.Millisecond
	// abandonAfter is how long a report waits for the outcome of a vote after the last request for it.
	abandonAfter = 20 * time.Second
)

// openReport is a report under way, with the moments that its phases are made of.
type openReport struct {
	status.Report
	began    time.Duration
	sdown    time.Duration // never, as those below
	odown    time.Duration
	elected  time.Duration
	proven   time.Duration // that the promoted replica is a master
	handedIn bool          // the shell has a first version of it

	held               time.Duration // total of the holds that have ended
	holdFrom, holdTill time.Duration // start and expected end of the current hold; never = none
	// mayHaveOrdered: this Sentinel, or one that it voted for, may have sent a promotion command.
	mayHaveOrdered bool
	// routine: it began with an election that may only change the members of a synchronous group.
	routine bool
}

// onlyMembers reports whether nothing but a change of members has happened so far. That is
// neither an outage nor a failover, so it gets no report.
//
// Rule: O-122.
func (x *openReport) onlyMembers() bool {
	return x.routine && x.sdown == never && x.To == "" && x.Loss == "" && !x.handedIn
}

// outage is since when writes had nowhere to go: our SDOWN, or what the report
// began with.
func (x *openReport) outage() time.Duration {
	if x.sdown != never {
		return x.sdown
	}
	return x.began
}

// us is who we are in a mark.
const us = "us"

// report notes in m's report what an event tells, and begins or ends one. It is
// called before the events of the same step that come behind.
//
// Rule: O-36, O-39.
func (c *Core) report(t event.Type, e *event.Event, m *master) {
	ofMaster := e.Kind == kindMaster.String()
	switch t {
	case event.SDown:
		if ofMaster {
			c.reportDown(m)
		}
	case event.ODown:
		c.reportAgreement(m)
	case event.VoteForLeader:
		c.reportVote(m, e)
	case event.TryFailover:
		c.endHold(m)
		c.openReport(m, [...]string{automatic: "down", byHand: "manual", coordinated: "coordinated", ofDispute: "repair", ofHandover: "repair"}[m.failover.kind])
		m.openReport.routine = m.openReport.routine && m.changesMembers()
	case event.ElectedLeader:
		c.reportElection(m)
	case event.SelectedSlave:
		c.reportChoice(m, e.Instance)
	case event.FailoverStateWaitPromotion:
		c.reportOrder(m, e.Instance)
	case event.PromotedSlave:
		c.reportPromotion(m, e.Instance)
	case event.SlaveReconfSent, event.SlaveReconfDone:
		c.markEvent(m, e, map[event.Type]string{event.SlaveReconfSent: "reconf_sent", event.SlaveReconfDone: "reconf_done"}[t])
		if t == event.SlaveReconfDone {
			c.reportFirstReplica(m)
		}
	case event.FailoverEnd, event.FailoverEndForTimeout:
		if x := m.openReport; x != nil && x.proven != never {
			x.Phases["reconfigure_us"] = micros(c.now.Mono - x.proven)
		}
	case event.FailoverAbortNotElected, event.FailoverAbortNoGoodSlave, event.FailoverAbortSlaveTimeout:
		c.reportAbort(m, map[event.Type]string{event.FailoverAbortNotElected: "not_elected", event.FailoverAbortNoGoodSlave: "no_good_replica", event.FailoverAbortSlaveTimeout: "promotion_timeout"}[t])
	case event.SwitchMaster, event.SwitchMasterHeard:
		c.reportSwitch(m, e.Instance, t == event.SwitchMaster)
	case event.SDownEnd, event.ODownEnd:
		if ofMaster && m.openReport != nil && m.failover.state == stateNone && !m.sdown {
			c.reportRecovery(m)
		}
	case event.ResetMaster, event.MonitorEnd:
		c.closeReport(m, "removed")
	}
}

// openReport gives m's report, a new one if none is open.
func (c *Core) openReport(m *master, cause string) *openReport {
	x := m.openReport
	if x != nil {
		// What was begun for a vote of ours may turn out to be more.
		if cause != "learnt" && x.Cause == "learnt" {
			x.Cause = cause
		}
		return x
	}
	x = &openReport{began: c.now.Mono, sdown: never, odown: never, elected: never, proven: never, holdFrom: never}
	x.Report = status.Report{
		ID: strconv.FormatInt(c.now.Wall, 10) + "-" + shortID(c.myID), Master: m.name, Cause: cause, Role: "observer", Result: "unfinished",
		From: c.replicaName(m.addr), Began: status.Moment(c.now.Wall), Phases: map[string]int64{}, Synchronous: m.synchronous(),
		Startup: c.isJoining(m),
	}
	x.routine = (m.wantsSync() || m.peerWantsSync()) && m.disputed == never
	m.openReport = x
	return x
}

// mark notes something that happened; nothing if no report is open.
func (c *Core) mark(m *master, code, who, format string, args ...any) {
	x := m.openReport
	if x == nil {
		return
	}
	if len(x.Marks) == maxMarks {
		x.Dropped++
		return
	}
	x.Marks = append(x.Marks, status.Mark{At: micros(c.now.Mono - x.began), Code: code, Who: who, Text: fmt.Sprintf(format, args...)})
}

// markEvent notes an event about a replica.
func (c *Core) markEvent(m *master, e *event.Event, code string) {
	what := "was sent the new master's address"
	if code == "reconf_done" {
		what = "replicates from the new master"
	}
	c.mark(m, code, e.Instance, "%s %s", e.Instance, what)
}

func micros(d time.Duration) int64 { return int64(d / time.Microsecond) }

func (c *Core) reportDown(m *master) {
	l := m.link
	x := c.openReport(m, "down")
	if x.sdown == never && x.proven == never {
		x.sdown = c.now.Mono
		x.Evidence, _ = c.hostEvidence(m)
		x.Phases["detect_us"] = micros(l.silence(c))
		delete(x.Phases, "elect_us") // of a leader before the outage
	}
	c.mark(m, "sdown", us, "SDOWN: %s", c.downCause(m))
}

func (c *Core) reportAgreement(m *master) {
	if x := m.openReport; x != nil && x.odown == never && x.elected == never {
		x.odown = c.now.Mono
		x.Phases["agree_us"] = micros(c.now.Mono - x.outage())
	}
	c.mark(m, "odown", us, "ODOWN: reported down by %d of %s, quorum is %d", c.agreeing(m), plural.Count(m.voters(), "Sentinel"), m.options.Quorum)
}

// reportHold records when the automatic failover of m goes on hold and when it is released.
func (c *Core) reportHold(m *master) {
	x := m.openReport
	if x == nil {
		return
	}
	till := never
	if m.odown && !c.onlyFollows(m) {
		till = c.heldUntil(m)
	}
	if till <= c.now.Mono {
		c.endHold(m)
		return
	}
	if x.holdFrom == never {
		x.holdFrom = c.now.Mono
		why := "waiting for the cluster to recover or elect a replica" // its exact reason changes from moment to moment
		if m.shard == nil || c.inMaintenance(m) || c.now.Mono >= c.clusterHold(m) {
			why = refusal.Text(c.heldBy(m))
		}
		c.mark(m, "held", us, "failover on hold: %s", why)
	}
	x.holdTill = till
}

// endHold adds the current hold, if any, to the total. A hold that expired has ended
// before this step, which runs only when it is this Sentinel's turn.
func (c *Core) endHold(m *master) {
	if x := m.openReport; x != nil && x.holdFrom != never {
		lasted := min(c.now.Mono, x.holdTill) - x.holdFrom
		x.held, x.holdFrom = x.held+lasted, never
		c.mark(m, "released", us, "the hold ended after %s", status.Lasting(lasted))
	}
}

func (c *Core) reportElection(m *master) {
	if x := m.openReport; x != nil {
		since := x.odown
		if since == never {
			since = x.outage()
		}
		if x.proven != never { // another switch has overruled that of the attempt before
			x.proven, x.To = never, ""
			delete(x.Phases, status.PhaseFirstReplica)
			for _, phase := range status.Phases[3:] { // from promote_us on
				delete(x.Phases, phase)
			}
		}
		x.elected, x.Loss = c.now.Mono, ""
		// Both are truncated together, so that the phases still add up.
		x.Phases["elect_us"] = micros(c.now.Mono-since) - micros(x.held)
		if x.held > 0 {
			x.Phases[status.PhaseHeld] = micros(x.held)
		}
	}
	c.mark(m, "elected", us, "elected with %d of %s, %d needed", m.votes(), plural.Count(m.failover.voters, "vote"), m.need())
}

// reportVote notes a vote of ours. With the first one the shell gets the report: if
// we die now, a trace of it is left.
func (c *Core) reportVote(m *master, e *event.Event) {
	x := c.openReport(m, "learnt")
	if !c.reportClusterPromotion(m, c.successor(m)) && e.RunID != c.myID && m.shard != nil {
		x.mayHaveOrdered = true
	}
	if e.RunID == c.myID {
		x.Role = "leader"
		c.mark(m, "stood", us, "started an election in epoch %d", e.Epoch)
	} else {
		x.Role = "voter"
		who := c.candidateName(m, quorum.RunID(e.RunID))
		c.mark(m, "voted", us, "voted for %s in epoch %d", who, e.Epoch)
	}
	x.Epoch = e.Epoch
	if !x.handedIn && !x.onlyMembers() {
		x.handedIn = true
		c.keepReport(x)
	}
}

// reportVoice notes what a peer answered to our request for its vote.
func (c *Core) reportVoice(m *master, p *peer, v quorum.VoteReply, epoch quorum.Epoch) {
	x := m.openReport
	if x == nil || len(x.Votes) == maxVotes {
		return
	}
	kind := "original"
	if p.link.isGosentinel {
		kind = "gosentinel"
	}
	x.Votes = append(x.Votes, status.CountedVote{
		Peer: c.replicaName(p.addr), RunID: p.runID, Kind: kind, Answered: micros(c.now.Mono - x.began), Voice: v.String(), Epoch: uint64(epoch),
	})
	c.mark(m, "answered", c.replicaName(p.addr), "vote reply from %s: %s", c.replicaName(p.addr), v)
}

// reportChoice notes what was known of the replicas when one was chosen.
func (c *Core) reportChoice(m *master, chosen string) {
	x := m.openReport
	if x == nil {
		return
	}
	if r := c.successor(m); r != nil && r.name == chosen && c.reportClusterPromotion(m, r) {
		return // there was no choice to make
	}
	if x.Cause == status.CauseCluster {
		x.Cause = "down" // the node that the cluster promoted has failed too
	}
	x.Candidates = c.standings(m)
	x.Candidates = x.Candidates[:min(len(x.Candidates), maxBriefs)]
	why := ""
	for k := range x.Candidates {
		if s := &x.Candidates[k]; s.Replica == chosen {
			s.Verdict = "chosen"
			why = s.Because
		}
	}
	c.mark(m, "selected", us, "selected %s: %s", chosen, why)
}

func (c *Core) reportPromotion(m *master, promoted string) {
	x := m.openReport
	if x == nil {
		return
	}
	x.To, x.Epoch = promoted, uint64(m.configEpoch)
	// With min-replicas-to-write, a new master replies NOREPLICAS until a replica connects.
	if r := m.failover.promoted; r != nil && r.info.MinReplicas && r.info.GoodReplicas == 0 {
		c.mark(m, "role_seen", promoted, "%s reports the master role, but rejects writes until a replica connects (min-replicas-to-write)", promoted)
	} else if m.synchronous() {
		c.mark(m, "role_seen", promoted, "%s reports the master role; proxies accept writes once it has %s", promoted, plural.Count(m.sync.record.Replicas, "member replica"))
	} else {
		c.mark(m, "role_seen", promoted, "%s reports the master role and accepts writes", promoted)
		x.Phases["writable_us"] = micros(c.now.Mono - x.outage())
	}
	x.proven = c.now.Mono
	x.Phases["promote_us"] = micros(c.now.Mono - max(x.elected, x.outage()))
}

// reportFirstReplica records when a new master that needed a replica began to accept writes.
func (c *Core) reportFirstReplica(m *master) {
	// The replica of this event is not counted yet.
	if done, _ := m.followers(); m.synchronous() && done+1 < m.sync.record.Replicas {
		return
	}
	if x := m.openReport; x != nil && x.proven != never {
		if _, writable := x.Phases["writable_us"]; !writable {
			x.Phases["writable_us"] = micros(c.now.Mono - x.outage())
			x.Phases[status.PhaseFirstReplica] = x.Phases["writable_us"] - micros(x.proven-x.outage())
		}
	}
}

// reportLoss records a log line that says that a promotion may lose data. The
// report is handed in immediately, because no other Sentinel has this fact.
//
// Rule: O-122.
func (c *Core) reportLoss(e *event.Event) {
	loss := map[event.LogCode]string{event.LogSyncLossAccepted: status.LossAccepted, event.LogSyncColdStart: status.LossColdStart, event.LogBestCopyPromoted: status.LossBestCopy}[e.Code]
	if m := c.byName[e.Master]; loss != "" && m != nil {
		x := c.openReport(m, "down")
		x.Loss, x.handedIn = loss, true
		c.mark(m, "loss", us, "%s", e.Payload)
		c.keepReport(x)
	}
}

// reportHeard notes that a peer has told the configuration that we have made.
func (c *Core) reportHeard(m *master, p *peer, epoch quorum.Epoch) {
	x := m.openReport
	if x == nil || x.proven == never || uint64(epoch) != x.Epoch || x.announced(c.replicaName(p.addr)) {
		return
	}
	x.Phases["announce_us"] = micros(c.now.Mono - x.proven)
	c.mark(m, "announced", c.replicaName(p.addr), "%s has the new configuration", c.replicaName(p.addr))
}

func (x *openReport) announced(who string) bool {
	for k := range x.Marks {
		if x.Marks[k].Code == "announced" && x.Marks[k].Who == who {
			return true
		}
	}
	return false
}

// reportAbort notes that an attempt of ours came to nothing. The report goes on
// while the outage does.
func (c *Core) reportAbort(m *master, result string) {
	x := m.openReport
	if x == nil {
		return
	}
	x.Result, x.Loss = result, ""
	m.countAbort()
	c.mark(m, "gave_up", us, "this Sentinel's attempt in epoch %d ended: %s", m.failover.epoch, result)
	if !m.sdown {
		c.closeReport(m, result)
	}
}

func (c *Core) reportSwitch(m *master, to string, ours bool) {
	if c.isJoining(m) {
		m.openReport = nil // an outage of the configured address was not one of the master
		return
	}
	// Clients hear of a switch of ours that the disk has held back: it has its report.
	if to == c.replicaName(m.addr) {
		c.closeReport(m, "superseded")
		return
	}
	x := c.openReport(m, "learnt")
	switch {
	case x.Cause == status.CauseCluster:
		x.creditCluster()
	case ours:
		x.Role = "leader"
	case x.Role == "leader":
		x.Role = "voter" // another was first
	}
	x.To, x.Epoch = to, uint64(m.configEpoch)
	c.mark(m, "switched", us, "this Sentinel now returns %s as the master", to)
	m.failovers.CountSwitch(&x.Report)
	c.closeReport(m, "switched")
}

func (c *Core) reportRecovery(m *master) {
	x := m.openReport
	if x.odown == never && c.now.Mono-x.began < brief && !x.handedIn {
		m.openReport = nil
		return
	}
	c.mark(m, "ended", us, "the master is responding again")
	c.closeReport(m, "recovered")
}

// reportConfirmed ends the report of an election that left a responsive master in place.
//
// Rule: O-36, P-28.
func (c *Core) reportConfirmed(m *master) {
	if x := m.openReport; x != nil && !m.sdown {
		x.Epoch = uint64(m.configEpoch)
		c.mark(m, "confirmed", us, "%s remains the master in epoch %d", x.From, x.Epoch)
		c.closeReport(m, "confirmed")
	}
}

// reportAbandoned ends the report of a vote that led to nothing while the master is
// responsive. A leader does not announce that it has aborted, so only time shows it.
//
// Rule: O-36.
func (c *Core) reportAbandoned(m *master) {
	x := m.openReport
	if x != nil && !m.sdown && m.failover.state == stateNone && c.now.Mono > max(x.began, m.ballot.HeardAt())+abandonAfter {
		c.mark(m, "ended", us, "no new master was announced, and the master is responding")
		c.closeReport(m, "abandoned")
	}
}

// closeReport ends m's report, if one is open, and hands it in.
func (c *Core) closeReport(m *master, result string) {
	if x := m.openReport; x != nil {
		x.Result, x.Ended = result, x.Began+status.Moment(ms(c.now.Mono-x.began)) // whatever the clock on the wall did
		if m.openReport = nil; !x.onlyMembers() {
			c.keepReport(x)
		}
	}
}

// keepReport gives the shell a copy as it is now: what is appended later must not
// change it.
//
// Rule: O-11.
func (c *Core) keepReport(x *openReport) {
	r := x.Report
	if r.Ended == 0 {
		r.Result = "unfinished" // an attempt may have failed, but the outage goes on
	}
	r.Phases = maps.Clone(x.Phases)
	r.Marks, r.Votes = r.Marks[:len(r.Marks):len(r.Marks)], r.Votes[:len(r.Votes):len(r.Votes)]
	c.emit(KeepReport{&r})
}
