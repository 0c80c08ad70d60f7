package sentinel

import (
	"maps"
	"slices"

	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// pendingElection explains when this Sentinel starts its election and what delays it. It reads the same schedule that decides
// the start, so the two cannot disagree.
func (e explainer) pendingElection() []status.Reason {
	c, m := e.c, e.m
	needsElection := m.odown || m.disputedSince != never
	if m.failover.state != stateNone || !needsElection {
		return nil
	}
	schedule := c.schedule(m)
	p := diagnose.PendingElection{
		IsTilted: c.tilt, Start: c.electionStart(m), Rank: c.rank(m), Penalty: schedule.Penalty, Slot: c.slot(m),
		Policy: c.heldBy(m), IsDiskFailing: c.disk.Failing, VotedFor: c.candidateName(m, m.ballot.Vote),
		Attempts: m.election.Attempts, Lost: m.election.Lost, Queued: len(c.admission.queue),
	}
	_, p.WhyDiscovering = c.takeCensus(m)
	for _, hold := range schedule.Holds {
		if left := hold.Until - c.now.Mono; left > 0 {
			p.Holds = append(p.Holds, diagnose.ActiveHold{Name: hold.Name, Left: left, IsIndefinite: hold.Until >= farAway})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.election.Failed)) {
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
		Votes: m.votesGranted(), Voters: max(f.voters, m.voters()), Quorum: m.options.Quorum,
		OwnVoteCounts: c.ownVoteCounts(m), Peers: e.peerStates(),
	}
	if f.promotionWasSent {
		a.PromotionSentAgo = e.ago(f.sentAt)
	}
	return []status.Reason{a.Reason()}
}

// replicaVerdicts returns the verdict on each replica as a candidate for promotion: the selected one first, if any, then the
// others in the order of m.replicas.
//
// Rule: O-33.
func (c *Core) replicaVerdicts(m *master) []status.Standing {
	ranking := c.ranking(m)
	return ranking.Standings()
}

// ranking gathers which of m's replicas a failover would select now, and why, so that an operator can be shown the reasons.
func (c *Core) ranking(m *master) diagnose.Ranking {
	d := c.decision(m)
	ranking := diagnose.Ranking{Replicas: make([]diagnose.RankedReplica, len(m.replicas)), Selected: -1, Basis: d.Basis}
	for k, r := range m.replicas {
		// The decision has the master at index 0, so r has index k+1 there.
		ranking.Replicas[k] = diagnose.RankedReplica{
			Name: r.name, RunID: r.runID, Report: &d.Reports[k+1], HasInfo: r.infoAt != never, IsPromoted: r == m.failover.promoted,
		}
		if k+1 < len(d.sync.Advantages) { // set only in synchronous mode
			ranking.Replicas[k].SyncAdvantage = d.sync.Advantages[k+1]
		}
		if r == d.replica() {
			ranking.Selected = k
		}
	}
	return ranking
}
