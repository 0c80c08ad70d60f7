package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
)

// A master that follows one of its replicas, which says that it is a master, has
// handed over: a FAILOVER was sent to the server, an operator has changed both
// roles, or a cluster has promoted one of its nodes. It has given its data up for
// that of its successor, so nothing can be lost by following it, and any other
// choice would lose what the successor has taken since. An ordinary election
// settles on it, without an outage.
//
// Rule: G-30, E-82.

// handoverState tracks a master that runs a FAILOVER command or is being made a master again.
type handoverState struct {
	handing      replication.FailoverState // of a FAILOVER of its own …
	handingSince time.Duration             // … since then
	abortedAt    time.Duration             // when it was told to end one, while it has not said that it has; never = it has
	reinstated   bool                      // it was told to be a master again, and has not said so yet
}

// successor is the replica that has taken m's place, nil if there is none.
//
// Rule: G-30, E-82.
func (c *Core) successor(m *master) *replica {
	if !slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.role == replication.Master }) {
		return nil // the usual case needs no table
	}
	return c.automaticDecision(m).successor
}

// followSince is from when m is to be left for its successor; never = there is
// none.
//
// Rule: G-32, E-82.
func (c *Core) followSince(m *master) time.Duration {
	r := c.successor(m)
	if r == nil {
		return never
	}
	// Both must have happened: m follows it, and it is a master.
	since := max(m.roleSince, r.roleSince)
	switch {
	// Whom all other nodes take for the owner is one, whatever the old one says. Right after a switch
	// both say for a moment that they are.
	case m.shard != nil && c.now.Mono-m.switched.at < 5*time.Second:
		return r.roleSince + adoptAfter
	case m.shard != nil:
		return r.roleSince
	case m.ofCluster() && m.odown:
		return max(m.odownSince, r.roleSince)
	case m.ofCluster():
		return since
	case c.now.Mono-m.infoAt > 2*fastInfo:
		return never // it does not answer: an outage, whose failover knows whom to take (G-34)
	case c.now.Mono < c.foreignLeaderEnd(m):
		return since + foreignAdoptAfter
	// A leader that is alive is about to announce it. One that we have voted for and whose lock has
	// ended, which the caller waits for, is not.
	case c.hasUnfinishedVoteForPeer(m):
		return since
	}
	return since + adoptAfter
}

// mostEchoes bounds the hellos of ours that a channel has yet to send back: some are
// published while we do not listen.
const mostEchoes = 2

// hearEcho takes a hello of our own from the channel of a master. We publish to each
// instance, and a replica passes on what is published at its master: one more than we
// have published there says that the master follows somebody now. INFO, which would
// tell that in up to ten seconds, tells it at once.
//
// Rule: G-31.
func (c *Core) hearEcho(master []byte, from *instance) {
	if from == nil || from.kind != kindMaster || from.name != string(master) {
		return
	}
	isExpected := from.takeEcho()
	if !isExpected && from.role == replication.Master && c.now.Mono-from.infoAsked > tickEvery {
		c.askAnew(from)
	}
}

// adoptAfter is how long a successor must have the place before ours stand for an
// election: a leader that is alive announces it.
const adoptAfter = time.Second

// foreignAdoptAfter replaces adoptAfter while a Valkey Sentinel leads. It polls the
// new master only once a second, and does not renew its votes meanwhile.
const foreignAdoptAfter = 4 * time.Second

// foreignLeaderEnd is until when a live peer that is not gosentinel, and that has
// our vote, may be running a coordinated failover of m; never if there is none. It
// gives the master failover-timeout to hand over.
//
// Rule: G-37.
func (c *Core) foreignLeaderEnd(m *master) time.Duration {
	p := m.findPeer(string(m.ballot.Vote))
	if p == nil || p.link.isGosentinel || p.sdown || p.dead() || !m.ballot.Unfinished(m.configEpoch) {
		return never
	}
	return m.ballot.CastAt() + m.failoverTimeout + foreignAdoptAfter
}

// peerIsHandingOver reports whether such a peer's coordinated failover shows in the
// INFO of m. No other election starts meanwhile, unless m goes down.
//
// Rule: G-37.
func (c *Core) peerIsHandingOver(m *master) bool {
	showsHandover := m.handing > replication.NoFailover || c.now.Mono < m.mayBePausedUntil()
	return showsHandover && c.now.Mono < c.foreignLeaderEnd(m)
}

// handoverWatch is how long after its last vote request somebody who leads is thought
// to be having a master hand over.
const handoverWatch = 10 * time.Second

// mayBeHandingOver reports whether m, which is up, may have been asked to hand over
// by somebody whom we have voted for.
//
// Rule: G-31.
func (c *Core) mayBeHandingOver(m *master) bool {
	return !m.sdown && c.hasUnfinishedVoteForPeer(m) && c.now.Mono < m.ballot.HeardAt()+handoverWatch
}

// hasUnfinishedVoteForPeer reports whether this Sentinel voted for a known peer in an election that has no result yet.
func (c *Core) hasUnfinishedVoteForPeer(m *master) bool {
	return m.ballot.Unfinished(m.configEpoch) && m.ballot.Vote != c.self() && m.ballot.Vote != ""
}

