package sentinel

import (
	"slices"
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/problems"
)

// Any client that may publish on a server can forge a hello there. A hello is vouched for only if it has a valid
// signature, or was sent to this Sentinel directly. Any other one moves the master only if the servers confirm it.
// Peers also send each hello directly, so a real failover rarely waits for that.
//
// Rule: G-103.
// Departs: ADR 0002.

// confirmHello returns this Sentinel's own address of the new master that p announces, if the servers confirm the switch.
// The hello's text is never adopted, because a forger's host name could resolve to a server now and elsewhere later.
func (c *Core) confirmHello(m *master, p *peer, announced replication.Addr) (_ replication.Addr, isConfirmed bool) {
	// A newer epoch for the current master moves nothing here. But if this Sentinel has missed a failover, its own
	// hellos would then move the peers back to the former master.
	if current := m.announcedAddr(); announced.Same(current) {
		return current, c.seesWholeGroup(m)
	}
	addr, info := c.announcedServer(m, announced)
	if info != nil && m.switchTo(addr, info).IsConfirmed() {
		return addr, true
	}
	c.logUnconfirmedHello(m, p)
	return replication.Addr{}, false
}

// switchTo collects what the servers report about a switch to the server at addr.
func (m *master) switchTo(addr replication.Addr, info *replication.Info) hello.Switch {
	s := hello.Switch{Announced: info, Replaced: &m.info, ReplacedFollows: m.role == replication.Replica && m.reportsToFollow(addr)}
	for _, r := range m.replicas {
		if !r.sdown && r.infoAt != never && r.role == replication.Replica && r.reportsToFollow(m.addr) {
			s.Remaining = append(s.Remaining, &r.info)
		}
	}
	return s
}

// seesWholeGroup reports whether m serves, and every known replica responds and follows it. None can then have replaced it.
func (c *Core) seesWholeGroup(m *master) bool {
	isUnaccounted := func(r *replica) bool { return r.infoAt == never || r.sdown || r.isStray() }
	return !c.tilt && m.infoAt != never && c.isHealthyMaster(m) && !slices.ContainsFunc(m.replicas, isUnaccounted)
}

// mayBeReplaced reports whether m is down or a replica. A master that serves stays; the leader of a real failover demotes it.
func (m *master) mayBeReplaced() bool { return m.sdown || m.role == replication.Replica }

// reconsiderHellos applies the recent unconfirmed hellos again, because an INFO or an SDOWN may confirm one now. Until the
// peer's next hello, this Sentinel would otherwise give clients the former master.
func (c *Core) reconsiderHellos(m *master) {
	for _, p := range m.peers {
		if !m.mayBeReplaced() || p.isVouchedFor || !c.announcesNewerMaster(p) {
			continue
		}
		if h, err := hello.Parse(p.hello); err == nil {
			c.applyPeerConfiguration(m, p, h, nil)
		}
	}
}

// announcesNewerMaster reports whether p's last hello is recent, and names another master in a higher config epoch. p may be
// SDOWN, because only the servers' channel may connect it with this Sentinel.
func (c *Core) announcesNewerMaster(p *peer) bool {
	return p.announcedConfig.epoch > p.of.configEpoch && !p.announcedConfig.addr.Same(p.of.addr) && c.isRecent(p.helloReceivedAt)
}

// announcedServer returns the address and a recent INFO of the server that may have replaced m. If there is no such INFO,
// it returns nil and may request one.
func (c *Core) announcedServer(m *master, announced replication.Addr) (replication.Addr, *replication.Info) {
	if !m.mayBeReplaced() {
		return replication.Addr{}, nil
	}
	if r := m.findReplica(announced); r != nil {
		if c.now.Mono-r.infoQueriedAt >= fastInfoPeriod {
			c.requestInfoNow(&r.instance)
		}
		if !c.isRecent(r.infoAt) || r.sdown || c.isOutsideGroup(r) {
			return r.addr, nil
		}
		return r.addr, &r.info
	}
	// A query sends the password, so it needs more than the hello's word.
	addr, isNamed := c.namedSource(m, announced)
	if !isNamed {
		return addr, nil
	}
	g := m.announcedProbe
	if g != nil && g.isDone && g.addr.Same(addr) && c.isRecent(g.sentAt) && g.info.Role == replication.Master {
		return addr, &g.info
	}
	if g == nil || g.isDone && c.now.Mono-g.sentAt >= fastInfoPeriod {
		round := 0
		if g != nil {
			round = g.round + 1 // the server may listen on the name's next IP
		}
		m.announcedProbe = c.probeUnmonitored(m, c.names.Rotate(addr, round), round)
	}
	return addr, nil
}

// namedSource returns the announced address as a known server's INFO has it, if that server replicates from there.
func (c *Core) namedSource(m *master, announced replication.Addr) (source replication.Addr, isNamed bool) {
	m.eachInstance(func(i *instance) {
		if isNamed || i.role != replication.Replica || i.replica != nil && c.isOutsideGroup(i.replica) {
			return
		}
		at, isValid := c.addressOrLookup(i.info.MasterHost, i.info.MasterPort)
		source, isNamed = at, isValid && at.IP != "" && at.Same(announced)
	})
	// A promotion of this Sentinel's own has replaced m.addr, although replicas still follow it.
	return source, isNamed && !source.Same(m.addr)
}

// isRecent reports whether a time is at most three publish periods ago.
func (c *Core) isRecent(at time.Duration) bool { return c.now.Mono-at <= 3*c.params.PublishPeriod }

// isNamedByNewerHello reports whether i is the master in a hello that has not been adopted yet, or a working replica
// of it. If that hello is true, reconfiguring i would undo a failover, and erase the writes since.
func (c *Core) isNamedByNewerHello(i *instance) bool {
	isWorkingReplica := i.role == replication.Replica && (i.info.LinkUp || i.info.Syncing)
	return slices.ContainsFunc(i.of.peers, func(p *peer) bool {
		named := p.announcedConfig.addr
		return c.announcesNewerMaster(p) && (named.Same(i.addr) || isWorkingReplica && i.reportsToFollow(named))
	})
}

// logUnconfirmedHello reports a hello that stays unconfirmed. The first copy often just precedes the direct one.
func (c *Core) logUnconfirmedHello(m *master, p *peer) {
	if p.unconfirmed.config != p.announcedConfig {
		p.unconfirmed = unconfirmedHello{p.announcedConfig, c.now.Mono}
	}
	if c.now.Mono-p.unconfirmed.since < c.params.PublishPeriod {
		return
	}
	at := p.announcedConfig.addr
	c.reportProblem(p.link, problems.Address, m.name, "announces %s as the new master, but only in an unsigned hello that the servers do not confirm, "+
		"so this Sentinel keeps its master. Check that the Sentinels reach each other, and that no client publishes on %s",
		problems.Printable(replication.Join(at.Host, at.Port)), helloChannel)
}
