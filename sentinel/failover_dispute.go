package sentinel

import (
	"fmt"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
)

// hearDispute notes a peer that announces another address with our config
// epoch. When it still does so a publish period later, the dispute is to be
// settled by an election.
//
// Rule: E-80, S-7.
func (c *Core) hearDispute(m *master, p *peer) {
	if p.mute() {
		return
	}
	announced := replication.Join(p.said.addr.Shown(c.announceHostnames), p.said.addr.Port)
	if m.configEpoch == 0 {
		// Configured differently by hand: nobody can know who is right.
		c.complain(p.link, problems.Address, m.name, "announces %s as the master, but this Sentinel has a different address and both have config epoch 0. Correct the sentinel monitor line on one of them",
			announced)
		return
	}
	// One hello may have been under way while its sender, or we, switched.
	if p.disputeAt == never {
		p.disputeAt = c.now.Mono
		c.logLine(event.LevelWarning, fmt.Sprintf("%s announces a conflicting master %s for config epoch %d", p.describe(c), announced, m.configEpoch))
		return
	}
	if c.now.Mono-p.disputeAt >= c.params.PublishPeriod && m.disputed == never {
		m.disputed = c.now.Mono
		c.touch(&m.node)
	}
}

// stillDisputed reports whether some peer disputes our configuration.
func (m *master) stillDisputed() bool {
	for _, p := range m.peers {
		if p.disputeAt != never && !p.mute() && p.said.epoch == m.configEpoch && !p.said.addr.Same(m.addr) {
			return true
		}
	}
	return false
}

// resolveDispute ends an election won for a repair: the address that most
// voters announce, among those that report to be masters, becomes that of the
// epoch won. If all that are announced report to be none, it is chosen among
// them: Sentinels that agree can fail over from there. Nobody is promoted.
//
// Rule: E-80.
// Departs: ADR 0002.
func (c *Core) resolveDispute(m *master) {
	best, awaited := c.bestClaim(m)
	switch {
	case awaited && c.now.Mono < c.selectEnd(m):
		return
	case best == nil || !c.confirmLeadOrAbort(m):
		// Where we lead no more, proceed has ended the attempt, and told why.
		if m.failover.state != stateNone {
			c.event(event.FailoverAbortNoGoodSlave, &m.instance, "")
			c.attemptFailed(m, m.timing(c).AttemptPause())
		}
		return
	}
	to := best.addr
	if to.Same(m.addr) {
		c.confirmMaster(m)
		return
	}
	c.newConfiguration(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.recordAndSaySwitch(m, c.text(m.addr), c.text(to))
	c.switchMaster(m, to, "")
}

// confirmMaster ends an attempt by giving the same address the attempt's epoch. Peers that had
// another address switch to it (B-432).
func (c *Core) confirmMaster(m *master) {
	c.newConfiguration(m, m.failover.epoch)
	c.event(event.FailoverEnd, &m.instance, "")
	c.endAttempt(m)
	c.reportConfirmed(m)
	c.dropHeldNotifications(m)
	c.publishView(m)
	c.helloAll(m)
}

// claim is an instance whose address is announced as the master's, and by how
// many voters with our config epoch.
type claim struct {
	i     *instance
	votes int
}

// bestClaim is the instance whose address a dispute is to be settled on, nil if
// none is known. It may be, while awaited.
//
// Rule: E-80.
func (c *Core) bestClaim(m *master) (best *instance, awaited bool) {
	var masters, others claim
	hasUnreported := false
	consider := func(addr replication.Addr) {
		i, votes := m.instanceAt(addr), m.announcers(addr)
		switch {
		case i == nil || !i.connected() || i.infoAt <= m.failover.electedAt:
			awaited = awaited || i != nil && i.connected()
			// Who does not answer may be the one master among them, so none that is no master is
			// taken.
			hasUnreported = hasUnreported || votes > 0
		case i.info.Role == replication.Master:
			masters.take(i, votes)
		case votes > 0:
			others.take(i, votes)
		}
	}
	consider(m.addr)
	for _, p := range m.peers {
		if !p.mute() {
			consider(p.said.addr)
		}
	}
	if masters.i == nil && !hasUnreported {
		return others.i, awaited
	}
	return masters.i, awaited
}

// take replaces a claim by a better one: of more voters, then with the higher
// offset, then with the smaller text.
//
// Rule: E-80.
func (c *claim) take(i *instance, votes int) {
	if c.i == nil || votes > c.votes || votes == c.votes && i.claimsBetter(c.i) {
		*c = claim{i, votes}
	}
}

// announcers is how many voters announce addr with our config epoch.
func (m *master) announcers(addr replication.Addr) int {
	n := 0
	if addr.Same(m.addr) {
		n++
	}
	for _, p := range m.peers {
		if !p.mute() && p.said.epoch == m.configEpoch && p.said.addr.Same(addr) {
			n++
		}
	}
	return n
}

// instanceAt is the master or replica at addr.
func (m *master) instanceAt(addr replication.Addr) *instance {
	if m.addr.Same(addr) {
		return &m.instance
	}
	if r := m.findReplica(addr); r != nil {
		return &r.instance
	}
	return nil
}

// claimsBetter breaks a tie: the higher offset, then the smaller text.
func (i *instance) claimsBetter(o *instance) bool {
	if a, b := i.masterOffset(), o.masterOffset(); a != b {
		return a > b
	}
	return replication.Join(i.addr.Host, i.addr.Port) < replication.Join(o.addr.Host, o.addr.Port)
}

// endSettledDispute ends the dispute once no peer announces a conflicting address.
func (m *master) endSettledDispute() {
	if m.disputed != never && !m.stillDisputed() {
		m.disputed = never
	}
}

// endDispute records that the peer agrees on the master's address.
func (p *peer) endDispute() { p.disputeAt = never }
