package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// To repoint a replica is to send it SLAVEOF with the new master's address. It then holds one of parallel-syncs slots. The
// switch (+switch-master) does not wait for all replicas, so repointing continues after it for those marked awaitsRepoint.

// reconfWait is how long the switch waits for replicas to follow the new master. Most link within milliseconds. One
// that cannot, or that needs a long full sync, would otherwise delay +switch-master for up to failover-timeout.
//
// Rule: E-56, R-15.
const reconfWait = time.Second

// repointState covers the replicas that still followed the old master when a failover ended.
type repointState struct {
	repointUntil time.Duration    // when repointing them times out; never = none are left (E-56)
	repointFrom  replication.Addr // the old master
}

// reconfigure points the other replicas to the new master, parallel-syncs at a time. It ends the failover when all
// follow it, or after reconfWait. repointRemaining handles the remaining ones after the switch.
//
// Rule: B-720, B-722, B-724, E-55, E-56, W-5, W-15, W-17.
func (c *Core) reconfigure(m *master) {
	f := &m.failover
	// No replica is pointed to a master that is down. The switch happens anyway, because it has been announced, and
	// the next failover starts from that configuration.
	if f.promoted.sdown {
		c.endFailover(m, true)
		return
	}
	if f.demoteLater {
		c.demoteOldMaster(m)
	}
	// Slots expire first: with parallel-syncs 1, a stuck replica would block all the others (W-15).
	c.expireSlots(m)
	c.fillSlots(m)
	// Clients wait for +switch-master, so slow replicas delay it only briefly (E-56).
	if c.allFollow(m) && !f.demoteLater || c.now.Mono >= m.reconfEnd() {
		c.endFailover(m, false)
	}
}

// reconfEnd is when the switch stops waiting for replicas.
func (m *master) reconfEnd() time.Duration {
	return m.failover.stateSince + min(reconfWait, m.failoverTimeout) + 1
}

// repointing reports whether this Sentinel is pointing replicas to the master that it promoted, before or after the
// switch.
func (m *master) repointing() bool {
	return m.failover.state == stateReconfSlaves || m.repointUntil != never
}

// isRepointing reports whether r is one of the replicas that the failover repoints.
func (m *master) isRepointing(r *replica) bool {
	if m.failover.state == stateReconfSlaves {
		return !r.promoted
	}
	return r.awaitsRepoint
}

// repointTarget is the instance that replicas are being pointed to.
func (m *master) repointTarget() *instance {
	if m.failover.state == stateReconfSlaves {
		return &m.failover.promoted.instance
	}
	return &m.instance
}

// repointRemaining continues, after the switch, with the replicas that did not follow the new master by then.
//
// Rule: B-724, E-56.
func (c *Core) repointRemaining(m *master) {
	if m.sdown {
		return // no replica is pointed to a master that is down
	}
	c.expireSlots(m)
	c.fillSlots(m)
	switch {
	case c.allFollow(m):
		c.endRepointing(m)
	case c.now.Mono > m.repointUntil:
		// No +failover-end again: the failover itself ended with the switch (B-724).
		c.event(event.FailoverEndForTimeout, &m.instance, "")
		c.repointAllAfterTimeout(m)
		c.endRepointing(m)
	}
}

// endRepointing stops repointing the replicas that the last failover left. repointIfStray corrects any that remain. A new
// attempt calls it too, because no command of the previous epoch may be sent in the new one.
func (c *Core) endRepointing(m *master) {
	if m.repointUntil == never {
		return
	}
	m.repointUntil = never
	for _, r := range m.replicas {
		r.awaitsRepoint, r.reconf = false, reconfNone
		c.touch(&r.instance)
	}
	c.touch(&m.node)
}

// repointingDue is when repointRemaining has work to do without an input.
func (c *Core) repointingDue(m *master) time.Duration {
	if m.repointUntil == never || m.sdown {
		return farAway
	}
	return min(m.repointUntil+1, c.slotsDue(m))
}

