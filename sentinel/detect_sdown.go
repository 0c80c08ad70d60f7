package sentinel

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// sdownState is this Sentinel's own verdict on whether an instance is down.
type sdownState struct {
	sdown      bool
	sdownSince time.Duration // start of the last SDOWN, even when it is over; never = none
	killSent   bool          // SCRIPT KILL was sent in this SDOWN (B-305)
}

// rebootState tracks a restarted master until it replies with PONG.
type rebootState struct {
	rebooted   bool // its run ID has changed, and it has not replied with PONG since (B-313)
	rebootedAt time.Duration
}

// downTime returns when i becomes SDOWN unless new evidence arrives: the earliest deadline of all causes. A time that
// has passed means that i is down. Any instance can time out; a master can also be down while it responds. The last
// line covers refused connections, a restart or replacement in synchronous mode, lost data, a configured master that a
// failover has already replaced, and a shutdown. A cluster node also times out if another node has taken its address.
//
// Rule: B-311, B-413, D-10, G-52, G-54, CL-3.
func (c *Core) downTime(i *instance) time.Duration {
	m := i.of
	at := i.link.silentSince(c) + m.downAfter + 1
	if m.shard != nil && i.kind != kindPeer {
		at = min(at, m.shard.of.Members.ReplacedAt(i.addr)+m.downAfter+1)
	}
	if i.kind != kindMaster {
		return at
	}
	// A master that reports the replica role accepts no writes. The extra two INFO periods leave time to learn that a
	// failover has demoted it.
	if i.role == replication.Replica {
		at = min(at, i.roleSince+m.downAfter+2*c.params.InfoPeriod+1)
	}
	if m.rebooted && m.rebootDownAfter > 0 {
		at = min(at, m.rebootedAt+m.rebootDownAfter+1)
	}
	if m.isUnreachable() {
		at = min(at, m.link.reach.Since+m.unreachableAfter)
	}
	return min(at, m.refusedDownTime(), m.syncDownTime(), m.unfitTime(), m.replacedSeedTime(), m.shutdownDownTime())
}

// downDue returns when updateSDown must run next. Sending a PING does not schedule the instance, so a healthy one is
// also checked once per down-after period, in case its next PING gets no reply.
func (c *Core) downDue(i *instance) time.Duration {
	if c.tilt || i.sdown {
		return farAway
	}
	return min(c.downTime(i), c.now.Mono+i.of.downAfter+1)
}

// updateSDown sets or clears SDOWN, and starts what follows from a change. In TILT it changes nothing, because this
// Sentinel's own stall may be the cause of a timeout.
//
// Rule: B-312, B-803.
func (c *Core) updateSDown(i *instance) {
	if c.tilt {
		return
	}
	down := c.downTime(i) <= c.now.Mono
	if down == i.sdown {
		return
	}
	i.markDown(down)
	c.touch(i.link) // its reconnection delay depends on SDOWN (G-52)
	if down {
		i.sdownSince = c.now.Mono
		c.event(event.SDown, i, "")
		c.reconnectTimedOutLink(i) // after a partition, a new connection recovers sooner than TCP retransmits
	} else {
		i.killSent = false
		// It may be a former master that has returned and accepts writes, so check its role now (W-12).
		c.requestInfoNow(i)
		c.event(event.SDownEnd, i, "")
	}
	if i.kind == kindMaster && down {
		c.masterWentDown(i.of)
	}
	if i.of.shard != nil && i.kind != kindPeer {
		c.handleNodeSDownChange(i) // the decisions on failed shards depend on all nodes
	}
	c.touch(&i.of.node)
}

// masterWentDown prepares a failover when m becomes SDOWN. It makes queries due immediately: to the peers for their
// opinions, and to the replicas for the fresh INFO that the selection needs.
//
// Rule: E-1, W-6, G-62.
func (c *Core) masterWentDown(m *master) {
	isHostFailing := m.refusedDownTime() <= c.now.Mono || m.isUnreachable()
	if isHostFailing {
		_, evidence := c.hostEvidence(m)
		c.logLine(event.LevelNotice, m.describe(c)+" is SDOWN: "+evidence)
	}
	for _, p := range m.peers {
		p.opinion.BeginOutage(isHostFailing) // such an early SDOWN also discards an opinion on the previous outage
	}
	c.expireBackoff(m)        // failed elections of an earlier outage must not lengthen this one's pauses
	c.snapshotFollowers(m)    // a replica that followed m until now may be adopted if it becomes a master
	c.restoreResetReplicas(m) // after SENTINEL RESET, only m could have listed them again
	for _, r := range m.replicas {
		r.infoPoll.request()
		c.touch(&r.instance)
	}
}

// markDown sets the SDOWN flag and updates the link's count of SDOWN instances. Peers of many masters can share one link,
// and the count saves visiting them all at each reply to PING.
func (i *instance) markDown(down bool) {
	if i.sdown != down {
		i.sdown = down
		i.link.countSDown(down)
	}
}

// clearDown ends SDOWN and ODOWN without events, for a RESET. Their start times are kept.
func (m *master) clearDown() {
	m.markDown(false)
	m.odown, m.rebooted, m.killSent = false, false, false
}

// resetDown forgets all outages of the previous address after a switch, so that the new master does not inherit them. It
// need not update the old link's count of SDOWN users: no other instance shares a master's link, and the switch either
// discards it or hands it to transferLink, which resets the count.
func (m *master) resetDown() {
	m.sdownState, m.odownState = sdownState{sdownSince: never}, odownState{odownSince: never}
	m.endReboot()
}

// noteReboot records a new run ID of the master, if master-reboot-down-after-period is set. The master then becomes
// SDOWN unless it replies with PONG within that period, so that one that loads for long can be replaced.
func (m *master) noteReboot(now time.Duration) {
	if m.rebootDownAfter != 0 {
		m.rebooted, m.rebootedAt = true, now
	}
}

// endReboot stops the timer of noteReboot, after a PONG or a switch.
func (s *rebootState) endReboot() { s.rebooted = false }

// killBusyScript sends SCRIPT KILL, once per SDOWN, to a server that replies with BUSY. Ending the script may restore the
// server without a failover. A server's link has only one user.
//
// Rule: B-305.
func (c *Core) killBusyScript(l *link) {
	if i := l.users[0]; i.kind != kindPeer && i.sdown && !i.killSent {
		i.killSent = true
		c.sendNow(&l.cmd, pending{}, []string{l.commandName("SCRIPT"), "KILL"})
	}
}
