package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
)

// infoPoll says whether an instance is queried for INFO outside its period.
// A caller of its methods must also touch the instance.
type infoPoll struct {
	isRequested bool // the next INFO is due immediately
	isAwaited   bool // an INFO has no reply yet, and no other is sent meanwhile
}

func (p *infoPoll) request() { p.isRequested = true }

// stopWaiting allows another INFO, because the pending reply is lost or will be outdated.
func (p *infoPoll) stopWaiting() { p.isAwaited = false }

// requestInfoAfterCommand requests INFO to learn the effect of a command that has just been sent. A pending INFO does not
// delay it, because that one precedes the command.
func (c *Core) requestInfoAfterCommand(i *instance) {
	i.infoPoll.stopWaiting()
	c.requestInfoNow(i)
}

// inheritedInfoReply handles the reply to an INFO that was sent before a switch, on a link that i has taken over. That
// is not the reply to i's own query, which therefore stays pending. It is used because a re-created replica has no other INFO yet.
func (c *Core) inheritedInfoReply(i *instance, v resp.Value, sentAt time.Duration) {
	isAwaited := i.infoPoll.isAwaited
	c.infoReply(i, v, sentAt)
	i.infoPoll.isAwaited = isAwaited
}

// sendInfoIfDue sends INFO to a master or replica if it is due. It sends the regular poll early if that is due by until, so
// that it shares a packet with a PING. At most one INFO is in flight, so a slow server gets no backlog.
//
// Rule: B-501, B-503.
func (c *Core) sendInfoIfDue(i *instance, until time.Duration) {
	if due := c.infoDue(i); due > c.now.Mono {
		if due > until || i.infoRetryAt > c.now.Mono {
			return
		}
		// Only the regular poll may be sent early. A fast poll that was sent early would just run faster.
		if c.infoPeriod(i) < c.params.InfoPeriod {
			return
		}
	}
	if !i.infoPoll.isRequested {
		i.infoEarly = 0 // the offset that staggers a new connection applies to one periodic poll
	}
	i.infoPoll, i.infoQueriedAt = infoPoll{isAwaited: true}, c.now.Mono
	c.sendNow(&i.link.cmd, pending{kind: sendInfo, inst: i}, i.infoCommand())
	if i.replica != nil {
		i.replica.lag.Query(i.of.head) // the reply is compared with the master's offset as of now
		c.requestReplicaAck(i.replica) // only a switchover's target, so that the master sees it catch up
		c.recheckName(i.replica)       // a replica that may be promoted needs a fresh DNS lookup
	}
	if i.of.shard != nil {
		c.pollClusterNode(i)
	}
}

// infoDue returns when the next INFO is due, or farAway if none can be sent.
func (c *Core) infoDue(i *instance) time.Duration {
	if i.kind == kindPeer || i.infoPoll.isAwaited || i.link.cmd.state == connClosed {
		return farAway
	}
	if i.infoPoll.isRequested || i.infoQueriedAt == never {
		return max(c.now.Mono, i.infoRetryAt)
	}
	due := i.infoQueriedAt + c.infoPeriod(i)
	// Regular polls are aligned with those of other links, to save wakeups. A master's short period can expire without
	// any input (G-31), so its deadline is never later than the regular one either.
	if usual := c.params.InfoPeriod; due == i.infoQueriedAt+usual || i.kind == kindMaster {
		due = min(due, c.alignDue(i.link, i.infoQueriedAt+usual-min(i.infoEarly, usual), usual))
	}
	return max(due, i.infoRetryAt)
}

// infoPeriod returns the current interval between INFO queries to i: the shortest that any reason requires.
//
// Rule: B-502, B-503, E-50, E-52, E-56, W-3, W-4, W-12.
func (c *Core) infoPeriod(i *instance) time.Duration {
	var period time.Duration
	if i.replica != nil {
		period = c.replicaInfoPeriod(i.replica)
	} else {
		period = c.masterInfoPeriod(i.of)
	}
	if i.isClusterNode() {
		period = min(period, c.clusterNodeInfoPeriod(i))
	}
	if i.replica != nil && i.replica.linkWatch.Active() {
		period = min(period, relinkPoll) // its replication link is being checked for a stall
	}
	if i.awaitsRewriteToJoin() {
		return min(period, joinPoll) // it can join the synchronous group as soon as its AOF rewrite ends
	}
	lacksInfo := i.infoError || i.infoAt == never
	// Synchronous mode, the detection of disk stalls and a failback all depend on changes between replies.
	if lacksInfo || i.of.wantsSync() || i.process.fsyncs.Delayed() || i.mayFailBack() {
		return min(period, fastInfoPeriod)
	}
	return period
}