// expireSlots frees the parallel-syncs slots of replicas that have not obeyed SLAVEOF in time, so that they do not
// block the others.
//
// Rule: B-720, W-15.
func (c *Core) expireSlots(m *master) {
	for _, r := range m.replicas {
		if r.reconf == reconfSent && c.now.Mono >= c.slotEnd(r) {
			c.event(event.SlaveReconfSentTimeout, &r.instance, "")
			c.markRepointed(m, r)
		}
	}
}

// markRepointed records that the failover has nothing more to do for r, whether or not r follows the new master.
func (c *Core) markRepointed(m *master, r *replica) {
	r.reconf = reconfDone
	// After the switch, it immediately shows the flags of an ordinary replica.
	if r.awaitsRepoint {
		r.awaitsRepoint, r.reconf = false, reconfNone
	}
	c.touch(&m.node)
}

// takesSlot reports whether r counts against parallel-syncs: it has been sent SLAVEOF, and is synchronizing or may
// soon begin to.
//
// Rule: E-56, W-15.
func (c *Core) takesSlot(r *replica) bool {
	switch r.reconf {
	case reconfSent:
		return true
	case reconfInProgress:
		// A replica that has obeyed but does not synchronize keeps its slot only as long as one that has not obeyed
		// (E-56).
		return r.info.Syncing || c.now.Mono < c.slotEnd(r)
	}
	return false
}

// fillSlots points as many replicas to the new master as parallel-syncs allows. The limit exists because a replica
// may be unable to serve reads during a full sync.
//
// Rule: E-56.
func (c *Core) fillSlots(m *master) {
	busy := 0
	for _, r := range m.replicas {
		if c.takesSlot(r) {
			busy++
		}
	}
	for _, r := range m.replicas {
		if busy >= m.options.ParallelSyncs {
			return
		}
		if !m.isRepointing(r) || r.reconf != reconfNone || r.sdown || !r.connected() {
			continue
		}
		// After the switch, only the replica's own INFO shows that it still follows the old master.
		if r.awaitsRepoint && r.infoAt == never {
			continue
		}
		// Wait while a majority announces another master, or while repointing could erase a synchronous member's data.
		if r.awaitsRepoint && c.outvoted(m) || !c.ensureSafeToRepoint(m, r) {
			continue
		}
		if r.isSameServerAs(m.repointTarget()) || !c.failoverMayRepoint(m, r) {
			c.markRepointed(m, r)
			continue
		}
		c.sendFollow(m, r, event.SlaveReconfSent)
		r.reconf = reconfSent
		busy++
	}
}

// failoverMayRepoint reports whether it is this failover's task to point r to the new master.
func (c *Core) failoverMayRepoint(m *master, r *replica) bool {
	switch {
	case r.isClusterNode():
		return false // cluster nodes repoint themselves (E-83)
	case c.mustNotReconfigure(r), r.nameUnchecked():
		return false // the server at that address may belong to another group (G-65)
	case r.awaitsRepoint:
		// If it has another role or source by now, something other than this failover has changed it.
		return r.role == replication.Replica && r.followsAddr(m.repointFrom)
	}
	return true
}

// sendFollow points r to the new master and publishes the event t.
func (c *Core) sendFollow(m *master, r *replica, t event.Type) {
	invariant.That(m.repointing() && m.isRepointing(r), "E-56", "%s is not a replica that this failover reconfigures", r.name)
	invariant.That(!m.repointTarget().sdown, "E-56", "pointing %s to a master that is down", r.name)
	c.repointReplica(r, m.repointTarget().addr)
	r.sentAt = c.now.Mono
	c.event(t, &r.instance, "")
}

// allFollow reports whether the failover has no replica left to wait for.
//
// Rule: B-722.
func (c *Core) allFollow(m *master) bool {
	for _, r := range m.replicas {
		// A replica that is down is repointed when it returns. A failover that waited for it might never end (B-722).
		if m.isRepointing(r) && r.reconf != reconfDone && !r.sdown {
			return false
		}
	}
	return true
}

