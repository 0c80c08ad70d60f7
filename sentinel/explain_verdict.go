package sentinel

import (
	"cmp"
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// verdict is the first thing that is to be said of m, and the sentence that says
// it.
//
// Rule: O-31.
func (c *Core) verdict(m *master) (status.Verdict, string) {
	verdict, sentence := c.stateVerdict(m)
	return verdict, c.withTLSCause(m, c.withRootCause(m, sentence))
}

func (c *Core) stateVerdict(m *master) (status.Verdict, string) {
	switch f := &m.failover; {
	case c.tilt:
		return status.VerdictTilt, fmt.Sprintf("TILT for %s of %s: failure detection and failover are suspended", status.Lasting(c.now.Mono-c.tiltAt), status.Lasting(c.params.TiltPeriod))
	case m.changesMembers():
		return status.VerdictVoting, fmt.Sprintf("up; the Sentinels are agreeing on the members of the synchronous group in epoch %d", f.epoch)
	case f.state >= stateReconfSlaves:
		done, all := m.followers()
		return status.VerdictReconfiguring, fmt.Sprintf("%s has been the master for %s; %d of %s reconfigured", c.replicaName(m.current()), status.Lasting(c.now.Mono-m.lastPromotion.at), done, plural.Count(all, "replica"))
	case f.promoted != nil:
		return status.VerdictPromoting, fmt.Sprintf("promoting %s in epoch %d", f.promoted.name, f.epoch)
	case f.state >= stateSelectSlave:
		return status.VerdictPromoting, fmt.Sprintf("selecting a replica in epoch %d", f.epoch)
	case f.state == stateWaitStart:
		voters := max(f.voters, m.voters())
		return status.VerdictVoting, fmt.Sprintf("requesting votes in epoch %d: %d of %d, %d needed", f.epoch, m.votes(), voters, quorum.Need(voters, m.options.Quorum))
	case m.disputed != never && m.stillDisputed():
		return status.VerdictDisputed, fmt.Sprintf("Sentinels announce different masters for config epoch %d", m.configEpoch)
	case m.odown:
		return c.verdictOfOutage(m)
	case m.sdown:
		return status.VerdictSuspected, fmt.Sprintf("SDOWN for %s; reported down by %d of %s, quorum is %d", status.Lasting(c.now.Mono-m.sdownSince), c.agreeing(m), plural.Count(m.voters(), "Sentinel"), m.options.Quorum)
	}
	if why := cmp.Or(refusal.Text(m.impairment()), refusal.Text(c.unreachable(m)), c.syncImpairment(m)); why != "" {
		return status.VerdictNotReady, why
	}
	if m.usesLeases() && c.usable(m) < quorum.Majority(m.voters()) {
		return status.VerdictNotReady, "the proxies cannot write, and no failover is possible: " + c.notReady(m)
	}
	if why := c.notReady(m); why != "" {
		return status.VerdictNotReady, "up; not ready to fail over: " + why
	}
	return status.VerdictReady, "up, ready to fail over to " + c.replicaName(c.decision(m).chosen().addr)
}

// verdictOfOutage says why there is no attempt of ours, though all agree that m is
// down.
func (c *Core) verdictOfOutage(m *master) (status.Verdict, string) {
	down := "ODOWN for " + status.Lasting(c.now.Mono-m.odownSince) + "; "
	now, usable, need := c.now.Mono, c.usable(m), quorum.Need(m.voters(), m.options.Quorum)
	b, el := &m.ballot, &m.election
	switch {
	case c.isHeldByMaintenance(m):
		return status.VerdictMaintenance, down + refusal.Text(c.heldBy(m))
	case c.heldBy(m) != nil:
		return status.VerdictHeld, down + "failover blocked: " + refusal.Text(c.heldBy(m))
	case usable < need:
		return status.VerdictNoMajority, fmt.Sprintf("%s%d of %s usable, %d needed", down, usable, plural.Count(m.voters(), "Sentinel"), need)
	case b.Unfinished(m.configEpoch) && b.Vote != c.self() && b.LockEnd(c.standing(m)) > now:
		return status.VerdictYielded, fmt.Sprintf("%svoted for %s in epoch %d, vote lock expires in %s", down, c.candidateName(m, b.Vote), b.Epoch, status.Lasting(b.LockEnd(c.standing(m))-now))
	case m.synchronous() && !c.anyEligible(m):
		return status.VerdictNoReplica, down + "synchronous mode blocks the failover: " + c.syncFailoverBlocked(m).cause
	case !c.anyEligible(m) && c.decision(m).Reason != "":
		return status.VerdictNoReplica, down + "waiting: " + c.waitText(c.decision(m))
	case !c.anyEligible(m):
		return status.VerdictNoReplica, down + "no replica can be promoted: " + c.rejections(m)
	case max(c.discoveryEnd(m), c.votingSuspended.Until) > now:
		return status.VerdictDiscovering, fmt.Sprintf("%sthis Sentinel has just started and can start an election in %s", down, status.Lasting(max(c.discoveryEnd(m), c.votingSuspended.Until)-now))
	case el.attempts > 0 && el.pauseUntil > now:
		return status.VerdictPaused, fmt.Sprintf("%sthe last attempt failed; retrying in %s", down, status.Lasting(el.pauseUntil-now))
	}
	return status.VerdictWaitingTurn, fmt.Sprintf("%sthis Sentinel starts an election %s, delayed by %s", down, c.startText(m), plural.Count(c.rank(m)+c.schedule(m).Penalty, "rank"))
}

// startText says when an attempt of ours begins.
func (c *Core) startText(m *master) string {
	switch at := m.election.startAt; {
	case at >= farAway: // a place in the order may have been added
		return "when it is no longer blocked"
	case at <= c.now.Mono:
		return "now"
	default:
		return "in " + status.Lasting(at-c.now.Mono)
	}
}

// notReady says why a failover could not succeed if m went down now, "" if it
// could, as far as we see.
//
// Rule: O-32.
func (c *Core) notReady(m *master) string {
	usable, need := c.usable(m), quorum.Need(m.voters(), m.options.Quorum)
	now := c.now.Mono
	switch {
	case c.tilt:
		return "TILT"
	case m.impairment() != nil:
		return refusal.Text(m.impairment())
	case c.unreachable(m) != nil:
		return refusal.Text(c.unreachable(m))
	case c.syncImpairment(m) != "":
		return c.syncImpairment(m)
	case c.inMaintenance(m):
		return c.maintenanceLeft(m).String()
	case now < c.limitedUntil(m):
		return refusal.Text(c.heldBy(m))
	case usable < need:
		return fmt.Sprintf("%d of %s usable, %d needed", usable, plural.Count(m.voters(), "Sentinel"), need)
	case c.disk.Blocking && !c.disk.Failing:
		return "a configuration file write has stalled"
	case c.diskProblem() != "" && c.StrictDurability():
		return "the configuration file cannot be written: " + c.diskProblem()
	case usable-c.unsavedPeers(m) < need && c.StrictDurability():
		return fmt.Sprintf("%s cannot save a vote", plural.Count(c.unsavedPeers(m), "other Sentinel"))
	case c.lastEpoch(m) >= quorum.MaxEpoch:
		return "the current epoch is at its maximum"
	case c.votingSuspended.Until > now:
		return "the configuration file could not be written at startup"
	case c.discoveryEnd(m) > now:
		return "peer discovery is in progress"
	case c.syncRisk(m) != "":
		return c.syncRisk(m)
	case !c.someEligible(m):
		return "no replica can be promoted: " + c.rejections(m)
	case !c.enoughGood(m):
		return fmt.Sprintf("%s, min-good-replicas is %d", plural.Count(c.goodReplicas(m), "good replica"), m.options.MinGoodReplicas)
	}
	return ""
}

// agreeing is how many see m down, ourselves included.
func (c *Core) agreeing(m *master) (n int) {
	if m.sdown {
		n++
	}
	for _, p := range m.peers {
		if p.saysDown(c) {
			n++
		}
	}
	return n
}

// followers is how many replicas follow the one that was promoted, of how many.
func (m *master) followers() (done, all int) {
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

// candidateName names whom a vote is for.
func (c *Core) candidateName(m *master, id quorum.RunID) string {
	switch p := m.findPeer(string(id)); {
	case id == c.self():
		return "itself"
	case id == "":
		return "an unknown Sentinel (only the epoch was saved)"
	case p != nil:
		return c.replicaName(p.addr)
	}
	return shortID(string(id))
}
