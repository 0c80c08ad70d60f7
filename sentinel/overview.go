package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/status"
)

// reachability gathers what status shows about a server or peer that does not reply. It has no effect on failure detection.
func (c *Core) reachability(i *instance) status.Reachability {
	return status.Reachability{NeverReplied: i.link.pings.NeverReplied(), ConnectionError: c.connectionError(i), UnresponsiveMS: ms(c.unresponsiveFor(i.link))}
}

// Overviews returns the summaries of at most n masters, starting at index from, in the order in which they were added.
// It changes nothing.
//
// Rule: O-7.
func (c *Core) Overviews(from, n int) []status.Overview {
	masters := c.masters[min(from, len(c.masters)):min(from+n, len(c.masters))]
	all := make([]status.Overview, len(masters))
	for i, m := range masters {
		all[i] = c.overview(m)
	}
	return all
}

// Overview returns the summary of one master, or false if there is none of that name.
//
// Rule: O-7.
func (c *Core) Overview(name string) (status.Overview, bool) {
	m := c.byName[name]
	if m == nil {
		return status.Overview{}, false
	}
	return c.overview(m), true
}

// overview gathers the figures, findings and diagnosis that status, the dashboard and the metrics show for m.
func (c *Core) overview(m *master) status.Overview {
	verdict, why := c.verdict(m)
	o := status.Overview{
		Name: m.name, State: c.masterState(m), Ready: verdict == status.VerdictReady, Verdict: verdict, Why: why,
		Address: c.replicaName(m.announcedAddr()), RunID: m.announcedInstance().runID, Epoch: uint64(m.configEpoch),
		Replicas: len(m.replicas), Sentinels: len(m.peers) + 1, Usable: c.usableSentinels(m),
		Needed: quorum.Need(m.voters(), m.options.Quorum), Quorum: m.options.Quorum,
		LastPongMS: ms(c.now.Mono - m.link.pings.LastOK), SwitchedAt: m.switched.wall, Maintenance: c.inMaintenance(m),
		MaintenanceIneffective: c.inMaintenance(m) && !c.maintenanceEffective(m),
		SDown:                  m.sdown, ODown: m.odown, Failing: m.failover.state != stateNone, LeaderEpoch: uint64(m.ballot.Epoch),
		DownAfterMS: ms(m.options.DownAfter), TimeoutMS: ms(m.options.FailoverTimeout), ParallelSyncs: m.options.ParallelSyncs,
		RTTMicros: m.link.rtt.Microseconds(), Addr: m.announcedAddr().WithAlias(""), Voters: m.voters(),
	}
	if m.shard != nil {
		o.Cluster = m.clusterOrMasterName()
	}
	// The readiness probe needs to know which peers accept this Sentinel's credentials, and which count it as a voter.
	o.PeersRejecting, o.PeersAwaited = c.credentialAcceptance(m)
	o.Recognition = m.recognition()
	o.Sync = c.syncReport(m)
	o.Reachability = c.reachability(m.announcedInstance())
	o.Resources, o.Health = m.announcedInstance().resources(), status.HealthOf(c.serverProblems(m))
	o.Problems = c.publicProblems(append(c.findings(m), c.ownFindings()...))
	o.Failovers = m.failovers
	o.Journal, o.LastBackup = m.journalReach(), m.lastBackup()
	if verdict == status.VerdictNotReady {
		o.NotReadyReason = c.notReadyReason(m)
	}
	d := c.decision(m) // shows which replicas could be promoted now; LagBytes is the largest lag among those
	for k, r := range m.replicas {
		if r.isAnnounced() && !r.sdown {
			o.OKReplicas++
		}
		if d.eligible(k) {
			o.Promotable++
			if lag, known := c.lagOf(r); known && (o.LagBytes == nil || lag > *o.LagBytes) {
				o.LagBytes = &lag
			}
		}
	}
	o.OKSentinels = 1 + m.countPeersThat(func(p *peer) bool { return !p.sdown })
	reply := c.quorumReply(m)
	o.Quorate, o.QuorateOK = reply.Str, reply.Kind != resp.Error
	service := c.serviceFacts(m, o.Ready)
	o.SpareHosts = service.SpareHosts
	causes := withoutDerivedHostLoss(m, o)
	o.Diagnosis = causes.Diagnose(&status.Explanation{
		Service: service, Group: m.clusterOrMasterName(), Deployment: c.adviceGroup(m).Deployment, ConnectionErrors: c.connectionErrors(m),
	})
	return o
}

// withoutDerivedHostLoss returns o without the finding host-loss while a replica of the cluster is down. That
// replica's shard reports the cause, and only the CLI, which sees all shards, can attach host-loss to it. host-loss warns that
// the cluster would not survive the loss of one host, and only shards have it.
func withoutDerivedHostLoss(m *master, o status.Overview) status.Overview {
	code := diagnose.CodeHostLoss.String()
	if o.Problems.Has(code) && m.shard.of.hasDownReplica() {
		isHostLoss := func(f status.Finding) bool { return f.Code == code }
		o.Problems = status.ProblemsOf(slices.DeleteFunc(slices.Clone(o.Problems), isHostLoss))
	}
	return o
}

