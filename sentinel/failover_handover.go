package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/switchover"
)

// A master has handed over if it replicates from one of its replicas, and that successor reports the master role. The
// cause is a FAILOVER command, an operator who changed both roles, or a cluster's promotion. The master has replaced
// its data with the successor's, so adopting the successor loses nothing, whereas any other choice would lose the
// writes that the successor has accepted since. An ordinary election adopts it, without an outage.
//
// A switchover is a planned handover, during which the master's writers are paused. It is stuck if FAILOVER does not finish,
// or if the master is stranded: demoted, while its target was never promoted. A vote is unfinished until a configuration
// of its epoch or a later one is known.
//
// Rule: G-30, E-82.

// handoverState tracks a master that runs a FAILOVER command or is being made a master again.
type handoverState struct {
	serverFailover switchover.Command
	abortSentAt    time.Duration // when FAILOVER ABORT was sent; never = no abort awaits confirmation
	reinstated     bool          // it was sent SLAVEOF NO ONE, and has not reported the master role yet
}

// successor returns the replica that has replaced m as the master, or nil.
//
// Rule: G-30, E-82.
func (c *Core) successor(m *master) *replica {
	if !slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.role == replication.Master }) {
		return nil // the usual case needs no table
	}
	return c.automaticDecision(m).successor
}

// adoptSuccessorSince is from when an election is needed to adopt the successor of m, or never. The delays give a live leader
// time to announce its own switchover.
//
// Rule: G-32, E-82.
func (c *Core) adoptSuccessorSince(m *master) time.Duration {
	r := c.successor(m)
	if r == nil {
		return never
	}
	// The handover is complete when both servers have changed their roles.
	since := max(m.roleSince, r.roleSince)
	switch {
	// In a shard, the owner of the slots is the master, whatever the old master reports. Just after a switch both
	// briefly claim the role, so the adoption waits.
	case m.shard != nil && c.now.Mono-m.switched.at < 5*time.Second:
		return r.roleSince + adoptAfter
	case m.shard != nil:
		return r.roleSince
	case m.belongsToCluster() && m.odown:
		return max(m.odownSince, r.roleSince)
	case m.belongsToCluster():
		return since
	case c.now.Mono-m.infoAt > 2*fastInfoPeriod:
		return never // m is unresponsive, and the ordinary failover prefers the successor (G-34)
	case c.now.Mono < c.foreignLeaderEnd(m):
		return since + foreignAdoptAfter
	// The caller waits for the lock of this vote to end. The leader then counts as dead, so no delay is needed.
	case c.hasUnfinishedVoteForPeer(m):
		return since
	}
	return since + adoptAfter
}

// handleOwnHello handles one of this Sentinel's own hellos, received on a master's channel. The Sentinel publishes on every
// server, and a replica relays what is published on its master. An extra echo therefore suggests that the master has
// become a replica. An immediate INFO confirms that up to ten seconds before the periodic one.
//
// Rule: G-31.
func (c *Core) handleOwnHello(master []byte, from *instance) {
	if from == nil || from.kind != kindMaster || from.name != string(master) {
		return
	}
	isExpected := from.hellos.TakeEcho()
	if !isExpected && from.role == replication.Master && c.now.Mono-from.infoQueriedAt > tickPeriod {
		c.requestInfoNow(from)
	}
}

// adoptAfter is how long a successor must have been the master before an election adopts it. A live leader announces
// its own switchover within that time.
const adoptAfter = time.Second

// foreignAdoptAfter replaces adoptAfter while a Valkey Sentinel leads. It polls the
// new master only once a second, and does not renew its votes meanwhile.
const foreignAdoptAfter = 4 * time.Second

