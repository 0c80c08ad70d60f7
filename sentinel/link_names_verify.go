package sentinel

import (
	"slices"
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
)

// Clients and replicas resolve an announced host name themselves, so a link must connect to the server that the name
// resolves to now. A working connection does not show that: another server may have taken over the IP. Names are
// therefore resolved again after each connect, periodically, and before a promotion. A failed lookup changes nothing.
//
// Rule: B-1125, B-1126.

// resolveAgain starts a lookup of i's name. If one is in flight, another follows it, because its result may predate the
// event that the caller wants to check.
func (c *Core) resolveAgain(i *instance) {
	n := i.boundName
	switch {
	case n == nil || !c.resolveHostnames:
	case n.InFlight:
		n.RepeatLookup(c.now.Mono)
	default:
		c.resolve(i.addr.Host, n)
	}
}

// watchName resolves the name of a connected instance periodically, to notice a move. It runs with each PING. Lookups
// are more frequent for a misconfigured replica, and while the master is unresponsive, so that even a slow name server
// has replied when down-after ends.
//
// Rule: B-1125.
func (c *Core) watchName(l *link) {
	i := l.users[0]
	n, m := i.boundName, i.of
	if n == nil || !c.resolveHostnames || l.cmd.state != connUp {
		return
	}
	period := c.params.InfoPeriod
	masterMayFail := !m.connected() || m.link.silence(c) >= c.params.PingPeriod || m.sdown
	if masterMayFail || i.replica != nil && i.replica.isStray() {
		period = c.params.PingPeriod
	}
	if c.now.Mono-n.StartedAt >= period {
		c.resolve(i.addr.Host, n)
	}
}

// recheckName resolves the name of a replica once per outage or failover. It is called
// with each INFO, so the lookup runs in parallel with the INFO requests that selection waits for. In a switchover it also
// resolves the master's name, to show whether DNS works. freshSince is usually the start of m's SDOWN, or of a manual failover.
//
// Rule: B-1126.
func (c *Core) recheckName(r *replica) {
	m := r.of
	mayBePromoted := m.sdown || m.failover.state != stateNone
	if n := r.boundName; n != nil && mayBePromoted && n.StartedAt < c.freshSince(m) {
		c.resolveAgain(&r.instance)
	}
	// The replica's name may be this host's own, which shows nothing about DNS (M-7).
	if n := m.boundName; n != nil && m.failover.kind.Coordinates() && m.mayFollowIPs() && n.StartedAt < c.freshSince(m) {
		c.resolveAgain(&m.instance)
	}
}

// awaitsLookup reports whether i's name may have moved, a lookup is in flight, and none that
// started at or after since has returned. Until one does, the connection may lead to the wrong server.
func (i *instance) awaitsLookup(since time.Duration) bool {
	return i.boundName.AwaitsResult(since) && !i.of.hasServiceIP(i.addr) // the IP of a Service does not move
}

// nameUnchecked reports whether i's name has not been resolved since the connection was
// established, so that the server behind it must not be reconfigured yet.
//
// Rule: B-1126.
func (i *instance) nameUnchecked() bool { return i.awaitsLookup(i.link.cmd.upAt) }

// awaitsNames reports whether the promotion of best should wait: its name is being
// resolved, or a replica's name has just moved and the new server has not answered INFO.
// That server may be the better candidate. The waits are limited to 2 s (LookupPatience) and 500 ms (replyWait).
//
// Rule: B-1126.
func (c *Core) awaitsNames(m *master, best *replica) bool {
	isUnverified := c.announceHostnames && best.awaitsLookup(max(c.freshSince(m), best.link.cmd.upAt))
	if isUnverified && c.now.Mono-best.boundName.StartedAt < names.LookupPatience {
		return true
	}
	return slices.ContainsFunc(m.replicas, func(r *replica) bool {
		return r.infoAt == never && r.link.cmd.state != connClosed && c.now.Mono-r.link.nameMovedAt < replyWait
	})
}

// isPartialResult reports whether ips lack the address family of a working connection to the name.
// Resolvers return one family alone when the query for the other fails, which is no move.
func (u *nameUsers) isPartialResult(ips []string) bool {
	return slices.ContainsFunc(u.instances, func(i *instance) bool {
		return i.connected() && !i.sdown && !names.HasFamilyOf(ips, i.addr.IP)
	})
}

// followName moves i to the IP of its name, unless it is connected to one of ips. Where
// IPs are announced, a connection that the name has confirmed stays: clients use that IP,
// and a DNS change must not move them without an election.
//
// Rule: B-1125.
func (c *Core) followName(i *instance, n *names.Entry[nameUsers], ips []string) {
	l, ip := i.link, n.IPFor(i.addr.Port)
	switch {
	case !i.connected():
		c.reconnectAtIP(l, ip)
	case slices.Contains(ips, i.addr.IP):
		l.cmd.nameConfirmed = l.cmd.nameConfirmed || n.CheckedAt >= l.cmd.upAt
	case c.announceHostnames || !l.cmd.nameConfirmed:
		c.logLine(event.LevelWarning, "Host name "+i.addr.Host+" of "+i.describe(c)+" now resolves to "+ip+" instead of "+i.addr.IP+": reconnecting")
		// The last INFO describes the server at the old IP.
		i.expireInfo()
		l.nameMovedAt = c.now.Mono
		c.reconnectAtIP(l, ip)
		// Names often move together, as when two pods swap IPs.
		i.of.eachInstance(func(o *instance) {
			if o.boundName != n && o.addr.Same(i.addr) {
				c.resolveAgain(o)
			}
		})
	}
}

// renamedTo reports whether m's host name has moved to a replica, and r is the process that
// was the master under it. That process has every write, so it stays the master. setIP saves its run ID in formerMaster.
//
// Rule: B-1127.
func (m *master) renamedTo(r *replica) bool {
	return m.role == replication.Replica && r.runID != "" && r.runID == m.link.formerMaster
}

// resumeAfterLookup resumes what waited for the lookup of i's name. That can be a promotion, or the demotion of a
// replica that claims the master role, which nameUnchecked has delayed.
func (c *Core) resumeAfterLookup(i *instance) {
	c.touch(&i.of.node)
	if r := i.replica; r != nil && r.connected() && r.infoAt > r.link.cmd.upAt && r.role == replication.Master {
		c.repointIfStray(i.of, r)
	}
}