// masterInfoPeriod returns the INFO period that the state of m requires. It is short while a decision waits for m.
func (c *Core) masterInfoPeriod(m *master) time.Duration {
	regular := c.params.InfoPeriod
	switch {
	case m.failover.awaitsSwitchover():
		return min(regular, switchoverInfoPeriod)
	// It has restarted (Unchecked), and its data can be compared with that of the replicas only after it has loaded.
	case m.info.Loading && m.process.Unchecked && !m.isMonitorOnly():
		return min(regular, loadingPoll)
	// Writers wait while a master is in a switchover, so its end must be seen soon (G-31, G-35).
	case m.role == replication.Replica || m.info.Failover > replication.NoFailover || c.peerMayRunSwitchover(m):
		return min(regular, fastInfoPeriod)
	// A lag, a loss of data and a restart are all evaluated against the master's current offset.
	case m.lagging || m.copies.lossAt != 0 || m.copies.history.Pending > 0:
		return min(regular, fastInfoPeriod)
	// It replies MISCONF, and only its offset shows whether it accepted writes after its replicas lost their links (D-8).
	case m.link.failure.RejectsWrites() && m.link.failure.Offset == 0:
		return min(regular, fastInfoPeriod)
	}
	return regular
}

// replicaInfoPeriod returns the INFO period that the state of r requires. A failover learns the result of each
// step from INFO, so the period is shortest for the replica that the current step waits for.
func (c *Core) replicaInfoPeriod(r *replica) time.Duration {
	regular, m := c.params.InfoPeriod, r.of
	f := &m.failover
	switch {
	case r.promoted && f.awaitsSwitchover():
		return replication.HandoverPoll(c.now.Mono - f.sentAt)
	case r.promoted && f.state == stateWaitPromotion:
		return replication.PromotionPoll(f.polls)
	case f.state == stateSelectSlave:
		return min(regular, selectPoll)
	// The master has lost data, and r may turn out to have it after loading.
	case r.info.Loading && r.process.Unchecked && m.copies.lossAt != 0:
		return min(regular, loadingPoll)
	// It occupies one of the parallel-syncs slots until INFO shows that it is in sync.
	case r.reconf == reconfSent || r.reconf == reconfInProgress:
		return min(regular, replication.SyncPoll(c.now.Mono-r.sentAt))
	case r.demoting:
		return min(regular, replication.SyncPoll(c.now.Mono-r.demotedAt))
	// A failover selects among replicas with recent INFO, and a lost link can be the first sign of an outage.
	case m.odown, f.state != stateNone, r.isReplicationLinkDown():
		return min(regular, fastInfoPeriod)
	// Repointing a replica and disconnecting its clients happen only after an INFO reply.
	case r.isStray(), r.stale.IsPending(), r.stranded.Watching():
		return min(regular, fastInfoPeriod)
	}
	return regular
}

const (
	fastInfoPeriod = time.Second            // the period while a decision may depend on the next reply (B-502)
	selectPoll     = 100 * time.Millisecond // the period while a failover selects a replica (E-50)
)

