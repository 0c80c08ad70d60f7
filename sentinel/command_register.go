package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/internal/supervised"
	"gosentinel/sentinel/status"
)

// A supervisor is the gosentinel process that starts and stops one Redis server. A member is a server that synchronous mode's
// record lists. The announced instance is the master that clients are given, which during a failover may be the new one.

const (
	// maxApplicants bounds the unknown servers of one master that are being checked.
	maxApplicants = 16
	// applicantTTL is how long the result of such a check is used.
	applicantTTL = 2 * time.Second
	// registerInfoInterval is the least time between INFO requests that registrations cause.
	registerInfoInterval = 100 * time.Millisecond
)

// registerCommand handles SENTINEL REGISTER, with which a supervisor announces its server and learns how this Sentinel
// counts it. The reply never waits for a check, because the supervisor repeats the command.
//
// Rule: M-2, K-2.28.
func (c *Core) registerCommand(in Request) {
	m := c.masterOrRefuse(in)
	if m == nil {
		return
	}
	args := cmdargs.ParseRegister(in.Args[3:])
	addr, isHostValid := c.addressOrLookup(args.Host, args.Port)
	if rejected := args.Check(isHostValid, m.belongsToCluster() && m.shard == nil); rejected != nil {
		c.replyError(in.ID, rejected.String())
		return
	}
	c.recordConditions(m, addr, args.RunID, args.Conditions) // what the supervisor reports, such as a requested stop
	role, reason := c.registerServer(m, addr, args.RunID)
	reply := c.groupRegistration(m)
	reply.Fence, reply.HasFence = m.recordFence(role, args.Conditions[membership.FenceField])
	reply.Role, reply.Reason, reply.Reliance = role, refusal.Text(reason), c.reliance(m, addr, args.RunID)
	if m.shard != nil {
		reply.Standing, reply.MasterID = c.nodeStanding(m, addr), m.shard.Owner
	}
	c.reply(in.ID, reply.Reply())
}

// groupRegistration returns the fields of the reply that describe the group rather than the registering server. A replica's
// supervisor compares its offset with that of an exiting master (FinalOffset), and uses the master's maxmemory.
func (c *Core) groupRegistration(m *master) replies.Registration {
	reply := replies.Registration{
		SentinelID: c.myID, Voters: m.voters(), Quorum: m.options.Quorum,
		SyncReplicas: m.sync.record.Replicas, IsFailingOver: m.failover.state != stateNone,
	}
	for _, p := range m.peers {
		if p.proven() { // it is up and has confirmed its run ID
			reply.Peers = append(reply.Peers, c.replicaName(p.addr))
		}
	}
	reply.MasterExit = m.masterExit()
	if m.final.RunID == m.runID { // the final offset of an earlier process means nothing for this one
		reply.FinalOffset = m.final.Offset
	}
	reply.NewestRevision, _ = c.newestRevision(m) // of the configuration files; a server with a lower one missed a rollout
	if memory := m.announcedInstance().resources(); memory != nil {
		reply.MasterLimit, reply.Share = memory.MaxMemoryBytes, m.groupShare()
	}
	return reply
}

// groupShare includes the servers that are down, because they must hold the data again when they return.
//
// Rule: M-141.
func (m *master) groupShare() membership.GroupShare {
	share := membership.GroupShare{IsComplete: true}
	m.eachServer(func(i *instance) { share = i.process.AddShare(share) })
	return share
}

// nodeStanding returns whether the cluster node at addr is still its shard's master. Its supervisor needs that before
// a start, because a master that returns with older data would overwrite its replicas. Replaced: another node is the
// running master. Secondary: another node is the master, but is not known to run. Overtaken: this node is the master,
// but a replica may have newer data. Named: this node is the master, and no replica can take over.
//
// Rule: M-102.
func (c *Core) nodeStanding(m *master, addr replication.Addr) membership.Standing {
	current := m.announcedInstance()
	if m.instanceAt(addr) != current {
		if current.reportedOnThisConnection() && !current.sdown && current.info.Role == replication.Master {
			return membership.Replaced
		}
		return membership.Secondary
	}
	if m.odown && c.shardDecisionIgnoringMaintenance(m).Row == cluster.RowUnsafe {
		return membership.Named // the promotion is on hold until the master returns
	}
	for _, r := range m.replicas {
		isRunning := !r.sdown && r.link.refusals.Count == 0
		// A replica that has had no link since its start has only what it had saved.
		hasRestarted := r.reportedOnThisConnection() && !r.info.LinkUp && r.info.LinkDown < 0
		// Waiting for a replica that lacks writes would let the cluster elect it. An INFO from before the failure cannot show that.
		isOutdated := m.sdown && r.infoSentAt > m.sdownSince && !r.isCurrent()
		if isRunning && !hasRestarted && !isOutdated {
			return membership.Overtaken
		}
	}
	return membership.Named
}

