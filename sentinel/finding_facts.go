package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/hoststatus"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file gathers the facts for package diagnose. It runs for every overview, so it formats nothing
// for a healthy master, and gathers a costly fact only if a rule can use it.

// findings returns the current findings of m. It only gathers facts; package diagnose has the rules and the wording.
//
// Rule: G-9.
func (c *Core) findings(m *master) diagnose.List {
	s := diagnose.Snapshot{
		Now: c.now.Mono, WallMS: c.now.Wall, Group: c.adviceGroup(m), LeadsFamily: m.ownsMaintenanceState(),
		Master: c.masterFacts(m), Replicas: make([]diagnose.Replica, len(m.replicas)), Peers: make([]diagnose.Peer, len(m.peers)),
		Sentinels: diagnose.Sentinels{
			Voters: m.voters(), Known: m.knownVoters(), Usable: c.usableSentinels(m), Upstream: m.upstreamVoters(),
			IsDiscovering: c.discovering(m), HelloPeriod: c.params.PublishPeriod,
		},
		Settings:   c.settingFacts(m),
		Conditions: c.conditionFacts(m), Problems: c.serverProblems(m), Unmatched: c.unmatchedSettings(m),
		LostWrites: m.lostWrites.record, BadHellos: m.badHellos, Hosts: c.hostFacts(m), RefusedProxies: m.fleet.Refused(c.now.Mono),
	}
	for k, r := range m.replicas {
		s.Replicas[k] = c.replicaFacts(r)
	}
	for k, p := range m.peers {
		s.Peers[k] = c.peerFacts(p)
	}
	s.NewestRevision, s.HasAllRevisions = c.newestRevision(m)
	c.addSyncFindings(m, &s.SyncFindings)
	if hold := c.heldBy(m); m.odown {
		s.Master.HeldBy = hold
	}
	if s.IsServing() {
		if r := c.successor(m); r != nil {
			s.Master.Successor = r.name
		}
	}
	if s.NeedsCandidate() && !c.hasEligibleReplica(m) {
		s.Master.LacksCandidate, s.Master.Rejections = true, c.rejectionSummary(m)
	}
	if m.shard != nil {
		c.findShard(m, &s.ShardFindings)
	}
	return s.Findings()
}

// ownFindings returns the findings about this Sentinel itself, which affect all its masters.
func (c *Core) ownFindings() diagnose.List {
	self := diagnose.Self{WallMS: c.now.Wall, SignsHellos: c.signsHellos(), AcceptsAnonymous: c.acceptsAnonymous()}
	self.SaveError, self.Certificate = c.diskProblem().String(), c.certificate
	if c.certificate.ExpiresSoon(c.now.Wall) {
		self.Renewal = c.renewalGroup()
	}
	return self.Findings()
}

// subject identifies i in a finding.
func (c *Core) subject(i *instance) diagnose.Subject {
	roles := [...]diagnose.Role{kindMaster: diagnose.RoleMaster, kindReplica: diagnose.RoleReplica, kindPeer: diagnose.RolePeer}
	return diagnose.Subject{Role: roles[i.kind], Master: i.of.name, Name: i.name, Host: i.addr.Shown(c.announceHostnames), Port: i.addr.Port}
}

func (c *Core) instanceFacts(i *instance) diagnose.Instance {
	f := diagnose.Instance{Subject: c.subject(i), IsDown: i.sdown}
	if i.hasTLSFailure() {
		f.TLSError = refusal.Quoted(i.link.failure.Text)
	}
	if i.sdown || i.kind == kindMaster {
		f.Failure = c.connectionError(i) // no finding uses it for other instances
	}
	return f
}

func (c *Core) serverFacts(i *instance) diagnose.Server {
	return diagnose.Server{
		Instance: c.instanceFacts(i), HasReported: i.infoAt != never, Info: i.infoText, HasStalledDisk: i.process.fsyncs.Stalled(),
		HasRevision: i.process.Revision.IsCurrent(c.now.Mono), Revision: i.process.Revision.Own, RelayedRevision: i.process.Revision.Relayed,
	}
}