// foreignLeaderEnd is until when a live peer that is not gosentinel, and that has this Sentinel's vote, may be running
// a coordinated failover of m. It is never if there is no such peer. Valkey's Sentinel gives the master all of
// failover-timeout for the switchover.
//
// Rule: G-37.
func (c *Core) foreignLeaderEnd(m *master) time.Duration {
	p := m.findPeer(string(m.ballot.Vote))
	if p == nil || p.link.isGosentinel || p.sdown || p.dead() || !m.ballot.Unfinished(m.configEpoch) {
		return never
	}
	return m.ballot.CastAt() + m.failoverTimeout + foreignAdoptAfter
}

// foreignLeaderRunsSwitchover reports whether the INFO of m shows a coordinated failover that a Valkey Sentinel leads. That
// leader does not renew its votes, so another election could interrupt it. None starts unless m goes down.
//
// Rule: G-37.
func (c *Core) foreignLeaderRunsSwitchover(m *master) bool {
	showsHandover := m.serverFailover.IsRunning() || c.now.Mono < m.mayBePausedUntil()
	return showsHandover && c.now.Mono < c.foreignLeaderEnd(m)
}

// peerSwitchoverWindow is how long after its last vote request a leader is assumed to be running a switchover.
const peerSwitchoverWindow = 10 * time.Second

// peerMayRunSwitchover reports whether m is up and a peer that has this Sentinel's vote may be running a switchover of it.
// An election for a master that is up suggests one.
//
// Rule: G-31.
func (c *Core) peerMayRunSwitchover(m *master) bool {
	return !m.sdown && c.hasUnfinishedVoteForPeer(m) && c.now.Mono < m.ballot.HeardAt()+peerSwitchoverWindow
}

// hasUnfinishedVoteForPeer reports whether this Sentinel voted for a known peer in an election that has no result yet. That
// peer may be changing the servers' roles.
func (c *Core) hasUnfinishedVoteForPeer(m *master) bool {
	return m.ballot.Unfinished(m.configEpoch) && m.ballot.Vote != c.self() && m.ballot.Vote != ""
}

// mayBePausedUntil is until when a leader may keep m paused, if m has become a replica during an election whose result
// is unknown. Otherwise it is never.
//
// Rule: G-37.
func (m *master) mayBePausedUntil() time.Duration {
	if m.role != replication.Replica || !m.ballot.Unfinished(m.configEpoch) || m.info.Failover == replication.Untold {
		return never
	}
	return m.roleSince + peerSwitchoverWindow
}

// mayBlockHellos reports whether i may be paused for a switchover, and must therefore be sent no hello. PUBLISH would
// block, and so would every PING behind it on the connection, which would make a healthy server look down.
//
// Rule: G-17, G-35.
func (c *Core) mayBlockHellos(i *instance) bool {
	if i.info.Failover > replication.NoFailover || i.awaitsUnpause() {
		return true
	}
	if i.kind != kindMaster {
		return false
	}
	m := i.of
	isPausedByThisSentinel := m.failover.awaitsSwitchover() || m.failover.awaitsShardSwitchover()
	return isPausedByThisSentinel || c.peerMayRunSwitchover(m) || c.now.Mono < m.mayBePausedUntil()
}

// hellosBlockedUntil is when the result of mayBlockHellos may change without an input. It is farAway if only a reply can change
// it.
func (c *Core) hellosBlockedUntil(i *instance) time.Duration {
	if i.info.Failover > replication.NoFailover || i.awaitsUnpause() || i.of.failover.awaitsSwitchover() || i.of.failover.awaitsShardSwitchover() {
		return farAway
	}
	if !c.peerMayRunSwitchover(i.of) {
		return i.of.mayBePausedUntil()
	}
	return i.of.ballot.HeardAt() + peerSwitchoverWindow
}

