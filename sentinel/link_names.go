package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/base/ordered"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
)

// nameUsers is what the core attaches to a cached host name.
type nameUsers struct {
	instances   []*instance // in any order
	candidateOf []*master   // those with a candidate line that wait for the lookup in flight
	// waiting holds the peers, by master and run ID, that announced the name as a master's before it
	// had an IP. A peer may have announced something else since.
	waiting ordered.Map[string, *peer]
}

// address makes the address of host and port from what is known now. It is
// refused when the port is out of range, the host cannot be one, or it is not
// an IP literal while names are not resolved. A name not looked up yet has no
// IP; its lookup is begun.
//
// Rule: B-1120, R-10, R-3.
func (c *Core) address(host string, port int) (replication.Addr, bool) {
	return c.addressBy(host, port, c.ipOrStartLookup)
}

// addressAsKnown is address for what may not be remembered: no lookup is begun.
func (c *Core) addressAsKnown(host string, port int) (replication.Addr, bool) {
	return c.addressBy(host, port, c.names.IP)
}

func (c *Core) addressBy(host string, port int, ip func(host string) string) (replication.Addr, bool) {
	if port < 0 || port > 65535 || !conf.ValidHost(host) {
		return replication.Addr{}, false
	}
	if ip, ok := conf.CanonicalIP(host); ok {
		return replication.Addr{Host: host, IP: ip, Port: port}, true
	}
	if !c.resolveHostnames {
		return replication.Addr{}, false
	}
	return c.names.Complete(replication.Addr{Host: host, IP: ip(host), Port: port}), true
}

// ipOrStartLookup is the IP that host last resolved to, "" if none; the mention of a
// name without an IP begins its lookup.
func (c *Core) ipOrStartLookup(host string) string {
	n := c.names.Add(host)
	if n == nil {
		return ""
	}
	if len(n.IPs) == 0 {
		c.askAgain(host, n)
		return ""
	}
	return n.IPs[0]
}

// askAgain begins a lookup unless the last one was begun a moment ago.
func (c *Core) askAgain(host string, n *names.Entry[nameUsers]) {
	if n.IsOlderThan(c.now.Mono, c.params.PingPeriod) {
		c.resolve(host, n)
	}
}

func (c *Core) resolve(host string, n *names.Entry[nameUsers]) {
	if n.StartLookup(c.now.Mono) {
		c.emitNow(Resolve{Host: host})
	}
}

// refreshName looks up again, in the background, the name of an instance that
// is about to be connected to. What was found out since it was connected last
// holds now.
//
// Rule: B-1120, R-10.
func (c *Core) refreshName(l *link) {
	host := l.users[0].addr.Host
	if !c.resolveHostnames || isLiteral(host) {
		return
	}
	ip := c.ipOrStartLookup(host)
	if ip != "" && l.cmd.state != connUp {
		c.renumber(l, c.names.Complete(l.users[0].addr).IP)
	}
	c.renewLookup(host)
}

// renewLookup looks up in the background the name of who is being connected to: it may have moved.
//
// Rule: R-10.
func (c *Core) renewLookup(host string) {
	if n := c.names.Find(host); n != nil {
		c.askAgain(host, n)
	}
}

// resolved takes the answer to a lookup. A name that does not resolve keeps
// its last IP. Of several IPs the known one is kept while it is among them.
//
// Rule: R-10, B-1125.
func (c *Core) resolved(in Resolved) {
	n := c.names.Find(in.Host)
	// A failed lookup keeps the last IPs: a DNS outage must not make an instance unreachable.
	// While all instances are connected, only the first failure is logged.
	if len(in.IPs) == 0 && (n == nil || !n.Failed || !allConnected(n)) {
		c.logLine(event.LevelWarning, "Failed to resolve hostname '"+in.Host+"'")
	}
	if n != nil {
		c.settingNameResolved(n)
		n.FinishLookup(c.now.Mono, in.IPs)
		if !n.Failed && !n.Users.partialAnswer(in.IPs) {
			c.applyIPs(n, in.IPs)
		}
	}
	c.monitorResolved(in)
	if n == nil {
		return
	}
	// After applyIPs, so that what peers said is compared with the current IP.
	c.hearAgain(n)
	if n.TakeRepeat() {
		c.resolve(in.Host, n)
	}
	for _, i := range n.Users.instances {
		c.nameChecked(i)
	}
}

