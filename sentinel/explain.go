package sentinel

import (
	"fmt"
	"io"
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/status"
)

// Explain writes the explanation of one master as text. It changes no state. It returns w's error, or an error if
// there is no such master.
//
// Rule: O-35, O-43.
func (c *Core) Explain(w io.Writer, name string) error {
	e, ok := c.Explanation(name)
	if !ok {
		return fmt.Errorf("no such master: %q", name)
	}
	_, err := io.WriteString(w, e.Text())
	return err
}

// Explanation describes the state of one master as of the last step: why it is down or up, when an election starts and
// what delays it, how the Sentinels have voted, and why each replica would be promoted or not. It returns false if
// there is no such master, and changes no state.
//
// Rule: O-7, O-30.
func (c *Core) Explanation(name string) (status.Explanation, bool) {
	m := c.byName[name]
	if m == nil {
		return status.Explanation{}, false
	}
	e := explainer{c: c, m: m}
	x := status.Explanation{
		Master: name, Address: c.replicaName(m.announcedAddr()), ConfigEpoch: uint64(m.configEpoch), CurrentEpoch: uint64(c.epoch),
		Sentinel: c.myID, At: status.Moment(c.now.Wall), Sync: c.syncReport(m), ConnectionErrors: c.connectionErrors(m),
		ServerProblems: c.serverProblems(m),
		Supervised:     m.hasSupervisedServer(),
		Group:          m.clusterOrMasterName(),
		Deployment:     c.adviceGroup(m).Deployment,
	}
	x.Verdict, x.Sentence = c.verdict(m)
	x.Ready = x.Verdict == status.VerdictReady
	x.Service = c.serviceFacts(m, x.Ready) // whether m serves writes and, if not, why
	if best := c.decision(m).chosen(); best != nil && m.failover.state == stateNone {
		x.WouldPromote = c.replicaName(best.addr)
	}
	x.UnreachableAfterMS = ms(m.unreachableAfter)
	x.NeverReplied = m.announcedInstance().link.pings.NeverReplied()
	undiscovered := status.Undiscovered(m.link.pings.NeverReplied(), len(m.replicas), len(m.peers))
	x.Reasons = slices.Concat(
		diagnose.ExplainConnections(x.ConnectionErrors, undiscovered), e.config(), e.ping(),
		diagnose.ExplainHealth(m.impairment(), m.sdown, c.tlsFailures(m)),
		e.replicationLinks(), diagnose.ExplainServerProblems(x.ServerProblems),
		diagnose.ExplainStartFailures(c.conditionFacts(m), m.shard != nil), e.sync(x.Sync), e.cluster(),
		e.agreement(), e.ballot(), e.pendingElection(), e.attempt(), e.replicas(), e.failback(),
		diagnose.ExplainDisk(c.disk.Blocking && !c.disk.Failing, c.diskProblem(), c.slowDisk),
	)
	return x, true
}

// Masters returns the names of all masters, sorted.
func (c *Core) Masters() []string {
	names := make([]string, len(c.masters))
	for i, m := range c.masters {
		names[i] = m.name
	}
	slices.Sort(names)
	return names
}

// explainer gathers the facts for the reasons in one master's explanation. Each method covers one topic, and returns
// nil if the topic does not apply. Package diagnose has the wording.
type explainer struct {
	c *Core
	m *master
}

// ago formats the time since t.
func (e explainer) ago(t time.Duration) string { return diagnose.Ago(e.c.now.Mono, t) }

// config reports the master's address and epochs, and which Sentinel last switched it.
func (e explainer) config() []status.Reason {
	c, m := e.c, e.m
	config := diagnose.Configuration{
		Address: c.replicaName(m.announcedAddr()), ConfigEpoch: m.configEpoch, CurrentEpoch: c.epoch,
		SwitchedAt: m.switched.wall, IsOwnSwitch: m.switched.by == "", SwitchedBy: c.candidateName(m, quorum.RunID(m.switched.by)),
	}
	return []status.Reason{config.Reason()}
}