// mayBePausedUntil is until when m, which has handed over during an election whose
// result is unknown, may still be paused by that election's leader; never otherwise.
//
// Rule: G-37.
func (m *master) mayBePausedUntil() time.Duration {
	if m.role != replication.Replica || !m.ballot.Unfinished(m.configEpoch) || m.info.Failover == replication.Untold {
		return never
	}
	return m.roleSince + handoverWatch
}

// parksHellos reports whether i, which hands over, would let a hello wait until that
// is done, and with it all that follows on its link: then a master that is well
// looks dead.
//
// Rule: G-17, G-35.
func (c *Core) parksHellos(i *instance) bool {
	if i.info.Failover > replication.NoFailover || i.awaitsUnpause() {
		return true
	}
	if i.kind != kindMaster {
		return false
	}
	m := i.of
	isPausedByThisSentinel := m.failover.awaitsHandover() || m.failover.awaitsNode()
	return isPausedByThisSentinel || c.mayBeHandingOver(m) || c.now.Mono < m.mayBePausedUntil()
}

// parkedUntil is when parksHellos may change without an input: INFO tells all else.
func (c *Core) parkedUntil(i *instance) time.Duration {
	if i.info.Failover > replication.NoFailover || i.awaitsUnpause() || i.of.failover.awaitsHandover() || i.of.failover.awaitsNode() {
		return farAway
	}
	if !c.mayBeHandingOver(i.of) {
		return i.of.mayBePausedUntil()
	}
	return i.of.ballot.HeardAt() + handoverWatch
}

// A FAILOVER that hangs keeps its writers waiting for ever: once the master has made
// itself a replica, nothing but the answer of the one that is to take over ends
// it. The longest is allowed to wait for a replica that is behind.
//
// Rule: G-35.
const (
	stuckInProgress = 5 * time.Second
	stuckWaiting    = (cmdargs.MaxTimeout + 10000) * time.Millisecond
)

// stuckSince is from when a FAILOVER of m's own is to be ended; never = there is
// none that is known.
//
// Rule: G-35.
func (c *Core) stuckSince(m *master) time.Duration {
	switch {
	case m.sdown || c.now.Mono-m.infoAt > 2*fastInfo:
		return never
	// Who leads since then may have ended it: the next INFO tells.
	case m.ballot.Vote != c.self() && m.ballot.Unfinished(m.configEpoch) && m.infoAt <= m.ballot.HeardAt():
		return never
	case c.peerIsHandingOver(m):
		return never
	case m.handing == replication.FailoverInProgress:
		return m.handingSince + stuckInProgress
	// The leader that sent it has stopped renewing its votes, and its TIMEOUT may be long.
	case m.handing == replication.WaitingForSync && c.mayBeLeftByLeader(m):
		return max(m.handingSince, m.ballot.HeardAt()) + stuckInProgress
	case m.handing == replication.WaitingForSync:
		return m.handingSince + stuckWaiting
	case c.stranded(m):
		return m.roleSince + adoptAfter
	}
	return never
}

// mayBeLeftByLeader reports whether the FAILOVER of m began during the attempt of
// another Sentinel that has our unfinished vote.
func (c *Core) mayBeLeftByLeader(m *master) bool {
	votedAt := m.ballot.CastAt()
	return c.hasUnfinishedVoteForPeer(m) && m.handingSince >= votedAt && m.handingSince < votedAt+handoverWatch
}

// endStuck ends a FAILOVER of m's own that hangs, if both have said since the
// election that nobody has taken over, and reports whether it has.
//
// Rule: G-35.
func (c *Core) endStuck(m *master) bool {
	f := &m.failover
	stranded := c.stranded(m)
	isStuck := m.handing > replication.NoFailover || stranded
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
		c.abortFailover(m)
	}
	c.unpause(&m.instance) // a Valkey leader that died has paused it for failover-timeout (G-37)
	c.event(event.FailoverAbortSlaveTimeout, &m.instance, "")
	c.endAttempt(m)
	m.election.pauseBriefly(c.now.Mono + time.Second)
	return true
}

// selectSuccessor chooses the successor by what it and m have said since the
// election.
//
// Rule: G-32, G-33, G-35, E-82, E-50.
func (c *Core) selectSuccessor(m *master) {
	f := &m.failover
	d := c.decision(m)
	// Without an outage, the handover is the only reason for the election, so the master must confirm it too.
	isMasterConfirmed := !f.kind.adopts() || m.infoAt > f.electedAt || m.sdown
	if r := d.replica(); d.Basis == bestcopy.Handover && r.infoAt > f.electedAt && isMasterConfirmed {
		if c.confirmLeadOrAbort(m) {
			c.choose(m, r)
		}
		return
	}
	if f.kind.adopts() && c.endStuck(m) || c.now.Mono < c.selectEnd(m) {
		return
	}
	c.event(event.FailoverAbortNoGoodSlave, &m.instance, "")
	c.endAttempt(m)
	// No try of ours has failed, only a sign was not confirmed: so a second, not 2·ft (E-82).
	m.election.pauseBriefly(c.now.Mono + time.Second)
}

// observeHandover records the master_failover_state of an INFO reply.
func (s *handoverState) observeHandover(state replication.FailoverState, now time.Duration) {
	if state != s.handing {
		s.handing, s.handingSince = state, now
	}
}

// confirmReinstated ends the outage when a master that was promoted again reports that role.
func (m *master) confirmReinstated() {
	if m.reinstated {
		m.reinstated = false
		m.election.outageOver()
	}
}
