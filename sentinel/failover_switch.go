package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/identity"
	"gosentinel/sentinel/status"
)

// switchMaster monitors addr as the master from now on. The old master becomes a replica. Every replica is rebuilt,
// because its state refers to the old master, but keeps its connection. by is the run ID of the peer that announced
// the switch, or "" if this Sentinel led it.
//
// Rule: B-731, W-27, E-56.
func (c *Core) switchMaster(m *master, addr replication.Addr, by string) {
	invariant.That(c.byName[m.name] == m, "K-2.9", "switching %s, which is no longer monitored", m.name)
	isMissed := by != "" && m.missedSwitch()
	c.markMasterChanged(m)
	c.noteReplacement(m, addr) // reports writes that the new master may lack
	old, oldLink, oldID := m.addr, m.link, m.runID
	m.noteFormer(old)
	c.noteSwitch(m) // counts toward failover-limit
	if m.shard != nil {
		m.shard.RecordSwitch(m.addr, addr, c.now.Mono)
	}
	replicas := m.takeReplicas()
	links := map[*replica]*link{}
	var promotedLink *link
	var promoted replication.Info
	former := replication.FormerMaster(m.copies.last, m.lastResponse())
	oldProcess := m.retireProcess(addr)
	for _, r := range replicas {
		if r.addr.Same(addr) {
			if promotedLink != nil {
				c.discardLink(promotedLink) // two replicas had different names for this address
			}
			promotedLink = r.link
			m.takeProcessOf(r)
			if r.role == replication.Master { // as a replica it reported the old master's history
				promoted = r.info
			}
		}
		links[r] = r.link
		// The link outlives the instance, because commands that were just queued on it must still be sent (E-56,
		// W-16).
		c.unscheduleInstance(&r.instance)
	}
	// The address is part of the index and of every event's text, so it changes before anything is published.
	c.changeAddr(&m.instance, addr)
	c.reindex(m, old)
	c.resetForNewMaster(m, promotedLink, &promoted)
	m.switched = switched{at: c.now.Mono, wall: status.Moment(c.now.Wall), by: by, count: m.switched.count + 1}
	if isMissed {
		m.switched.wall = 0
	}
	for _, p := range m.peers { // their reports were about the old address (S-4)
		p.forgetAgreement()
		p.opinion.Reset()
	}
	for _, r := range replicas {
		if !r.addr.Same(addr) {
			c.newReplicaFrom(r, links[r])
		}
	}
	if !old.Same(addr) {
		m.endOlderHold() // an operator's earlier switchover no longer suspends failbacks
		c.newDemotedReplica(m, old, oldLink, oldID, former, oldProcess)
	} else {
		// The address is unchanged, and resetForNewMaster has given m another link, so the old one is unused.
		c.discardLink(oldLink)
	}
	invariant.That(m.findReplica(addr) == nil, "B-731", "%s is its own replica", m.name)
	c.publishSwitch(m, by)
}

// missedSwitch reports whether the switch that a peer announces may have happened before this process started, so that its
// time is unknown. That is so if this process has seen no switch, has never seen the old master serve, and has not voted in
// the new epoch.
//
// Rule: O-37.
func (m *master) missedSwitch() bool {
	hasVoted := m.ballot.Epoch == m.configEpoch
	return m.switched.count == 0 && m.copies.servedAt == 0 && !hasVoted
}

// publishSwitch shows the new master and its replicas to clients and peers.
func (c *Core) publishSwitch(m *master, by string) {
	// A switch that a peer has announced is on that peer's disk. This Sentinel's own must wait for its write (E-40).
	if by != "" {
		c.publishPeerView(m)
	} else {
		c.publishView(m)
	}
	c.broadcastHello(m)
	for _, r := range m.replicas {
		c.event(event.Slave, &r.instance, "")
	}
	c.touch(&m.node)
}

// newReplicaFrom rebuilds a replica with what outlasts a switch. One whose promotion failed may still
// report the master role (E-53), and whatever moves it out of the group continues to do so. Clients may still
// mistake it for the master (stale, stranded), and the evidence about its identity, data and process remains valid.
func (c *Core) newReplicaFrom(old *replica, l *link) {
	r, now := c.rebuildReplica(old.of, old.addr, l), c.now.Mono
	r.unconfirmedPromotion, r.departures, r.stale = old.unconfirmedPromotion, old.departures, old.stale
	r.stranded, r.clientsKilledAt = old.stranded, old.clientsKilledAt
	r.identity, r.record, r.process = old.identity, old.record.Switched(min(now, old.interruptedAt)), old.process
}

// resetForNewMaster resets the state of m that described the old master. promotedLink is the link of the replica that
// replaces it, or nil if that server was unknown. promoted is its INFO as a master, if it has sent any.
func (c *Core) resetForNewMaster(m *master, promotedLink *link, promoted *replication.Info) {
	i := &m.instance
	m.resetDown()
	// The vote was about the old address. Its epoch is kept, so that no second vote is granted in it.
	m.ballot.Forget(true)
	m.election.reset()
	m.seed = seedEvidence{}
	c.clearAttempt(m)
	m.disputedSince, m.repointUntil, m.abortSentAt = never, never, never
	m.resetInfo(c.now.Mono, promoted)
	c.switchCopies(m, promoted) // keeps the group's replication history, and drops what was known of the old master's data
	m.lagState.reset()
	i.hellos.Reset()
	if promotedLink == nil {
		c.attachNewLink(i)
	} else {
		c.transferLink(i, promotedLink)
	}
	c.touch(i)
}

// rebuildReplica creates a replica that uses the existing link l instead of the one that newReplica gives it, so that its
// connections and queued commands outlast a switch.
func (c *Core) rebuildReplica(m *master, addr replication.Addr, l *link) *replica {
	r := c.newReplica(m, addr)
	c.discardLink(r.link)
	c.transferLink(&r.instance, l)
	return r
}

// forgetTime marks the time of the switch as unknown, when a joining Sentinel has merely learned the master from a peer.
func (s *switched) forgetTime() { s.wall = 0 }

// switched remembers the last change of address.
type switched struct {
	at    time.Duration // never = none
	wall  status.Moment // the system clock at that time; 0 = none
	by    string        // the run ID of the peer that announced it; "" = this Sentinel led it
	count uint32        // switches since this process started
}

// newDemotedReplica adds the previous master as a replica, with what was known about it. Unless it is in a shard, its
// clients will be disconnected, because they may still treat it as the master.
func (c *Core) newDemotedReplica(m *master, addr replication.Addr, l *link, runID string, record replication.Record, p process) {
	r := c.rebuildReplica(m, addr, l)
	c.expectStaleClients(r)
	r.identity, r.record, r.process = identity.OfFormerMaster(runID, c.now.Mono), record, p
}