// reliance returns how much the group depends on the server at addr. Its supervisor uses that to decide whether the
// server may stop, and whether damaged files may be set aside. Of the other replicas, one Confirms if it is a member
// that is up to date, and is Rewriting if it is up to date but still replacing outdated files, which a stop may wait for.
//
// Rule: M-17.
func (c *Core) reliance(m *master, addr replication.Addr, runID string) membership.Reliance {
	record, self := &m.sync.record, m.instanceAt(addr)
	group := membership.Group{
		IsMaster: self == m.announcedInstance(), IsMember: record.HasProcess(runID), SyncReplicas: record.Replicas,
		Serving:         m.reportedOnThisConnection() && !m.sdown && m.role == replication.Master && m.copies.history.Pending == 0,
		IsShardStopping: m.shard != nil && m.announcedInstance().process.IsStopping,
	}
	if m.wantsSync() && c.syncStatus(m).State != status.SyncActive {
		group.Serving = false
	}
	for _, r := range m.replicas {
		if &r.instance == self {
			continue
		}
		current := r.reportedOnThisConnection() && !r.sdown && r.info.LinkUp && !m.lags(r)
		group.Others = append(group.Others, membership.Other{
			Running: !r.sdown && r.link.refusals.Count == 0, Promotable: c.mayJoin(&r.instance), Confirms: current && record.HasProcess(r.runID),
			Rewriting: current && c.isReplacingFiles(r),
		})
	}
	return group.Reliance()
}

// registerServer returns the role in which this Sentinel counts the server, and the reason if that is pending. It also
// starts the admission of an unknown server, and refreshes the INFO of a known one.
func (c *Core) registerServer(m *master, addr replication.Addr, runID string) (membership.Role, refusal.Reason) {
	i := m.instanceAt(addr)
	if i == nil && m.shard != nil {
		return membership.Pending, refusal.PendingNotInShard
	}
	if i == nil {
		return membership.Pending, c.admitApplicant(m, addr, runID)
	}
	if i.runID == runID {
		i.process.MarkSupervised()
	}
	// A supervisor polls quickly while its server starts or stops, which is when INFO changes.
	if i.connected() && !i.infoPoll.isAwaited && c.now.Mono-i.infoQueriedAt >= registerInfoInterval {
		c.requestInfoNow(i)
	}
	return supervised.Registrant{
		IsReached: i.reportedOnThisConnection() && i.runID == runID, IsDown: i.sdown, Info: &i.info,
		IsMaster: i == m.announcedInstance(), MasterReplID: m.announcedInstance().info.ReplID,
		IsMember: m.sync.record.HasProcess(runID), ShouldBeMember: m.wantsSync() && c.mayJoin(i),
	}.Role()
}

// admitApplicant checks an unknown server's INFO on a separate connection, starts monitoring it if it may join, and
// returns why it does not count yet. Until then the server gets no hello and no role change, because it may have
// another group's data. The supervisor's repeated registrations drive the check.
//
// Rule: M-3.
func (c *Core) admitApplicant(m *master, addr replication.Addr, runID string) refusal.Reason {
	isExpired := func(query *serverProbe) bool {
		return query.isDone && c.now.Mono > query.sentAt+applicantTTL+selectionTimeout
	}
	m.applicants = slices.DeleteFunc(m.applicants, isExpired)
	k := slices.IndexFunc(m.applicants, func(query *serverProbe) bool { return query.addr.Same(addr) })
	switch {
	case c.isUndeclared(m.options.Servers, addr):
		return refusal.PendingUndeclared
	case addr.IP == "":
		return refusal.PendingUnresolved
	case len(m.replicas) >= maxReplicas || k < 0 && len(m.applicants) >= maxApplicants:
		return refusal.PendingLimit
	case k < 0:
		m.applicants = append(m.applicants, c.probeUnmonitored(m, addr, 0))
		return refusal.PendingCheck
	case !m.applicants[k].isDone:
		return refusal.PendingCheck
	}
	query := m.applicants[k]
	source, _ := c.cachedAddress(query.info.MasterHost, query.info.MasterPort)
	applicant := membership.Applicant{
		RunID: runID, Info: &query.info, FollowsMaster: source.Same(m.addr),
		SharesHistory: m.isGroupReplID(query.info.ReplID),
	}
	reason := refusal.Quote(applicant.Refusal())
	if reason == nil {
		m.applicants = slices.Delete(m.applicants, k, k+1)
		c.addListedReplica(m, replication.Reported{Host: addr.Host, Port: addr.Port})
		return refusal.PendingRegistered
	}
	if c.now.Mono > query.sentAt+applicantTTL {
		c.renewLookup(addr.Host) // the refusal has expired: check again, at the name's next IP
		m.applicants[k] = c.probeUnmonitored(m, c.names.Rotate(addr, query.round+1), query.round+1)
	}
	return reason
}