// allConnected reports whether n is in use and all its instances are connected.
func allConnected(n *names.Entry[nameUsers]) bool {
	isInUse := len(n.Users.instances) > 0 || n.InSettings
	return isInUse && !slices.ContainsFunc(n.Users.instances, func(i *instance) bool { return !i.connected() })
}

// bindName notes by which host name i is known now; an IP is none. It is called
// whenever the host of an instance has changed.
func (c *Core) bindName(i *instance) {
	c.unbindName(i)
	if isLiteral(i.addr.Host) {
		return
	}
	if n := c.names.Find(i.addr.Host); n != nil {
		c.names.Pin(n)
		i.boundName, i.bearsAt = n, len(n.Users.instances)
		n.Users.instances = append(n.Users.instances, i)
	}
}

// unbindName forgets the host name of an instance that has another, or is gone.
func (c *Core) unbindName(i *instance) {
	n := i.boundName
	if n == nil {
		return
	}
	invariant.That(n.Users.instances[i.bearsAt] == i, "R-10", "%s is indexed under another instance's host name entry", i.name)
	last := len(n.Users.instances) - 1
	moved := n.Users.instances[last]
	n.Users.instances[i.bearsAt], moved.bearsAt = moved, i.bearsAt
	n.Users.instances[last] = nil
	n.Users.instances = n.Users.instances[:last]
	i.boundName = nil
	if last == 0 {
		c.names.Unpin(n)
	}
}

// applyIPs records what n resolves to and moves its instances there.
func (c *Core) applyIPs(n *names.Entry[nameUsers], ips []string) {
	hasMoved := n.SetIPs(ips)
	instances := slices.Clone(n.Users.instances) // merging may remove some
	for _, i := range instances {
		c.followName(i, n, ips)
		c.noteAddresses(i)
	}
	for _, i := range instances {
		c.mergeReplicas(i.of)
		if hasMoved && i.kind != kindPeer {
			c.shareServerIPs(i.of)
		}
	}
}

// renumber gives the instance behind a link its new IP, and lets it be
// connected to at once.
func (c *Core) renumber(l *link, ip string) {
	if l.users[0].addr.IP == ip {
		return
	}
	c.setIP(l, ip)
	l.search = names.Search{}
	c.renewLink(l) // attempts at the old IP say nothing about the new one
}

// setIP changes the IP of the instances behind l, and leaves the connections open.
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
			c.publishView(i.of)
			c.touchMaster(i.of) // a replica that follows one of the two IPs is judged differently now
		case kindReplica:
			c.renameReplica(i)
			i.of.renumbered = true
		}
		c.touch(i)
		i.of.invalidateSaved()
		if old.IP != "" && c.endpoint(old) != c.endpoint(i.addr) {
			// What a name resolves to at first is nothing that the file has to
			// tell: a start with an id writes no file (C-47).
			c.change()
		}
	}
}

// mergeReplicas makes one of two replicas of m that turn out to be one: known
// by its name, and by its IP as the master told it before the name was
// resolved. The name stays. Two names are never merged, since a name server
// that errs must not make us forget an instance.
//
// Rule: R-10, B-102, B-101.
func (c *Core) mergeReplicas(m *master) {
	if !m.renumbered {
		return
	}
	m.renumbered = false
	for k := 0; k < len(m.replicas); k++ {
		keep := m.replicas[k] // by IP
		if !isLiteral(keep.addr.Host) {
			continue
		}
		for _, named := range m.replicas {
			if named == keep || isLiteral(named.addr.Host) || !named.addr.Same(keep.addr) {
				continue
			}
			duplicate := named
			// The one that is connected has the clocks and the INFO that a choice will need.
			if named.promoted || named.connected() && !keep.connected() {
				keep, duplicate = named, keep
			}
			if duplicate.promoted {
				break // never while a failover is at it
			}
			keep.addr.Host = named.addr.Host
			c.renameReplica(&keep.instance)
			c.bindName(&keep.instance)
			keep.addr = keep.addr.WithAlias(keep.boundName.OtherFamily(keep.addr.IP))
			keep.noteReached()
			c.removeReplica(m, duplicate)
			k = -1 // the list has changed
			break
		}
	}
}

// isLiteral reports whether a host is an IP, not a name.
func isLiteral(host string) bool {
	_, ok := conf.CanonicalIP(host)
	return ok
}

// endpointText is an address as scripts and events show it.
type endpointText struct {
	host string
	port int
}

func (c *Core) text(a replication.Addr) endpointText {
	return endpointText{a.Shown(c.announceHostnames), a.Port}
}
