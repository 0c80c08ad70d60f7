package sentinel

import (
	"fmt"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
)

// noteConflictingHello handles a hello in which p announces another master in this Sentinel's config epoch. Neither
// configuration can replace the other, so if the conflict lasts for a publish period, an election must settle it in a
// new epoch.
//
// Rule: E-80, S-7.
func (c *Core) noteConflictingHello(m *master, p *peer) {
	if p.isDisplaced() {
		return
	}
	announced := replication.Join(p.announcedConfig.addr.Shown(c.announceHostnames), p.announcedConfig.addr.Port)
	if m.configEpoch == 0 {
		// No failover has happened, so the configuration files differ. Only an operator knows which is right.
		c.reportProblem(p.link, problems.Address, m.name, "announces %s as the master, but this Sentinel has a different address and both have config epoch 0. Correct the sentinel monitor line on one of them",
			announced)
		return
	}
	// A single hello may have been in flight while one of the two Sentinels switched.
	if p.disputeAt == never {
		p.disputeAt = c.now.Mono
		c.logLine(event.LevelWarning, fmt.Sprintf("%s announces a conflicting master %s for config epoch %d", p.describe(c), announced, m.configEpoch))
		return
	}
	if c.now.Mono-p.disputeAt >= c.params.PublishPeriod && m.disputedSince == never {
		m.disputedSince = c.now.Mono
		c.touch(&m.node)
	}
}

// stillDisputed reports whether a peer still announces another master in this Sentinel's config epoch.
func (m *master) stillDisputed() bool {
	for _, p := range m.peers {
		if p.disputeAt != never && !p.isDisplaced() && p.announcedConfig.epoch == m.configEpoch && !p.announcedConfig.addr.Same(m.addr) {
			return true
		}
	}
	return false
}

// resolveDispute ends an attempt that was elected to settle a dispute. It announces the address that bestClaim
// selects in the new epoch, which every peer then accepts. No server is promoted.
//
// Rule: E-80.
// Departs: ADR 0002.
func (c *Core) resolveDispute(m *master) {
	best, awaited := c.bestClaim(m)
	switch {
	case awaited && c.now.Mono < c.selectEnd(m):
		return
	case best == nil || !c.confirmLeadOrAbort(m):
		// confirmLeadOrAbort may already have ended the attempt and published the reason.
		if m.failover.state != stateNone {
			c.event(event.FailoverAbortNoGoodSlave, &m.instance, "")
			c.endFailedAttempt(m, m.timing(c).AttemptPause())
		}
		return
	}
	to := best.addr
	if to.Same(m.addr) {
		c.confirmMaster(m)
		return
	}
	c.setConfigEpoch(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.recordAndPublishSwitch(m, c.announcedEndpoint(m.addr), c.announcedEndpoint(to))
	c.switchMaster(m, to, "")
}

// confirmMaster ends an attempt by giving the same address the attempt's epoch. Peers that had
// another address switch to it (B-432).
func (c *Core) confirmMaster(m *master) {
	c.setConfigEpoch(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.endAttempt(m)
	c.reportConfirmed(m)
	c.dropHeldNotifications(m)
	c.publishView(m)
	c.broadcastHello(m)
}

// claim is an instance that is announced as the master, and the number of voters that announce it in this Sentinel's
// config epoch.
type claim struct {
	i     *instance
	votes int
}

// bestClaim selects the instance on which to settle a dispute, or nil. It prefers servers that report the master
// role. If every announced server is known to be a replica, it selects one of those, because Sentinels that agree can
// fail over from there. awaited says that a connected server has not sent INFO since the election, so the result may
// change.
//
// Rule: E-80.
func (c *Core) bestClaim(m *master) (best *instance, awaited bool) {
	var masters, others claim
	hasUnreported := false
	consider := func(addr replication.Addr) {
		i, votes := m.instanceAt(addr), m.countAnnouncers(addr)
		switch {
		case i == nil || !i.connected() || i.infoAt <= m.failover.electedAt:
			awaited = awaited || i != nil && i.connected()
			// A server without fresh INFO may be the only master, so no replica is selected in its place.
			hasUnreported = hasUnreported || votes > 0
		case i.info.Role == replication.Master:
			masters.keepBetter(i, votes)
		case votes > 0:
			others.keepBetter(i, votes)
		}
	}
	consider(m.addr)
	for _, p := range m.peers {
		if !p.isDisplaced() {
			consider(p.announcedConfig.addr)
		}
	}
	if masters.i == nil && !hasUnreported {
		return others.i, awaited
	}
	return masters.i, awaited
}

// keepBetter replaces c if i has more votes, or as many and wins the tie-break.
//
// Rule: E-80.
func (c *claim) keepBetter(i *instance, votes int) {
	if c.i == nil || votes > c.votes || votes == c.votes && i.claimsBetter(c.i) {
		*c = claim{i, votes}
	}
}

// countAnnouncers counts the voters, including this Sentinel, that announce addr in its config epoch.
func (m *master) countAnnouncers(addr replication.Addr) int {
	n := 0
	if addr.Same(m.addr) {
		n++
	}
	for _, p := range m.peers {
		if !p.isDisplaced() && p.announcedConfig.epoch == m.configEpoch && p.announcedConfig.addr.Same(addr) {
			n++
		}
	}
	return n
}

// instanceAt is the master or replica at addr, or nil.
func (m *master) instanceAt(addr replication.Addr) *instance {
	if m.addr.Same(addr) {
		return &m.instance
	}
	if r := m.findReplica(addr); r != nil {
		return &r.instance
	}
	return nil
}

// claimsBetter breaks a tie. The higher offset loses less data, and the smaller address makes the result
// deterministic.
func (i *instance) claimsBetter(o *instance) bool {
	if a, b := i.masterOffset(), o.masterOffset(); a != b {
		return a > b
	}
	return replication.Join(i.addr.Host, i.addr.Port) < replication.Join(o.addr.Host, o.addr.Port)
}

// endSettledDispute ends the dispute once no peer announces a conflicting address.
func (m *master) endSettledDispute() {
	if m.disputedSince != never && !m.stillDisputed() {
		m.disputedSince = never
	}
}

// endDispute records that the peer agrees on the master's address.
func (p *peer) endDispute() { p.disputeAt = never }
