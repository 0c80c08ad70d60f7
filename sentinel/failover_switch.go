package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// switchMaster makes addr the master that we watch: its replica takes its
// place, the old master becomes a replica, all begin anew but for their
// connections. by is the run id of the peer that announced it, "" for a
// failover of ours.
//
// Rule: B-731, W-27, E-56.
func (c *Core) switchMaster(m *master, addr replication.Addr, by string) {
	invariant.That(c.byName[m.name] == m, "K-2.9", "switching %s, which is no longer monitored", m.name)
	isMissed := by != "" && m.missedSwitch()
	c.changeMaster(m)
	endsMigration := m.endsMigration(addr, by == "")
	m.left = c.seedLeftFor(m, addr)
	c.noteReplacement(m, addr)
	old, oldLink, oldID := m.addr, m.link, m.runID
	m.noteFormer(old)
	c.noteSwitch(m)
	c.notePassed(m, addr)
	replicas := m.takeReplicas()
	links := map[*replica]*link{}
	var promotedLink *link
	var promoted replication.Info
	former := replication.FormerMaster(m.copies.last, m.lastResponse())
	oldProcess := m.retireProcess(addr)
	for _, r := range replicas {
		if r.addr.Same(addr) {
			if promotedLink != nil {
				c.discard(promotedLink) // that of another name for the same address
			}
			promotedLink = r.link
			m.takeProcessOf(r)
			if r.role == replication.Master { // as a replica it reported the old master's history
				promoted = r.info
			}
		}
		links[r] = r.link
		// The object goes and its link stays: orders just sent on it still have to leave (E-56, W-16).
		c.dismiss(&r.instance)
	}
	// The address is an index, a name's user and part of each description: they
	// follow before anything is told.
	c.changeAddr(&m.instance, addr)
	c.reindex(m, old)
	c.becomeMaster(m, promotedLink, &promoted)
	m.switched = switched{at: c.now.Mono, wall: status.Moment(c.now.Wall), by: by, count: m.switched.count + 1}
	if isMissed {
		m.switched.wall = 0
	}
	for _, p := range m.peers { // what they said was about the old address (S-4)
		p.forgetAgreement()
		p.peerOpinion.reset()
	}
	for _, r := range replicas {
		if !r.addr.Same(addr) {
			c.newReplicaFrom(r, links[r])
		}
	}
	if !old.Same(addr) {
		m.endOlderHold()
		c.newDemotedReplica(m, old, oldLink, oldID, former, oldProcess)
	} else {
		// The master stays where it is, on the link that becomeMaster has given it: nobody needs
		// this one.
		c.discard(oldLink)
	}
	if endsMigration {
		c.forgetSource(m)
	}
	invariant.That(m.findReplica(addr) == nil, "B-731", "%s is its own replica", m.name)
	c.publishSwitch(m, by)
}

// missedSwitch reports whether the switch that a peer announces may have happened before this
// process started, so that its time is unknown.
//
// Rule: O-37.
func (m *master) missedSwitch() bool {
	hasVoted := m.ballot.Epoch == m.configEpoch
	return m.switched.count == 0 && m.copies.servedAt == 0 && !hasVoted
}

// publishSwitch shows the new master and its replicas to clients and peers.
func (c *Core) publishSwitch(m *master, by string) {
	// A peer has announced it, so it is durable there; a switch of ours is not yet.
	if by != "" {
		c.publishHeardView(m)
	} else {
		c.publishView(m)
	}
	c.helloAll(m)
	for _, r := range m.replicas {
		c.event(event.Slave, &r.instance, "")
	}
	c.touch(&m.node)
}

// newReplicaFrom rebuilds a replica with what outlasts a switch. One whose promotion failed may still
// report the master role (E-53), and whatever moves it out of the group continues to do so.
func (c *Core) newReplicaFrom(old *replica, l *link) {
	r, now := c.rebuildReplica(old.of, old.addr, l), c.now.Mono
	r.unconfirmedPromotion, r.departures, r.stale = old.unconfirmedPromotion, old.departures, old.stale
	r.stranded, r.clientsKilledAt = old.stranded, old.clientsKilledAt
	r.identity, r.record, r.process = old.identity, old.record.Switched(min(now, old.interruptedAt)), old.process
}

// becomeMaster clears what was known of the old master. promotedLink is the link of
// the replica that takes its place, nil if it was not known, and promoted is its
// INFO as a master, if it has sent any.
func (c *Core) becomeMaster(m *master, promotedLink *link, promoted *replication.Info) {
	i := &m.instance
	m.resetDown()
	// The name voted for was about the old address. The epoch stays: nobody gets a
	// second vote in it.
	m.ballot.Forget(true)
	m.election.reset()
	m.seed = seedEvidence{}
	c.clearAttempt(m)
	m.disputed, m.restUntil, m.abortedAt = never, never, never
	m.resetInfo(c.now.Mono, promoted)
	c.switchCopies(m, promoted)
	m.lagState.reset()
	i.helloState.reset()
	if promotedLink == nil {
		c.attachNewLink(i)
	} else {
		c.adopt(i, promotedLink)
	}
	c.touch(i)
}

// rebuildReplica makes a new replica object on an existing link.
func (c *Core) rebuildReplica(m *master, addr replication.Addr, l *link) *replica {
	r := c.newReplica(m, addr)
	c.discard(r.link)
	c.adopt(&r.instance, l)
	return r
}

// forgetTime marks the time of the switch as unknown.
func (s *switched) forgetTime() { s.wall = 0 }

// switched remembers the last change of address.
type switched struct {
	at    time.Duration // never = none
	wall  status.Moment // the system clock at that time; 0 = none
	by    string        // run id of the peer that announced it, "" = we did
	count uint32        // how many there were
}

// newDemotedReplica adds the previous master as a replica, with what was known about it.
func (c *Core) newDemotedReplica(m *master, addr replication.Addr, l *link, runID string, record replication.Record, p process) {
	r := c.rebuildReplica(m, addr, l)
	c.expectStaleClients(r)
	r.identity, r.record, r.process = identity{member: runID, masterAt: max(c.now.Mono, 1)}, record, p
}