// infoReply handles the reply to an INFO that was sent at sentAt. It first records what the server reports, and then,
// except in TILT, runs the decisions that depend on it.
//
// Rule: B-501, B-503, behaviour.md 5.2.
func (c *Core) infoReply(i *instance, v resp.Value, sentAt time.Duration) {
	i.infoPoll.isAwaited = false
	c.touch(i)
	c.wakePreparations(i) // a requested failover may be waiting for this INFO
	i.infoError = v.Kind != resp.Bulk && v.Kind != resp.Verbatim
	if i.infoError {
		// Retry in a second, not after the regular period. A former master that replies BUSY accepts writes as soon as
		// its script ends, and is demoted only after a successful INFO.
		i.infoRetryAt = c.now.Mono + time.Second
		c.touch(&i.of.node) // an error ends the wait for a promotion
		return
	}
	if i.replica != nil && i.of.failover.state == stateWaitPromotion && i.replica.promoted {
		i.of.failover.countPoll() // each reply doubles the polling interval, up to a limit
	}
	if v.Str != i.infoText || i.mustReparseInfo {
		i.readInfo(v.Str)
	}
	i.infoAt, i.infoSentAt = c.now.Mono, sentAt
	c.applyInfo(i)
	c.observeLag(i)
	c.touch(&i.of.node)
	if i.replica == nil {
		for _, r := range i.of.replicas {
			c.touch(&r.instance) // its INFO period depends on whether the master lists it
		}
	} else {
		c.considerStalledLink(i.of, i.replica)
	}
	// In TILT the Sentinel keeps observing, but does not act, because its timing is unreliable (B-803).
	if c.tilt {
		return
	}
	// Compare the data first, so that no replica is pointed to a master that has restarted with less.
	if i.of.copies.history.Pending > 0 {
		c.reviewCopies(i.of)
	}
	if r := i.replica; r != nil {
		c.repointIfStray(i.of, r)
		c.considerFollowingByIP(i.of, r)     // so that replication survives a DNS outage
		c.considerPromotion(i.of, r, sentAt) // the reply may confirm the promotion of r
		c.trackRepointProgress(i.of, r)
		c.considerStaleClients(i.of, r) // this and the next call disconnect clients from a former master
		c.considerStrandedWriters(i.of, r)
	} else {
		c.applyInfoToSwitchover(i.of, sentAt)
		c.detectReplacedSeed(i.of) // a failover may have replaced the master that the configuration file names
		// This reply may be the confirmation that stray replicas wait for. Without this loop, each would wait for its
		// own next INFO (B-524).
		for _, r := range i.of.replicas {
			if r.isStray() {
				c.repointIfStray(i.of, r)
			}
		}
	}
}

// maxInfoText bounds the bytes of an INFO reply that are kept for SENTINEL INFO-CACHE. It is enough for a Redis server
// with hundreds of replicas.
const maxInfoText = 64 << 10

// requestInfoNow makes INFO due immediately, and cancels the delay that follows an error reply.
//
// Rule: B-503, W-12.
func (c *Core) requestInfoNow(i *instance) {
	if i.kind == kindPeer {
		return
	}
	i.infoPoll.isRequested, i.infoRetryAt = true, never
	c.touch(i)
}

// requestReplicasInfoNow calls requestInfoNow for each replica of m. After a restart of the master, their offsets show
// whether it has lost data. When it becomes a replica, their roles show which one has replaced it.
func (c *Core) requestReplicasInfoNow(m *master) {
	for _, r := range m.replicas {
		c.requestInfoNow(&r.instance)
	}
}

// readInfo parses an INFO reply and stores its text.
func (i *instance) readInfo(text string) {
	if i.info.Update(text) {
		i.upstreamChanged = true
	}
	// Preparing means that its supervisor is about to rewrite the append-only file, if it has not begun yet. The server
	// would lose writes in a crash until then, so that counts as a rewrite in progress.
	i.info.RewritingAOF = i.info.RewritingAOF || membership.Preparing(&i.info)
	// A later reply that equals the truncated text is a different reply, and must be parsed.
	i.infoText, i.mustReparseInfo = replication.TruncateInfo(text, maxInfoText)
}