// switchoverStuckSince is from when an election is needed to end a stuck switchover of m. It is never if no recent INFO shows
// one.
//
// Rule: G-35.
func (c *Core) switchoverStuckSince(m *master) time.Duration {
	switch {
	case m.sdown || c.now.Mono-m.infoAt > 2*fastInfoPeriod:
		return never
	// A leader that has requested votes since the last INFO may have ended it already.
	case m.ballot.Vote != c.self() && m.ballot.Unfinished(m.configEpoch) && m.infoAt <= m.ballot.HeardAt():
		return never
	case c.foreignLeaderRunsSwitchover(m):
		return never
	case m.serverFailover.IsRunning():
		return m.serverFailover.StuckAt(c.mayBeLeftByLeader(m), m.ballot.HeardAt())
	case c.isStranded(m):
		return m.roleSince + adoptAfter
	}
	return never
}

// mayBeLeftByLeader reports whether the FAILOVER of m began during the attempt of a peer that has this Sentinel's
// unfinished vote. That peer then probably sent it. If the peer stops renewing its votes, the command
// soon counts as stuck, because its TIMEOUT may be long.
func (c *Core) mayBeLeftByLeader(m *master) bool {
	votedAt, since := m.ballot.CastAt(), m.serverFailover.Since()
	return c.hasUnfinishedVoteForPeer(m) && since >= votedAt && since < votedAt+peerSwitchoverWindow
}

// endStuckSwitchover ends a stuck switchover, which releases the writers of m, and reports whether the attempt has ended. It
// first needs INFO from after the election, from m and its target, to show that the target has not become the master.
//
// Rule: G-35.
func (c *Core) endStuckSwitchover(m *master) bool {
	f := &m.failover
	stranded := c.isStranded(m)
	isStuck := m.serverFailover.IsRunning() || stranded
	if !isStuck || m.infoAt <= f.electedAt || c.successor(m) != nil {
		return false
	}
	for _, r := range m.replicas {
		isTarget := m.role == replication.Replica && m.reportsToFollow(r.addr)
		isInfoPending := !r.sdown && r.connected() && r.infoAt <= f.electedAt
		if isTarget && isInfoPending && c.now.Mono < c.selectEnd(m) {
			return false // it may still report that it has become the master
		}
	}
	if !c.confirmLeadOrAbort(m) {
		return m.failover.state == stateNone
	}
	if stranded {
		c.undoDemotion(m)
	} else {
		c.logLine(event.LevelWarning, "FAILOVER of '"+m.name+"' was stuck on the master and has been aborted")
		c.sendFailoverAbort(m)
	}
	c.unpause(&m.instance) // a Valkey leader that died has paused it for failover-timeout (G-37)
	c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
	c.endAttempt(m)
	m.election.PauseBriefly(c.now.Mono + time.Second)
	return true
}

// selectSuccessor selects the server that has replaced m, once INFO from after the election confirms the handover.
// Without a successor, it ends a stuck switchover or aborts at the timeout. It never promotes another replica.
//
// Rule: G-32, G-33, G-35, E-82, E-50.
func (c *Core) selectSuccessor(m *master) {
	f := &m.failover
	d := c.decision(m)
	// Without an outage, the handover is the only reason for the election, so the master must confirm it too.
	isMasterConfirmed := !f.kind.Adopts() || m.infoAt > f.electedAt || m.sdown
	if r := d.replica(); d.Basis == bestcopy.Handover && r.infoAt > f.electedAt && isMasterConfirmed {
		if c.confirmLeadOrAbort(m) {
			c.selectForPromotion(m, r)
		}
		return
	}
	if f.kind.Adopts() && c.endStuckSwitchover(m) || c.now.Mono < c.selectEnd(m) {
		return
	}
	c.event(event.FailoverAbortNoGoodSlave, &m.instance, "")
	c.endAttempt(m)
	// No promotion has failed, so the pause is one second instead of two failover timeouts (E-82).
	m.election.PauseBriefly(c.now.Mono + time.Second)
}

// confirmReinstated runs when m reports the master role. If this Sentinel has restored that role with SLAVEOF NO ONE, the
// attempt has worked, so the election backoff is reset and does not delay the next failover.
func (m *master) confirmReinstated() {
	if m.reinstated {
		m.reinstated = false
		m.election.ResetBackoff()
	}
}
