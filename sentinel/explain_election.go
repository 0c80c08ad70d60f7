package sentinel

import (
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// start explains when this Sentinel starts its election and what delays it. It reads the same schedule that decides
// the start, so the two cannot disagree.
func (e explainer) start() []status.Reason {
	c, m := e.c, e.m
	needsElection := m.odown || m.disputed != never
	if m.failover.state != stateNone || !needsElection {
		return nil
	}
	schedule := c.schedule(m)
	p := diagnose.PendingElection{
		IsTilted: c.tilt, Start: c.electionStart(m), Rank: c.rank(m), Penalty: schedule.Penalty, Slot: c.slot(m),
		Policy: c.heldBy(m), IsDiskFailing: c.disk.Failing, VotedFor: c.candidateName(m, m.ballot.Vote),
		DiscoveryDetail: c.stillOpen(m), Attempts: m.election.attempts, Lost: m.election.lost, Queued: len(c.admission.queue),
	}
	for _, hold := range schedule.Holds {
		if left := hold.Until - c.now.Mono; left > 0 {
			p.Holds = append(p.Holds, diagnose.ActiveHold{Name: hold.Name, Left: left, IsIndefinite: hold.Until >= farAway})
		}
	}
	for _, id := range sortedKeys(m.election.failed) {
		p.Failed = append(p.Failed, c.candidateName(m, id))
	}
	return []status.Reason{p.Reason()}
}

// attempt describes this Sentinel's failover in progress.
func (e explainer) attempt() []status.Reason {
	c, m, f := e.c, e.m, &e.m.failover
	if f.state == stateNone {
		return nil
	}
	a := diagnose.RunningAttempt{
		Kind: f.kind.String(), ChangesMembers: m.changesMembers(), IsForced: f.forced, IsShard: m.shard != nil,
		Epoch: f.epoch, StartedAgo: e.ago(f.startedAt), State: f.state.String(), InStateFor: c.now.Mono - f.stateSince,
		Votes: m.votes(), Voters: max(f.voters, m.voters()), Quorum: m.options.Quorum,
		OwnVoteCounts: c.ownVoteCounts(m), Peers: e.peerStates(),
	}
	if f.sentOne {
		a.PromotionSentAgo = e.ago(f.sentAt)
	}
	return []status.Reason{a.Reason()}
}

// standings returns the verdict on each replica as a candidate for promotion: the selected one first, if any, then the
// others in the order of m.replicas.
//
// Rule: O-33.
func (c *Core) standings(m *master) []status.Standing {
	d := c.decision(m)
	all := make([]status.Standing, 0, len(m.replicas))
	for k, r := range m.replicas {
		s := d.standingOf(k)
		if r == d.replica() {
			all = append([]status.Standing{s}, all...)
			continue
		}
		all = append(all, s)
	}
	return all
}

// standingOf returns the verdict on m.replicas[k] with its reason.
func (d *decision) standingOf(k int) status.Standing {
	r, best := d.m.replicas[k], d.replica()
	candidate, why := d.replicas()[k].Candidate, d.replicas()[k].Rejection
	s := status.Standing{
		Replica: r.name, RunID: r.runID, Priority: candidate.Priority, Offset: candidate.Offset,
		LinkDownMS: ms(max(0, candidate.LinkDown)), PingAgeMS: ms(candidate.SinceOK), Foreign: candidate.Foreign,
	}
	if r.infoAt != never {
		age := ms(candidate.InfoAge)
		s.InfoAgeMS = &age
	}
	switch {
	case r == d.m.failover.promoted:
		s.Verdict = "chosen"
	case r == best && d.Basis == bestcopy.BestAvailable:
		s.Verdict, s.Because = "would be promoted", "it has the best available copy"
	case r == best && why != "":
		s.Verdict, s.Because = "carried on", "another Sentinel has started to promote it"
	case r == best:
		s.Verdict = "would be promoted"
		s.By, s.Because = d.whyBest()
	case why != "":
		s.Verdict, s.Because = "rejected", why
	default:
		s.Verdict = "eligible"
		if best != nil && d.Basis != bestcopy.BestAvailable {
			by, advantage := d.advantageOver(k)
			s.By, s.Because = by, best.name+" "+advantage
		}
	}
	return s
}

// whyBest returns the criterion by which the selected replica beats the next eligible one, and a sentence about it.
func (d *decision) whyBest() (by, text string) {
	next, reports := -1, d.replicas()
	for k := range reports {
		isOther := k+1 != d.Server && reports[k].Rejection == ""
		if isOther && (next < 0 || replication.Better(reports[k].Candidate, reports[next].Candidate)) {
			next = k
		}
	}
	if next < 0 {
		return "", "it is the only eligible replica"
	}
	by, advantage := d.advantageOver(next)
	return by, "it " + advantage + ", " + d.m.replicas[next].name + " is the next choice"
}

// advantageOver returns the criterion by which the selected replica ranks above m.replicas[k], and a phrase for it.
// Reports and Advantages have the master at index 0, so that replica has index k+1 there.
func (d *decision) advantageOver(k int) (by, text string) {
	if d.m.synchronous() && d.sync.Advantages[k+1] != "" {
		return "synchronous_mode", d.sync.Advantages[k+1]
	}
	return replication.Advantage(d.Reports[d.Server].Candidate, d.replicas()[k].Candidate)
}