// repointAllAfterTimeout sends SLAVEOF to all remaining replicas once repointing has timed out, regardless of parallel-syncs.
// It does nothing if a majority announces another master, or in synchronous mode, where ensureSafeToRepoint must
// first approve each replica.
//
// Rule: B-724, W-16, R-24, E-82.
func (c *Core) repointAllAfterTimeout(m *master) {
	if c.outvoted(m) || m.synchronous() {
		return
	}
	for _, r := range m.replicas {
		// A replica that has had a slot is not sent SLAVEOF again, because it may be synchronizing.
		if r.awaitsRepoint && r.reconf == reconfNone && r.connected() && c.failoverMayRepoint(m, r) {
			c.sendFollow(m, r, event.SlaveReconfSentBe)
		}
	}
}

// trackRepointProgress updates the progress of a replica that is being repointed from its latest INFO.
//
// Rule: B-721, behaviour.md 5.3.
func (c *Core) trackRepointProgress(m *master, r *replica) {
	if !m.repointing() || !m.isRepointing(r) || r.role != replication.Replica || !r.followsAddr(m.repointTarget().addr) {
		return
	}
	if r.reconf == reconfSent {
		r.reconf = reconfInProgress
		c.event(event.SlaveReconfInprog, &r.instance, "")
	}
	// One INFO can show both steps, because a small data set is synchronized within one period.
	if r.reconf == reconfInProgress && r.info.LinkUp {
		c.event(event.SlaveReconfDone, &r.instance, "")
		c.markRepointed(m, r)
	}
}

// reconfDue is when reconfigure has work to do without an input.
func (c *Core) reconfDue(m *master) time.Duration {
	return min(m.reconfEnd(), c.slotsDue(m))
}

// slotEnd is when r loses its slot unless it is synchronizing: by default just over 10 s after SLAVEOF was sent.
func (c *Core) slotEnd(r *replica) time.Duration {
	return r.sentAt + c.params.SlaveReconfTimeout + 1
}

// slotsDue is when a slot becomes free without an input.
func (c *Core) slotsDue(m *master) time.Duration {
	due := farAway
	for _, r := range m.replicas {
		end := c.slotEnd(r)
		if r.reconf == reconfSent || (r.reconf == reconfInProgress && end > c.now.Mono) {
			due = min(due, end)
		}
	}
	return due
}

// endFailover completes a failover by monitoring the promoted replica as the master. Replicas that do not follow it
// yet are left to repointRemaining. promotedDown says that the new master is already SDOWN.
//
// Rule: B-730, E-55, E-56.
func (c *Core) endFailover(m *master, promotedDown bool) {
	c.event(event.FailoverEnd, &m.instance, "")
	f := &m.failover
	invariant.That(f.state == stateReconfSlaves && f.promoted != nil, "B-730", "switching %s in state %s", m.name, f.state)
	invariant.That(m.configEpoch == f.epoch, "S-6", "switching %s in epoch %d, but its config epoch is %d", m.name, f.epoch, m.configEpoch)
	// The switch clears the attempt, so its fields are read first.
	until := f.stateSince + m.failoverTimeout
	c.enterFailoverState(m, stateUpdateConfig)
	to := f.promoted.addr
	// As in Redis Sentinel, +switch-master must precede the +slave events that switchMaster publishes (B-730).
	c.recordAndPublishSwitch(m, c.announcedEndpoint(m.addr), c.announcedEndpoint(to))
	demoted := f.demoted
	old, replicas := m.addr, m.replicas
	c.switchMaster(m, to, "")
	// The switch has restarted the link's timers. They are set back, or the next failover would wait for another
	// down-after.
	if promotedDown {
		c.backdateSilence(m.link, m.downAfter+time.Millisecond)
	}
	// The old master has been sent its demotion. +convert-to-slave follows when its INFO shows the new role.
	if r := m.findReplica(old); demoted && r != nil {
		r.awaitDemotion(c.now.Mono)
	}
	if promotedDown {
		return // the next failover repoints every replica
	}
	for _, was := range replicas {
		if r := m.findReplica(was.addr); r != nil && was.reconf != reconfDone && !was.sdown {
			r.awaitsRepoint, r.reconf, r.sentAt = true, was.reconf, was.sentAt
			m.repointUntil, m.repointFrom = until, old
		}
	}
}

// reset ends the repointing when SENTINEL RESET has removed the replicas.
func (r *repointState) reset() { r.repointUntil = never }
