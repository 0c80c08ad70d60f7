package sentinel

import (
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// verdict returns the most important fact about m's state, as a code and as a sentence. The sentence includes a
// connection or TLS error that is the root cause.
//
// Rule: O-31.
func (c *Core) verdict(m *master) (status.Verdict, string) {
	verdict, sentence := c.stateVerdict(m)
	// The sentence of a master that is up and has no impairment is already its connection error.
	if isStated := verdict == status.VerdictNotReady && m.impairment() == nil; !isStated {
		sentence = diagnose.WithRootCause(sentence, c.rootCause(m))
	}
	return verdict, diagnose.WithTLSCause(sentence, c.tlsFailures(m))
}

// stateVerdict returns the verdict of the first state that applies: an activity of this Sentinel, ODOWN, SDOWN, or
// else the readiness for a failover.
func (c *Core) stateVerdict(m *master) (status.Verdict, string) {
	switch activity := c.activity(m); {
	case activity.Phase != diagnose.PhaseIdle:
		return activity.Verdict()
	case m.odown:
		return c.outageFacts(m).Verdict()
	case m.sdown:
		return diagnose.Suspicion{Electorate: c.electorate(m), DownFor: c.now.Mono - m.sdownSince, Agreeing: c.countDownReports(m)}.Verdict()
	}
	readiness := c.readiness(m)
	return readiness.Verdict()
}

// electorate gathers the numbers that show an operator whether a leader can be elected for m. The majority is computed from
// Voters, and Usable counts the Sentinels that are up and can vote. Both include this Sentinel.
func (c *Core) electorate(m *master) diagnose.Electorate {
	return diagnose.Electorate{Voters: m.voters(), Usable: c.usableSentinels(m), Quorum: m.options.Quorum}
}

// activity returns this Sentinel's current activity for m, such as TILT or the phase of a failover.
func (c *Core) activity(m *master) diagnose.Activity {
	f := &m.failover
	a := diagnose.Activity{Epoch: f.epoch}
	switch {
	case c.tilt:
		a.Phase, a.Elapsed, a.TiltPeriod = diagnose.PhaseTilt, c.now.Mono-c.tiltAt, c.params.TiltPeriod
	case m.changesMembers():
		a.Phase = diagnose.PhaseChangingMembers
	case f.state >= stateReconfSlaves:
		a.Phase, a.Server, a.Elapsed = diagnose.PhaseReconfiguring, c.replicaName(m.announcedAddr()), c.now.Mono-m.lastPromotion.at
		a.Reconfigured, a.Replicas = m.repointProgress()
	case f.promoted != nil:
		a.Phase, a.Server = diagnose.PhasePromoting, f.promoted.name
	case f.state >= stateSelectSlave:
		a.Phase = diagnose.PhaseSelecting
	case f.state == stateWaitStart:
		a.Phase, a.Votes, a.Voters, a.Quorum = diagnose.PhaseVoting, m.votesGranted(), max(f.voters, m.voters()), m.options.Quorum
	case m.disputedSince != never && m.stillDisputed():
		a.Phase, a.Epoch = diagnose.PhaseDisputed, m.configEpoch
	}
	return a
}

// outageFacts gathers what can keep this Sentinel from starting an election while m is ODOWN, so that the verdict can name
// it. Ranks is the number of turns that it leaves to peers. After a vote for a peer, it also waits for the lock to end.
func (c *Core) outageFacts(m *master) *diagnose.Outage {
	now := c.now.Mono
	o := &diagnose.Outage{
		Electorate: c.electorate(m), DownFor: now - m.odownSince,
		Hold: c.heldBy(m), IsInMaintenance: c.isHeldByMaintenance(m), NoCandidate: c.noCandidate(m),
		DiscoveryLeft: max(c.discoveryEnd(m), c.votingSuspended.Until, now) - now,
		Start:         c.electionStart(m), Ranks: c.rank(m) + c.schedule(m).Penalty,
	}
	if b := &m.ballot; b.Unfinished(m.configEpoch) && b.Vote != c.self() {
		o.VoteLockLeft, o.VotedFor, o.VoteEpoch = max(b.LockEnd(c.voteStanding(m)), now)-now, c.candidateName(m, b.Vote), b.Epoch
	}
	if m.election.Attempts > 0 {
		o.RetryIn = max(m.election.PauseUntil, now) - now
	}
	return o
}

// noCandidate returns the reason why no server of m can be promoted, or nil if one can, or may once pending INFO arrives.
func (c *Core) noCandidate(m *master) *diagnose.NoCandidate {
	switch {
	case c.electionMaySucceed(m):
		return nil
	case m.synchronous():
		return &diagnose.NoCandidate{IsSynchronous: true, Detail: c.syncFailoverBlocked(m).Cause}
	case c.decision(m).Reason.Exists():
		return &diagnose.NoCandidate{IsWaiting: true, Detail: c.waitText(c.decision(m))}
	}
	return &diagnose.NoCandidate{Detail: c.rejectionSummary(m)}
}

// electionStart returns when this Sentinel starts its next election for m. IsBlocked means that no time is planned (farAway).
func (c *Core) electionStart(m *master) diagnose.ElectionStart {
	at := m.election.startAt // the delay of a rank may have been added to farAway
	return diagnose.ElectionStart{IsBlocked: at >= farAway, In: max(at, c.now.Mono) - c.now.Mono}
}

// notReadyReason describes why a failover could not succeed if m went down now, or returns "". The overview shows it.
func (c *Core) notReadyReason(m *master) string {
	readiness := c.readiness(m)
	return readiness.Obstacle()
}

// readiness gathers the facts that decide whether a failover could succeed if m went down now. It runs for every
// overview, so it builds a text only for a condition that holds. With strict-durability, a vote counts only once it is
// saved, so the peers that cannot write their state file (UnsavedPeers) reduce the available votes.
//
// Rule: O-32.
func (c *Core) readiness(m *master) diagnose.Readiness {
	now := c.now.Mono
	r := diagnose.Readiness{
		Electorate: c.electorate(m), IsTilted: c.tilt, Impairment: m.impairment(), Unreachable: c.unreachableReason(m),
		Sync: c.syncReport(m), UsesLeases: m.usesLeases(),
		IsDiskStalled: c.disk.Blocking && !c.disk.Failing, DiskProblem: c.diskProblem(), IsDurabilityStrict: c.StrictDurability(), UnsavedPeers: c.unsavedPeers(m),
		LastEpoch: c.lastEpoch(m), IsVotingSuspended: c.votingSuspended.Until > now, IsDiscovering: c.discoveryEnd(m) > now,
	}
	r.AllProxiesRefuse = r.Sync != nil && m.fleet.AllRefuse(c.now.Mono)
	switch {
	case c.inMaintenance(m):
		r.Hold = c.maintenanceLeft(m)
	case now < c.limitedUntil(m):
		r.Hold = c.heldBy(m)
	}
	if chosen := c.decision(m).chosen(); chosen != nil {
		r.Candidate = c.replicaName(chosen.addr)
	} else {
		r.Rejections = c.rejectionSummary(m)
	}
	if !c.hasEnoughGoodReplicas(m) {
		r.LacksGoodReplicas, r.GoodReplicas, r.MinGoodReplicas = true, c.goodReplicas(m), m.options.MinGoodReplicas
	}
	return r
}

// countDownReports counts the Sentinels that report m down, including this one. Operators see it next to the quorum.
func (c *Core) countDownReports(m *master) int {
	n := m.countPeersThat(func(p *peer) bool { return p.reportsDown(c) })
	if m.sdown {
		n++
	}
	return n
}

// repointProgress returns how many replicas have been repointed to the promoted one, and how many must be in total.
func (m *master) repointProgress() (done, all int) {
	for _, r := range m.replicas {
		if !r.promoted {
			all++
		}
		if r.reconf == reconfDone {
			done++
		}
	}
	return done, all
}

// candidateName returns the name under which messages show the candidate with a run ID: its address if it is a known
// peer.
func (c *Core) candidateName(m *master, id quorum.RunID) string {
	if p := m.findPeer(string(id)); p != nil && id != "" {
		return c.replicaName(p.addr)
	}
	return diagnose.CandidateName(id, c.self())
}