// ping explains why this Sentinel considers the master SDOWN or not. A master is also SDOWN once it has reported the replica
// role for ReplicaLimit. StalledAgo is set if this Sentinel's own TILT or suspension has restarted the down-after timer.
func (e explainer) ping() []status.Reason {
	c, m, l := e.c, e.m, e.m.link
	p := diagnose.PingState{
		Silence: l.silence(c), DownAfter: m.downAfter, Connection: l.cmd.state.String(), LastReplyAgo: e.ago(l.pings.LastValidReply),
		NeverReplied: l.pings.NeverReplied(), HasConnectionError: c.connectionError(&m.instance) != nil, IsLoading: m.loading(),
		ReplicaFor: c.now.Mono - m.roleSince, ReplicaLimit: m.downAfter + 2*c.params.InfoPeriod,
	}
	// The time limit for role:slave is irrelevant if another rule makes the master SDOWN immediately.
	p.IsReplica = m.role == replication.Replica && m.syncDownTime() == farAway && !m.copies.unfit && !m.seed.isReplaced
	if m.sdown {
		p.IsDown, p.DownFor, p.DownCause = true, c.now.Mono-m.sdownSince, c.downCause(m)
	}
	if c.pingClocksResetAt > l.pings.LastOK {
		p.StalledAgo = e.ago(c.pingClocksResetAt)
	}
	if m.rebooted {
		p.RebootedAgo = e.ago(m.rebootedAt)
	}
	return []status.Reason{p.Reason()}
}

// agreement reports which Sentinels count toward ODOWN, and whether enough are reachable to elect a leader.
func (e explainer) agreement() []status.Reason {
	c, m := e.c, e.m
	a := diagnose.Agreement{
		Electorate: c.electorate(m), Agreeing: c.countDownReports(m), Peers: e.peerStates(),
		IsSDown: m.sdown, IsODown: m.odown, ODownFor: c.now.Mono - m.odownSince,
	}
	return []status.Reason{a.Reason(), diagnose.ExplainUsable(a.Electorate, a.Peers)}
}

// peerStates returns each peer's reachability, opinion of the master and vote, for the reasons about ODOWN and the attempt.
// Upstream means Redis Sentinel. A displaced peer has no vote, because another process may be replying at its address.
func (e explainer) peerStates() (states []diagnose.PeerState) {
	for _, p := range e.m.peers {
		isUpstream := !p.link.isGosentinel && p.link.identity.Proof != peermsg.ProofNone // the kind of a peer that has never replied is unknown
		s := diagnose.PeerState{
			Name:      diagnose.PeerLabel(e.c.replicaName(p.addr), p.runID, isUpstream),
			HasNoVote: p.isDisplaced(), IsConnected: p.connected(), IsDown: p.sdown, DownFor: e.c.now.Mono - p.sdownSince,
			ReportsDown: p.reportsDown(e.c), ReportedDown: p.opinion.IsDown, HasRepliedSinceSDown: p.opinion.RepliedInOutage,
			Vote: p.voteReply.Kind.String(), HasGranted: p.voteReply.Kind == quorum.VoteGranted,
		}
		if p.opinion.HasReplied {
			s.LastReplyAgo = e.ago(p.opinion.RepliedAt)
		}
		states = append(states, s)
	}
	return states
}

// ballot reports this Sentinel's latest vote, and for how long that prevents a vote for another candidate.
func (e explainer) ballot() []status.Reason {
	c, m := e.c, e.m
	b := &m.ballot
	if c.disk.Failing {
		return nil // a restart may forget the vote
	}
	// A vote explains nothing if its election has produced a configuration and the candidate is no longer known.
	if b.Epoch == 0 || b.Vote == "" && !b.Unfinished(m.configEpoch) {
		return nil
	}
	v := diagnose.Vote{Epoch: b.Epoch, For: b.Vote, Name: c.candidateName(m, b.Vote)}
	if b.Unfinished(m.configEpoch) && b.Vote != c.self() {
		v.HasLock, v.LockLeft = true, b.LockEnd(c.voteStanding(m))-c.now.Mono
	}
	return []status.Reason{v.Reason()}
}

// replicas explains which server would be promoted now, and gives the verdict on each replica.
func (e explainer) replicas() []status.Reason {
	c, m := e.c, e.m
	standings, d := c.replicaVerdicts(m), c.decision(m)
	s := diagnose.Selection{
		HasChoice: d.chosen() != nil, RestoresMaster: d.chosen() == &m.instance, IsMasterLoading: m.loading(),
		IsWaiting: d.Action == bestcopy.Wait && d.Reason.Exists(), WaitsFor: c.waitText(d), HasDeadline: d.waitsUntilDeadline(), WaitLeft: d.Deadline - c.now.Mono,
	}
	for _, standing := range standings {
		entry := diagnose.SelectionEntry{Standing: standing, Rank: d.preferenceOrder(standing.Replica)}
		entry.LagBytes, entry.HasLag = c.lagOf(m.replicaNamed(standing.Replica))
		s.Replicas = append(s.Replicas, entry)
	}
	return []status.Reason{s.Reason()}
}