// syncReport returns the state of synchronous mode, or nil while it is off.
//
// Rule: SY-14.
func (c *Core) syncReport(m *master) *status.SyncStatus {
	if !m.wantsSync() {
		return nil
	}
	status := c.syncStatus(m)
	return &status
}

// masterState returns the state of m for the API. TILT takes precedence, because it suspends failure detection.
func (c *Core) masterState(m *master) string {
	switch {
	case c.tilt:
		return "tilt"
	case m.failover.state != stateNone:
		return "failing_over"
	case m.odown:
		return "down"
	case m.sdown:
		return "suspected"
	}
	return "up"
}

// Detail returns one master with its options, replicas, peers and findings, or false if there is none of that name. It
// changes nothing.
//
// Rule: O-7.
func (c *Core) Detail(name string) (status.Detail, bool) {
	m := c.byName[name]
	if m == nil {
		return status.Detail{}, false
	}
	d := status.Detail{
		Overview: c.overview(m), Options: replies.Options(&m.options), Proxies: c.proxyDetails(m),
		ReplicaList: make([]status.ReplicaDetail, 0, len(m.replicas)), SentinelList: make([]status.PeerDetail, 0, len(m.peers)),
	}
	if m.failover.state != stateNone {
		d.FailoverState = m.failover.state.String()
	}
	if m.shard == nil {
		d.Options[conf.SyncReplicasOption] = itoa(m.options.SyncReplicas)
	}
	standings := c.replicaVerdicts(m) // each replica as a candidate for promotion, the selected one first
	for i := range standings {
		r := m.replicaNamed(standings[i].Replica)
		x := status.ReplicaDetail{Standing: standings[i], State: r.stateName(), LinkUp: r.info.LinkUp, Announced: r.isAnnounced(), Addr: r.addr.WithAlias("")}
		x.Reachability = c.reachability(&r.instance)
		x.Resources = r.resources()
		x.FollowsMaster = c.followsCurrentMaster(r)
		if r.info.MasterHost != "" {
			x.Follows = replication.Join(r.info.MasterHost, r.info.MasterPort)
		}
		if lag, known := c.lagOf(r); known {
			x.LagBytes = &lag
		}
		if r.reconf != reconfNone {
			x.Reconf = [...]string{reconfSent: "sent", reconfInProgress: "inprog", reconfDone: "done"}[r.reconf]
		}
		d.ReplicaList = append(d.ReplicaList, x)
	}
	for _, p := range m.peers {
		d.SentinelList = append(d.SentinelList, c.peerDetail(p))
	}
	for _, f := range c.findings(m) {
		d.Findings = append(d.Findings, f.Code.String()+": "+f.Text())
		d.FindingList = append(d.FindingList, c.publicFinding(f))
	}
	return d, true
}

// followsCurrentMaster reports whether r is configured to replicate from the master to which clients are sent.
func (c *Core) followsCurrentMaster(r *replica) bool {
	m := r.of
	if r.role != replication.Replica {
		return false
	}
	if r.followsAddr(m.announcedAddr()) {
		return true
	}
	// r may know the master by another address. The evidence for that is about m, so a promotion outdates it.
	return m.announcedInstance() == &m.instance && (m.confirmsReplica(r) || c.followsAlias(m, r))
}

// peerDetail describes p for the API. SaysDown is its opinion of the master. Counts says that it counts toward the majority.
func (c *Core) peerDetail(p *peer) status.PeerDetail {
	x := status.PeerDetail{
		Address: c.replicaName(p.addr), RunID: p.runID, Kind: p.programName(), State: p.stateName(),
		PongAgeMS: ms(c.now.Mono - p.link.pings.LastOK), HelloAgeMS: ms(c.now.Mono - p.helloReceivedAt), SaysDown: p.reportsDown(c), Counts: p.countsAsVoter(),
	}
	x.Reachability = c.reachability(&p.instance)
	x.Flags = string(c.printer().flags(&p.instance).Append(nil))
	leader, epoch := p.opinion.ReportedVote(c.now.Mono, c.params.AskPeriod)
	x.Vote, x.VoteEpoch = string(leader), uint64(epoch)
	return x
}

// programName returns the API's code for the program that p runs. "original" is Redis Sentinel, or a peer not yet identified.
func (p *peer) programName() string {
	if p.link.isGosentinel {
		return "gosentinel"
	}
	return "original"
}

// ReportingPeers returns the addresses, by run ID, of the peers that can be queried for the reports
// of a master or cluster, or of any master if name is "". Redis Sentinel keeps no reports.
//
// Rule: O-37a.
func (c *Core) ReportingPeers(name string) map[string]string {
	addresses := map[string]string{}
	for _, m := range c.masters {
		if name != "" && m.name != name && m.clusterOrMasterName() != name {
			continue
		}
		for _, p := range m.peers {
			if p.link.isGosentinel && !p.sdown && addresses[p.runID] == "" {
				addresses[p.runID] = c.replicaName(p.addr)
			}
		}
	}
	return addresses
}

// stateName returns the state of a replica or peer for the API.
func (i *instance) stateName() string {
	switch {
	case i.sdown:
		return "suspected"
	case !i.connected():
		return "disconnected"
	}
	return "up"
}

// replicaNamed returns the replica with that name, or nil.
func (m *master) replicaNamed(name string) *replica {
	for _, r := range m.replicas {
		if r.name == name {
			return r
		}
	}
	return nil
}
