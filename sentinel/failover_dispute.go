package sentinel

import (
	"fmt"
	"slices"

	"gosentinel/internal/rules/dispute"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
)

// In a dispute, Sentinels announce different masters in the same config epoch. A displaced peer has no say in it, because
// the process at its address may be another Sentinel, which would then count twice.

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
	// An election can move the master, and needs direct connections anyway (G-103).
	if !p.isVouchedFor {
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
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		return p.disputeAt != never && !p.isDisplaced() && p.announcedConfig.epoch == m.configEpoch && !p.announcedConfig.addr.Same(m.addr)
	})
}

// resolveDispute ends an attempt that was elected to settle a dispute. It announces the address that dispute.Settle
// selects in the new epoch, which every peer then accepts. No server is promoted.
//
// Rule: E-80.
// Departs: ADR 0002.
func (c *Core) resolveDispute(m *master) {
	best, awaited := dispute.Settle(m.disputeClaims(), m.failover.electedAt)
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
	to := best.Addr
	if to.Same(m.addr) {
		c.confirmMaster(m)
		return
	}
	c.setConfigEpoch(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.recordAndPublishSwitch(m, c.announcedEndpoint(m.addr), c.announcedEndpoint(to))
	c.switchMaster(m, to, "")
}

// confirmMaster ends an attempt by giving the same address the attempt's epoch. Peers that had another address switch to it
// (B-432). That settles a dispute, and also ends an election in synchronous mode that keeps or restores the master.
func (c *Core) confirmMaster(m *master) {
	c.setConfigEpoch(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.endAttempt(m)
	c.reportConfirmed(m)       // closes the outage report, unless the master is down
	c.dropHeldNotifications(m) // with the master up, the election was routine and needs no notification script
	c.publishView(m)
	c.broadcastHello(m)
}

// disputeClaims returns the servers that this Sentinel and its peers announce as the master.
func (m *master) disputeClaims() []dispute.Claim {
	claims := []dispute.Claim{m.disputeClaim(m.addr)}
	for _, p := range m.peers {
		if p.hasSayInDispute() {
			claims = append(claims, m.disputeClaim(p.announcedConfig.addr))
		}
	}
	return claims
}

// hasSayInDispute reports whether p's announcement counts. One that names another master may be forged (G-103).
func (p *peer) hasSayInDispute() bool {
	return !p.isDisplaced() && (p.isVouchedFor || p.announcedConfig.addr.Same(p.of.addr))
}

// disputeClaim gathers what dispute.Settle compares for addr. A server that is unknown or disconnected gets no INFO in its
// claim, so it is neither selected nor awaited.
func (m *master) disputeClaim(addr replication.Addr) dispute.Claim {
	claim := dispute.Claim{Votes: m.countAnnouncers(addr)}
	if i := m.instanceAt(addr); i != nil && i.connected() {
		claim.Addr, claim.Info, claim.InfoAt = i.addr, &i.info, i.infoAt
	}
	return claim
}

// countAnnouncers counts the voters, including this Sentinel, that announce addr in its config epoch.
func (m *master) countAnnouncers(addr replication.Addr) int {
	n := m.countPeersThat(func(p *peer) bool {
		return p.hasSayInDispute() && p.announcedConfig.epoch == m.configEpoch && p.announcedConfig.addr.Same(addr)
	})
	if addr.Same(m.addr) {
		n++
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

// endSettledDispute ends the dispute once no peer announces a conflicting address.
func (m *master) endSettledDispute() {
	if m.disputedSince != never && !m.stillDisputed() {
		m.disputedSince = never
	}
}

// endDispute records that the peer agrees on the master's address.
func (p *peer) endDispute() { p.disputeAt = never }
