package sentinel

import (
	"cmp"
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/switchover"
)

// This file decides whether a replica follows its master by name or by IP. A server blocks while it
// resolves a name, so without DNS a replica that has a name can neither confirm writes nor be promoted.
// A replica that has an IP depends on the Sentinels to repoint it when that IP changes.
// A supervised server runs under gosentinel's supervisor, which registers it with the Sentinels. A route is the IP at which
// one server reaches another: knownRoute has evidence for it, and likelyRoute guesses.
//
// Rule: M-7.
// Departs: ADR 0002.

// mayFollowIPs reports whether the Sentinels may give m's replicas an IP instead of a name. Only supervised and
// synchronous groups qualify. Other groups get what they would get from Redis Sentinel.
func (m *master) mayFollowIPs() bool {
	return !m.belongsToCluster() && (m.hasSupervisedServer() || m.wantsSync())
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
	return m.anyConnectedName(func(n *names.Entry[nameUsers]) bool { return n.IsFailing(c.now.Mono) })
}

// anyConnectedName reports whether the DNS cache entry of any connected server of m matches. A server without a name has none.
func (m *master) anyConnectedName(matches func(*names.Entry[nameUsers]) bool) bool {
	has := func(i *instance) bool { return i.boundName != nil && i.connected() && matches(i.boundName) }
	return has(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return has(&r.instance) })
}

// replicaofHost returns the host for a SLAVEOF that points i to a server. It prefers an IP if DNS is failing, or if the
// IP is lasting and known to work from i.
func (c *Core) replicaofHost(i *instance, to replication.Addr) string {
	m, shown := i.of, to.Shown(c.announceHostnames)
	if names.IsIP(to.Host) || !m.mayFollowIPs() {
		return shown
	}
	// FAILOVER has connected the old master by name, and writes may be waiting for that link.
	if i.kind == kindMaster && m.failover.switchover.Step == switchover.FailingOver {
		return shown
	}
	if c.dnsFails(m) {
		return cmp.Or(c.knownRoute(i, to), i.likelyRoute(to), shown)
	}
	// While DNS works, the name is safer than a guess. The Sentinel on i's host replaces it later.
	if !c.hasLastingIP(m, to) {
		return shown
	}
	return cmp.Or(c.knownRoute(i, to), shown)
}

// switchesWithoutDNS reports whether a switchover must avoid FAILOVER, in which the master resolves the
// name of its replica.
func (c *Core) switchesWithoutDNS(m *master) bool { return m.mayFollowIPs() && c.dnsFails(m) }

// switchoverHost is the host with which a switchover without FAILOVER points the master to r. listed is
// the host under which the master lists r. The master resolves a name in SLAVEOF too, so replicaofHost may replace it.
func (c *Core) switchoverHost(r *replica, listed string) string {
	if names.IsIP(listed) || !r.of.mayFollowIPs() {
		return listed
	}
	return c.replicaofHost(&r.of.instance, r.addr)
}

// awaitsDNSCheck reports whether a switchover must wait for a lookup to show whether DNS works. The wait takes at most
// names.SlowLookup. After those 200 ms, a lookup that is still in flight counts as a DNS failure.
func (c *Core) awaitsDNSCheck(m *master) bool {
	if !m.mayFollowIPs() || c.dnsFails(m) {
		return false
	}
	return m.anyConnectedName(func(n *names.Entry[nameUsers]) bool { return n.InFlight })
}

// followsDeadIP reports whether r follows an IP that the master's name may have had, and that belongs to
// no known server. Such a replica cannot find the master again, so the Sentinels must repoint it.
func (r *replica) followsDeadIP() bool {
	m, in := r.of, &r.info
	if m.boundName == nil || in.MasterPort != m.addr.Port || !names.IsIP(in.MasterHost) || !m.mayFollowIPs() {
		return false
	}
	// A Sentinel that knows only a loopback IP of the master cannot know which other IP is right.
	if r.followsAddr(m.addr) || m.sourceReplicaOf(r) != nil || r.likelyRoute(m.addr) == "" {
		return false
	}
	// Both ends can report a link to a withdrawn IP as up until repl-timeout.
	if r.followsFormerIP() && m.confirmsReplica(r) { // m still lists r
		return true
	}
	return !in.LinkUp && !in.Syncing
}

// followsFormerIP reports whether r follows the IP that this Sentinel has seen the master's name lose.
func (r *replica) followsFormerIP() bool {
	n := r.of.boundName
	return n != nil && n.FormerIP != "" && r.info.MasterHost == n.FormerIP && r.info.MasterPort == r.of.addr.Port
}

// needsMasterIP reports whether r follows m, but would do better with the IP that this Sentinel knows.
func (c *Core) needsMasterIP(m *master, r *replica) bool {
	in := &r.info
	if r.role != replication.Replica || !r.followsAddr(m.addr) || in.Syncing {
		return false
	}
	// Only the Sentinel on the replica's host knows which IP works from there. Another one may have guessed.
	if names.IsIP(in.MasterHost) {
		return !in.LinkUp && c.isLocal(&r.instance) && !m.addr.HasIP(in.MasterHost)
	}
	if !in.LinkUp {
		return c.dnsFails(m)
	}
	// No other Sentinel closes a working link. A replica that lags could need a full sync afterwards.
	return c.isLocal(&r.instance) && c.hasLastingIP(m, m.addr) && !m.lags(r)
}

// considerFollowingByIP points r to its master's IP, so that replication survives a DNS outage. That applies if r
// follows the name, as after FAILOVER or a SLAVEOF from a Sentinel that knew no IP, or an IP that it cannot reach. It
// runs after each INFO reply of r. SLAVEOF could undo a promotion, so ensureSafeToRedial requires a majority to confirm m.
func (c *Core) considerFollowingByIP(m *master, r *replica) {
	if m.boundName == nil || !m.mayFollowIPs() {
		return
	}
	justRepointed := c.now.Mono-r.demotedAt < repointInterval // its INFO may not show the last SLAVEOF yet
	if justRepointed || !c.needsMasterIP(m, r) {
		return
	}
	ip := c.replicaofHost(&r.instance, m.addr)
	isNewIP := names.IsIP(ip) && ip != r.info.MasterHost
	if !isNewIP || !c.mayTouchLink(m, r) || !c.ensureSafeToRedial(m, r) {
		return
	}
	r.noteRepointed(c.now.Mono)
	c.logLine(event.LevelNotice, "Pointing "+r.describe(c)+" to its master's IP "+ip+", so that replication needs no DNS")
	// The role does not change, so the replica keeps its clients.
	c.sendGated(&r.link.cmd, pending{kind: sendRelink, inst: &r.instance}, []string{m.commandName("SLAVEOF"), ip, itoa(m.addr.Port)})
}

// mayBeUnresolvedService reports whether a is an IP, and a declared server's Service has none yet. The IP may then be
// that of a member, so the callers wait for the lookup before they probe it as an unknown server.
func (c *Core) mayBeUnresolvedService(m *master, a replication.Addr) bool {
	return names.IsIP(a.Host) && slices.ContainsFunc(m.options.Servers.Endpoints(), func(e conf.Endpoint) bool {
		return membership.IsServiceName(e.Host) && c.names.IP(e.Host) == ""
	})
}