// applyInfo updates the state of i from the INFO that has just been parsed: its run ID, role, replicas and data history.
// It also runs in TILT, because it records facts and reconfigures no server.
//
// Rule: behaviour.md 5.2, B-313, B-520, W-19.
func (c *Core) applyInfo(i *instance) {
	in, m := &i.info, i.of
	if in.RunID != "" && in.RunID != i.runID {
		// Only a change of the run ID is a restart. The first one is not.
		if i.runID != "" {
			c.event(event.Reboot, i, "")
			if m.shard != nil {
				m.shard.of.stability.Interrupt() // the cluster was unstable, even if no poll showed an outage
			}
			if i.kind == kindMaster {
				// Its data may be gone, and replicas would copy the emptiness (redis #2087).
				m.noteReboot(c.now.Mono)
			}
		}
		i.runID = in.RunID
	}
	if i.kind == kindMaster {
		m.serverFailover.Observe(in.Failover, c.now.Mono) // times the server's FAILOVER command, to detect one that is stuck
		for _, r := range in.Replicas {
			c.addListedReplica(m, r)
		}
		if in.Role == replication.Master {
			m.clearForgotten() // its own list supersedes the replicas that were remembered at a RESET
		}
		// The master lists replicas by IP, so it may have added one that is already known by host name.
		c.mergeReplicas(m)
	}
	if in.Role != i.role {
		c.recordRoleChange(i, in.Role)
		if m.shard != nil {
			c.handleNodeRoleChange(i, in.Role)
			m.shard.of.stability.Interrupt() // a role change also shows that the cluster was unstable
		}
	}
	if m.shard != nil && in.Role == replication.Master {
		m.shard.of.Members.Writable(i.addr).MasterAt = c.now.Mono // when the node was last known to be a master
	}
	c.checkIsRedisServer(i)
	if i.upstreamChanged {
		i.upstreamChanged, i.upstreamSince = false, c.now.Mono
	}
	if r := i.replica; r != nil && in.Role == replication.Replica {
		r.hasBeenReplica = true
		c.noteMove(r) // records whether it has joined or left the master, which decides how soon it is repointed
	}
	if i.replica != nil {
		c.observeReplica(i.replica) // records the evidence that it has the master's data
		c.updateIdentity(i.replica) // records the evidence that it belongs to this group
	}
	c.observeCopy(i) // updates the group's data history, which reveals a restart that lost data
	if i.kind == kindMaster {
		c.observeMasterFailures(m) // in synchronous mode, compares its failed commands with the replicas'
	}
	c.warnOnceIfClusterNode(i)
}

// checkIsRedisServer logs a problem if i reports no role, and its end when it reports one again. Such a server cannot be failed
// over. A typical cause is that the configured port is that of another Sentinel.
//
// Rule: B-931.
func (c *Core) checkIsRedisServer(i *instance) {
	if i.role != replication.Unknown {
		c.resolveProblem(i.link, problems.NotRedis, "", "reports a role in INFO again")
		return
	}
	mode := problems.ServerMode(i.infoText)
	c.reportProblem(i.link, problems.NotRedis, "", "reports no role in INFO (%s), so it is not a Redis server that can be monitored. Check the address", mode)
}

// recordRoleChange records a new reported role. It publishes +role-change if that is the expected role, and otherwise
// -role-change. A server that reports no role counts as neither a master nor a replica.
//
// Rule: B-520.
func (c *Core) recordRoleChange(i *instance, role replication.Role) {
	i.role, i.roleSince = role, c.now.Mono
	if role == replication.Replica {
		i.upstreamSince = c.now.Mono
		// The master may have handed over to one of its replicas. Query them all to find out which (G-31).
		if i.kind == kindMaster {
			if !i.sdown {
				i.of.election.ResetBackoff() // it was healthy, so the pause after earlier failed attempts does not apply
			}
			c.requestReplicasInfoNow(i.of)
		}
	}
	if i.kind == kindMaster && role == replication.Master {
		i.of.confirmReinstated() // resets the election backoff if this Sentinel has restored the role
	}
	change := event.RoleChangeWrong
	if role != replication.Unknown && (i.kind == kindMaster) == (role == replication.Master) {
		change = event.RoleChangeRight
	}
	c.event(change, i, " new reported role is "+role.Shown())
}

// maxReplicas bounds the replicas remembered for one master.
const maxReplicas = 4096

// addListedReplica starts to monitor a replica that the master lists in INFO, unless it is already known.
// HiddenHost is announced by a backup or an import that copies the master's data, and is no member of the group.
//
// Rule: B-102, B-511.
func (c *Core) addListedReplica(m *master, listed replication.Reported) {
	// Compare the text first, because every INFO repeats the list and resolving each address is expensive (W-34).
	if len(m.replicas) >= maxReplicas || m.hasReplicaNamed(listed) || listed.Host == membership.HiddenHost {
		return
	}
	addr, ok := c.addressOrLookup(listed.Host, listed.Port)
	if !ok {
		if listed.Host != m.badReplica {
			m.badReplica = listed.Host
			c.logLine(event.LevelWarning, "Failed to resolve hostname '"+listed.Host+"'")
		}
		return
	}
	if m.findReplica(addr) != nil {
		return
	}
	r := c.newReplica(m, addr)
	c.markMasterChanged(m)
	c.event(event.Slave, &r.instance, "")
}

// hasReplicaNamed reports whether a known replica of m has exactly this host text and port.
func (m *master) hasReplicaNamed(listed replication.Reported) bool {
	return slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.addr.Port == listed.Port && r.addr.Host == listed.Host })
}
