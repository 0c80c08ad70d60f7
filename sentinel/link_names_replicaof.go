package sentinel

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// This file decides whether a replica follows its master by name or by IP. A server blocks while it
// resolves a name, so without DNS a replica that has a name can neither confirm writes nor be promoted.
// A replica that has an IP depends on the Sentinels to repoint it when that IP changes.
//
// Rule: M-7.
// Departs: ADR 0002.

// slowLookup is how long a lookup can be in flight before DNS counts as failing.
const slowLookup = 200 * time.Millisecond

// mayFollowIPs reports whether the Sentinels may give m's replicas an IP instead of a name. Other
// groups get what they would get from Redis Sentinel.
func (m *master) mayFollowIPs() bool {
	return !m.ofCluster() && (m.hasSupervisedServer() || m.wantsSync())
}

// hasServiceIP reports whether a is the address of a Kubernetes Service, whose IP outlives its pod.
func (m *master) hasServiceIP(a replication.Addr) bool {
	return a.IP != "" && membership.IsServiceName(a.Host) && m.hasSupervisedServer()
}

// hasLastingIP reports whether the IP of a outlives its server. A name that a Sentinel also has belongs
// to a host. Any other name may be a container's, whose IP can pass to an unrelated server within seconds.
func (c *Core) hasLastingIP(m *master, a replication.Addr) bool {
	isHost := equalFold(c.announcedHost(), a.Host) || m.peerOnHost(a.Host) != nil
	return m.hasServiceIP(a) || isHost && m.hasSupervisedServer()
}

// dnsFails reports whether the name of a connected server does not resolve promptly. One name is
// enough, because a host resolves its own name without DNS.
func (c *Core) dnsFails(m *master) bool {
	return m.anyConnectedName(func(n *hostName) bool {
		return n.failed || n.asking && c.now.Mono-n.askedAt >= slowLookup
	})
}

func (m *master) anyConnectedName(matches func(*hostName) bool) bool {
	has := func(i *instance) bool { return i.boundName != nil && i.connected() && matches(i.boundName) }
	return has(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return has(&r.instance) })
}

// replicaofHost is the host with which i is pointed to a server.
func (c *Core) replicaofHost(i *instance, to replication.Addr) string {
	m, shown := i.of, to.Shown(c.announceHostnames)
	if isLiteral(to.Host) || !m.mayFollowIPs() {
		return shown
	}
	// FAILOVER has connected the old master by name, and writes may be waiting for that link.
	if i.kind == kindMaster && m.failover.handing.step == stepFailover {
		return shown
	}
	if !c.hasLastingIP(m, to) && !c.dnsFails(m) {
		return shown
	}
	ip := i.routeTo(to)
	if ip == "" {
		return shown
	}
	return ip
}

// switchesWithoutDNS reports whether a switchover must avoid FAILOVER, in which the master resolves the
// name of its replica.
func (c *Core) switchesWithoutDNS(m *master) bool { return m.mayFollowIPs() && c.dnsFails(m) }

// switchoverHost is the host with which a switchover without FAILOVER points the master to r. listed is
// the host under which the master lists r.
func (c *Core) switchoverHost(r *replica, listed string) string {
	if isLiteral(listed) || !r.of.mayFollowIPs() {
		return listed
	}
	return c.replicaofHost(&r.of.instance, r.addr)
}

// awaitsDNSCheck reports whether a switchover cannot tell yet if DNS fails. That takes at most slowLookup.
func (c *Core) awaitsDNSCheck(m *master) bool {
	if !m.mayFollowIPs() || c.dnsFails(m) {
		return false
	}
	return m.anyConnectedName(func(n *hostName) bool { return n.asking })
}

// followsDeadIP reports whether r follows an IP that the master's name may have had, and that belongs to
// no known server.
func (r *replica) followsDeadIP() bool {
	m, in := r.of, &r.info
	if m.boundName == nil || in.MasterPort != m.addr.Port || !isLiteral(in.MasterHost) || !m.mayFollowIPs() {
		return false
	}
	// A Sentinel that knows only a loopback IP of the master cannot tell which other IP is right.
	if r.followsAddr(m.addr) || m.followedBy(r) != nil || r.routeTo(m.addr) == "" {
		return false
	}
	// Both ends can report a link to a withdrawn IP as up until repl-timeout.
	if in.MasterHost == m.boundName.formerIP && m.serves(r) {
		return true
	}
	return !in.LinkUp && !in.Syncing
}

// considerFollowingByIP gives the master's IP to a replica that has its name, as after FAILOVER or from
// a Sentinel that knew no IP. It runs after each INFO reply of r.
func (c *Core) considerFollowingByIP(m *master, r *replica) {
	in := &r.info
	hasName := r.role == replication.Replica && !isLiteral(in.MasterHost) && r.followsAddr(m.addr)
	if !hasName || !m.mayFollowIPs() || in.Syncing || c.now.Mono-r.demotedAt < demoteAgain {
		return
	}
	// Only the Sentinel on the replica's host knows that the IP works from there, so no other Sentinel
	// closes a working link. A replica that lags could need a full sync afterwards.
	isLocal := equalFold(c.announcedHost(), r.addr.Host)
	if in.LinkUp && (!isLocal || !c.hasLastingIP(m, m.addr) || m.lags(r)) {
		return
	}
	if !in.LinkUp && !c.dnsFails(m) {
		return
	}
	ip := c.replicaofHost(&r.instance, m.addr)
	if !isLiteral(ip) || !c.mayTouchLink(m, r) || !c.mayRedial(m, r) {
		return
	}
	r.demotedAt = c.now.Mono
	c.logLine(LevelNotice, "Pointing "+r.describe(c)+" to its master's IP "+ip+", so that replication needs no DNS")
	// The role does not change, so the replica keeps its clients.
	c.sendGated(&r.link.cmd, pending{is: sendRelink, inst: &r.instance}, []string{m.rename("SLAVEOF"), ip, itoa(m.addr.Port)})
}

// mayBeUnresolvedService reports whether a is an IP, and a declared server's Service has none yet.
func (c *Core) mayBeUnresolvedService(m *master, a replication.Addr) bool {
	return isLiteral(a.Host) && slices.ContainsFunc(m.options.Servers.Endpoints(), func(e conf.Endpoint) bool {
		return membership.IsServiceName(e.Host) && c.names.ip(e.Host) == ""
	})
}
