package sentinel

import (
	"slices"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/base/ordered"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
)

// nameUsers is what the core attaches to a cached host name.
type nameUsers struct {
	instances   []*instance // in any order
	candidateOf []*master   // masters with a candidate line that waits for the lookup in flight
	// waiting holds the peers, by master and run ID, that announced the name as a master's address before it had an IP.
	// A peer may have announced another address since.
	waiting ordered.Map[string, *peer]
}

// addressOrLookup builds an address from the cached lookups, so that the core never waits for DNS. It reports false for an
// invalid port or host, and for a host name while resolve-hostnames is off. For an unresolved name it starts a lookup
// and returns an address without an IP.
//
// Rule: B-1120, R-10, R-3.
func (c *Core) addressOrLookup(host string, port int) (replication.Addr, bool) {
	addr, ok := names.ParseAddress(host, port, c.resolveHostnames)
	if ok && addr.IP == "" {
		c.ipOrStartLookup(host)
		addr = c.names.Complete(addr)
	}
	return addr, ok
}

// cachedAddress is like addressOrLookup, but neither caches the name nor starts a lookup. It is for addresses that are only
// compared with known ones.
func (c *Core) cachedAddress(host string, port int) (replication.Addr, bool) {
	addr, ok := names.ParseAddress(host, port, c.resolveHostnames)
	if ok && addr.IP == "" {
		addr = c.names.Complete(addr)
	}
	return addr, ok
}

// ipOrStartLookup returns the cached IP of host. If there is none, it starts a lookup and returns "".
func (c *Core) ipOrStartLookup(host string) string {
	n := c.names.Add(host)
	if n == nil {
		return ""
	}
	if len(n.IPs) == 0 {
		c.resolveIfOld(host, n)
		return ""
	}
	return n.IPs[0]
}

// resolveIfOld starts a lookup, at most once per ping period, so that retries do not flood the name server.
func (c *Core) resolveIfOld(host string, n *names.Entry[nameUsers]) {
	if n.IsOlderThan(c.now.Mono, c.params.PingPeriod) {
		c.resolve(host, n)
	}
}

// resolve starts a lookup unless one is in flight. The core does no I/O, so the result arrives later, in handleResolved.
func (c *Core) resolve(host string, n *names.Entry[nameUsers]) {
	if n.StartLookup(c.now.Mono) {
		c.emitNow(Resolve{Host: host})
	}
}

// refreshName prepares a dial. It moves the link to the latest cached IP of its name, unless the command connection is
// established, and starts a background lookup for the next attempt.
//
// Rule: B-1120, R-10.
func (c *Core) refreshName(l *link) {
	host := l.users[0].addr.Host
	if !c.resolveHostnames || names.IsIP(host) {
		return
	}
	ip := c.ipOrStartLookup(host)
	if ip != "" && l.cmd.state != connUp {
		c.reconnectAtIP(l, c.names.Complete(l.users[0].addr).IP)
	}
	c.renewLookup(host)
}

// renewLookup refreshes a cached name that is being dialled, because it may have moved. Links, cluster seeds and the probes
// of registering servers all use it. The current attempt keeps the cached IP.
//
// Rule: R-10.
func (c *Core) renewLookup(host string) {
	if n := c.names.Find(host); n != nil {
		c.resolveIfOld(host, n)
	}
}

// handleResolved applies the result of a lookup, and resumes the work that waited for it.
//
// Rule: R-10, B-1125.
func (c *Core) handleResolved(in Resolved) {
	n := c.names.Find(in.Host)
	// A failed lookup keeps the last IPs: a DNS outage must not make an instance unreachable.
	// While all instances are connected, only the first failure is logged.
	if len(in.IPs) == 0 && (n == nil || !n.Failed || !allConnected(n)) {
		c.logLine(event.LevelWarning, "Failed to resolve hostname '"+in.Host+"'")
	}
	if n != nil {
		c.settingNameResolved(n) // wakes the masters whose choice of a replica waits for this name
		n.FinishLookup(c.now.Mono, in.IPs)
		if !n.Failed && !n.Users.isPartialResult(in.IPs) { // a result that lacks a working address family is no move
			c.applyIPs(n, in.IPs)
		}
	}
	c.resumePendingMonitors(in) // SENTINEL MONITOR waits for the lookup of its host
	if n == nil {
		return
	}
	// This follows applyIPs, so that the addresses that peers announced are compared with the current IP.
	c.resumeHellosAfterLookup(n)
	if n.TakeRepeat() { // a caller needs a lookup that starts later than this one did
		c.resolve(in.Host, n)
	}
	for _, i := range n.Users.instances {
		c.resumeAfterLookup(i) // a promotion or demotion may have waited for it
	}
}

// allConnected reports whether n is in use and all its instances are connected. A failed lookup of such a name interrupts
// no monitoring, so it is logged only once. InSettings means that a candidate or zone-of line uses the name.
func allConnected(n *names.Entry[nameUsers]) bool {
	isInUse := len(n.Users.instances) > 0 || n.InSettings
	return isInUse && !slices.ContainsFunc(n.Users.instances, func(i *instance) bool { return !i.connected() })
}