// masterFacts gathers the facts for the findings about m. Current is the promoted replica once that has been announced.
func (c *Core) masterFacts(m *master) diagnose.Master {
	f := diagnose.Master{
		Server: c.serverFacts(&m.instance), Current: c.subject(m.announcedInstance()), Memory: m.announcedInstance().resources(),
		IsODown: m.odown, HasMasterRole: m.role == replication.Master, IsClusterNode: m.isClusterNode(), WasImporting: m.copies.wasImporting,
		HasMinReplicas: m.info.MinReplicas, ReplicasForWrites: m.replicasForWrites(),
		HasNoGoodReplica: m.rejectsWrites(), HasRejectedWrites: m.hasRejectedWrites(), HasPausedWrites: c.hasPausedWrites(m),
		IsFenced: m.fence.IsUp(), IsLoading: m.loading(), Loss: m.copies.restart.Finding(c.now.Mono),
	}
	if m.serverFailover.IsRunning() {
		f.FailoverCommandFor = c.now.Mono - m.serverFailover.Since()
	}
	if c.inMaintenance(m) && m.restartedUnassigned() && c.isHeldByMaintenance(m) {
		f.IsUnassigned = true // it has restarted without a role, and maintenance keeps it so; Obstacle is why it cannot resume
		if obstacle := c.rejoinObstacle(m, c.automaticDecision(m)); obstacle.Exists() {
			f.Obstacle = obstacle
		}
	}
	f.Preferred, f.PreferredBy = c.preferredServer(m) // a replica that outranks the master, and the criterion
	return f
}

// replicaFacts gathers the facts for the findings about r. IsClaimed: other Sentinels call it their master. IsReused: an
// unrelated server seems to have its address. IsUnassigned: it has restarted without a role, and its master may lack its data.
func (c *Core) replicaFacts(r *replica) diagnose.Replica {
	f := diagnose.Replica{
		Server: c.serverFacts(&r.instance), DownFor: c.now.Mono - r.sdownSince,
		HasBrokenLink: c.hasBrokenLink(r), HasOtherDataSet: r.holdsOtherDataSet(), Resyncs: &r.resyncs,
		IsClaimed: c.mustNotReconfigure(r) && r.identity.IsClaimed(c.now.Mono), Claims: len(r.identity.Claims),
		IsReused: r.identity.IsReused, MayBeFormerMaster: r.mayBeFormerMaster() && r.reportedOnThisConnection(),
		IsPromotable: c.globalConf.ExternalPort != 0 && c.mayJoin(&r.instance), // only to warn of a missing external address
	}
	f.IsUnassigned = c.inMaintenance(r.of) && f.HasBrokenLink && r.restartedUnassigned() && !r.of.hasDataOf(r)
	return f
}

// peerFacts gathers the facts for the findings about p. It includes the forwarded commands that p has failed to acknowledge,
// but not those that have expired or been superseded, or whose reply is still awaited, because they need no action.
//
// isGosentinel is false until p has replied to INFO, so IsUpstream waits for that reply (kindOn). An error shows nothing.
func (c *Core) peerFacts(p *peer) diagnose.Peer {
	f := diagnose.Peer{
		Instance: c.instanceFacts(&p.instance), IsVoter: p.countsAsVoter(),
		SilentFor: c.now.Mono - p.helloReceivedAt, UnsignedFor: c.now.Mono - p.signedAt,
		IsUpstream: p.proven() && p.link.kindOn != 0 && !p.link.refusesInfo && !p.link.isGosentinel, DeniesPeerList: p.roster.IsDenied,
	}
	for _, d := range p.deliveries() {
		state, reason := c.ackStatus(p, d)
		if c.deliveryMatters(p.of, d) && d.IsMissing(state) && state != forwarding.Awaited {
			f.Unacknowledged = append(f.Unacknowledged, diagnose.Delivery{Command: d.Text(), Reason: c.peerReason(p, reason)})
		}
	}
	return f
}

func (c *Core) settingFacts(m *master) diagnose.Settings {
	o := &m.options
	f := diagnose.Settings{
		Quorum: o.Quorum, ExpectedSentinels: o.ExpectedSentinels, ExpectedReplicas: o.ExpectedReplicas,
		WantsSync: m.wantsSync(), WatchesSignatures: c.globalConf.HelloAuth == conf.AuthWatch,
		DownAfter: m.downAfter, UnreachableAfter: m.unreachableAfter, LacksTCPAcks: c.lacksAcks,
		ExternalPort: c.globalConf.ExternalPort, ExternalAddresses: c.globalConf.ExternalAddresses,
	}
	if m.upstreamVoters() > 0 {
		f.Guards = o.Guards() // the gosentinel options in use, which Redis Sentinel peers ignore
	}
	return f
}

// conditionFacts returns the faults that supervisors have reported. A server that is not monitored, for example
// because it has never started, has no instance, so its fault is attributed to the master.
func (c *Core) conditionFacts(m *master) (all []diagnose.Condition) {
	for _, x := range c.currentConditions(m) {
		i := m.instanceAt(x.Addr)
		if i == nil {
			i = &m.instance
		}
		all = append(all, diagnose.Condition{Code: x.Code, Subject: c.subject(i), Address: c.replicaName(x.Addr), Text: x.Text, Step: x.Step})
	}
	return all
}

// hostFacts returns the Sentinel hosts that have a problem: a failed save, an expiring certificate or a failing proxy.
func (c *Core) hostFacts(m *master) (all []diagnose.Host) {
	c.eachHost(m, func(i *instance, host string, s hoststatus.Status) {
		h := diagnose.Host{Name: host, SaveError: s.NotSaved, Certificate: s.Certificate}
		for _, p := range s.Proxies {
			if c.isProxyFailureOf(m, p) {
				h.FailingProxies = append(h.FailingProxies, p.Failure())
			}
		}
		if s.HasOwnProblem() || h.FailingProxies != nil {
			h.Subject, h.Renewal = c.subject(i), c.renewalGroup()
			all = append(all, h)
		}
	})
	return all
}

// hasBrokenLink reports whether r responds but does not replicate. It is false while the master is down, loading,
// unreachable or failing over, because the fault is then not the replica's.
//
// Rule: O-141.
func (c *Core) hasBrokenLink(r *replica) bool {
	responds := !r.sdown && r.connected() && r.infoAt != never
	linkDown := r.role == replication.Replica && !r.info.LinkUp && !r.info.Syncing && !r.info.Loading
	if !responds || !linkDown {
		return false
	}
	m := r.of
	return !m.sdown && !m.loading() && m.failover.state == stateNone && c.unreachableReason(m) == nil
}

// lostSpare returns a replica whose absence leaves a synchronous group without a spare member, or nil. Without a
// spare, the loss of one more member stops writes.
func (c *Core) lostSpare(m *master, members []status.SyncMember) *replica {
	var absent *replica
	valid := 0
	for _, r := range m.replicas {
		isValid := slices.ContainsFunc(members, func(member status.SyncMember) bool { return member.RunID == r.runID && member.Valid() })
		switch {
		case isValid:
			valid++
		case r.sdown, c.mayJoin(&r.instance): // a supervisor sets priority 0 before it stops its server
			absent = r
		}
	}
	if valid > m.sync.record.Replicas {
		return nil
	}
	return absent
}

// holdsOtherDataSet reports whether r replicates a history that is unrelated to its master's.
func (r *replica) holdsOtherDataSet() bool {
	// A stopped replica's last INFO still shows a working link, while failovers give the master new IDs.
	if !r.reportedOnThisConnection() || r.role != replication.Replica || !r.info.LinkUp {
		return false
	}
	return r.info.IsUnrelatedTo(&r.of.info)
}

// The functions below gather the facts for package advice.
//
// Rule: O-142.

// adviceGroup describes the deployment of m, so that a finding can recommend the commands that fit it.
func (c *Core) adviceGroup(m *master) advice.Group {
	g := advice.Group{Name: m.clusterOrMasterName(), IsCluster: m.shard != nil, Deployment: advice.SelfManaged}
	if m.hasSupervisedServer() {
		g.Deployment = c.supervisedDeployment(m)
	}
	return g
}

// renewalGroup returns the group whose tools renew this Sentinel's certificate.
func (c *Core) renewalGroup() advice.Group {
	// init and the chart give each group its own Sentinels.
	isOneCluster := len(c.clusters) == 1 && len(c.masters) > 0 && len(c.masters) == len(c.clusters[0].shards)
	if (len(c.masters) != 1 && !isOneCluster) || !c.expectsSupervisors(c.masters[0]) {
		return advice.Group{Deployment: advice.SelfManaged}
	}
	m := c.masters[0]
	return advice.Group{Name: m.clusterOrMasterName(), Deployment: c.supervisedDeployment(m)}
}

// supervisedDeployment returns how a supervised group was deployed. A set-up such as the Compose file uses the
// supervisor without the files that init generates, so advice about those files would not apply to it.
func (c *Core) supervisedDeployment(m *master) advice.Deployment {
	deployment := advice.SupervisedAt(m.addr.Shown(c.announceHostnames))
	hasFilesOfInit := c.globalConf.StateFile != "" && c.signsHellos()
	if deployment == advice.Init && !hasFilesOfInit {
		return advice.SelfManaged
	}
	return deployment
}

// respondingNode returns a node on which an operator can run a suggested command: a master that is up and that the
// other nodes know, or else the first master.
func (rc *redisCluster) respondingNode() *instance {
	for _, m := range rc.shards {
		at := m.announcedInstance()
		node := rc.NodeAt(at.addr)
		if !at.sdown && node != nil && !node.Missing {
			return at
		}
	}
	return rc.shards[0].announcedInstance()
}

// Access is the input that says whether clients must authenticate to this Sentinel. That depends on the ACL users,
// which the core does not have. Until the first such input, the core relies on requirepass.
type Access struct{ LoginRequired bool }

func (Access) isInput() {}

// acceptsAnonymous reports whether a client can send commands without a password. That is a finding only if hellos are
// signed, because such a client can reconfigure this Sentinel without knowing the hello secret.
//
// Rule: G-9.
func (c *Core) acceptsAnonymous() bool {
	if c.accessKnown {
		return !c.access.LoginRequired
	}
	return c.globalConf.DefaultPassword() == ""
}