// bindName registers i with the cache entry of its host name, so that lookups update i and the entry is not evicted. It
// must follow every change of an instance's host. An IP literal has no entry.
func (c *Core) bindName(i *instance) {
	c.unbindName(i)
	if names.IsIP(i.addr.Host) {
		return
	}
	if n := c.names.Find(i.addr.Host); n != nil {
		c.names.Pin(n)
		i.boundName, i.boundNameIndex = n, len(n.Users.instances)
		n.Users.instances = append(n.Users.instances, i)
	}
}

// unbindName reverses bindName when i changes its host or is removed. The last instance of the entry takes the position
// of i, so that removal takes constant time.
func (c *Core) unbindName(i *instance) {
	n := i.boundName
	if n == nil {
		return
	}
	invariant.That(n.Users.instances[i.boundNameIndex] == i, "R-10", "%s is indexed under another instance's host name entry", i.name)
	last := len(n.Users.instances) - 1
	moved := n.Users.instances[last]
	n.Users.instances[i.boundNameIndex], moved.boundNameIndex = moved, i.boundNameIndex
	n.Users.instances[last] = nil
	n.Users.instances = n.Users.instances[:last]
	i.boundName = nil
	if last == 0 {
		c.names.Unpin(n)
	}
}

// applyIPs records what n resolves to and moves its instances there. Replicas are merged only after all have moved, which
// can show that two entries are one server. The peers are sent a server's new IP, which they may give to replicas (M-7).
func (c *Core) applyIPs(n *names.Entry[nameUsers], ips []string) {
	hasMoved := n.SetIPs(ips)
	instances := slices.Clone(n.Users.instances) // merging may remove some
	for _, i := range instances {
		c.followName(i, n, ips)
		c.updateAlias(i)
	}
	for _, i := range instances {
		c.mergeReplicas(i.of)
		if hasMoved && i.kind != kindPeer {
			c.shareServerIPs(i.of)
		}
	}
}

// reconnectAtIP moves the instances behind l to ip, and reconnects immediately.
func (c *Core) reconnectAtIP(l *link, ip string) {
	if l.users[0].addr.IP == ip {
		return
	}
	c.setIP(l, ip)
	l.search = names.Search{}
	c.reconnectLink(l) // attempts at the old IP say nothing about the new one
}

// setIP changes the IP of the instances behind l, and leaves the connections open. For a master it remembers the run ID
// at the old IP: if the name has moved to a replica, that process has every write and must stay the master (B-1127).
func (c *Core) setIP(l *link, ip string) {
	for _, i := range l.users {
		old := i.addr
		i.addr = old.WithAlias(i.boundName.OtherFamily(ip))
		i.addr.IP = ip
		switch i.kind {
		case kindMaster:
			if i.role == replication.Master && i.runID != "" {
				l.formerMaster = i.runID
			}
			c.reindex(i.of, old)
			c.publishView(i.of) // clients may be given the IP
			c.touchMaster(i.of) // this changes which replicas count as following the master
		case kindReplica:
			c.renameReplica(i)
			i.of.replicaIPChanged = true
		}
		c.touch(i)
		i.of.invalidateSaved()
		if old.IP != "" && c.endpoint(old) != c.endpoint(i.addr) {
			// Only a move causes a write. The first IP of a name does not, because a Sentinel that starts with a run ID
			// must not write its file (C-47).
			c.markChanged()
		}
	}
}

// mergeReplicas merges two entries that a lookup has shown to be one replica: one known by name, and one by the IP that
// the master reported before the name was resolved. The result keeps the name. Two names are never merged, because a
// wrong DNS reply must not make this Sentinel forget an instance.
//
// Rule: R-10, B-102, B-101.
func (c *Core) mergeReplicas(m *master) {
	if !m.replicaIPChanged {
		return
	}
	m.replicaIPChanged = false
	for k := 0; k < len(m.replicas); k++ {
		keep := m.replicas[k]
		if !names.IsIP(keep.addr.Host) {
			continue
		}
		for _, named := range m.replicas {
			if named == keep || names.IsIP(named.addr.Host) || !named.addr.Same(keep.addr) {
				continue
			}
			duplicate := named
			// Keep the promoted entry, or else the connected one, which has the ping clocks and INFO that selection
			// needs.
			if named.promoted || named.connected() && !keep.connected() {
				keep, duplicate = named, keep
			}
			if duplicate.promoted {
				break // the failover in progress refers to it
			}
			keep.addr.Host = named.addr.Host
			c.renameReplica(&keep.instance)
			c.bindName(&keep.instance)
			keep.addr = keep.addr.WithAlias(keep.boundName.OtherFamily(keep.addr.IP))
			keep.noteReached()
			c.removeReplica(m, duplicate)
			k = -1 // restart, because the list has changed
			break
		}
	}
}

// endpointText is an address as scripts and events show it.
type endpointText struct {
	host string
	port int
}

// announcedEndpoint returns a with the host that is announced: its name with announce-hostnames, and otherwise its IP if known.
func (c *Core) announcedEndpoint(a replication.Addr) endpointText {
	return endpointText{a.Shown(c.announceHostnames), a.Port}
}
