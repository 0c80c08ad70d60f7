package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/base/ordered"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// Bounds of the host names remembered: far more than any set-up has. Names that
// no instance bears are forgotten first, the one mentioned longest ago.
const (
	maxNames     = 65536
	maxIdleNames = 1024
)

// nameTable remembers what host names last resolved to.
//
// Rule: R-10, B-1124.
type nameTable struct {
	known map[string]*hostName
	idle  hostName // ring of those that nobody bears, from the one mentioned last
	idles int
}

type hostName struct {
	host  string // lower case
	newer *hostName
	older *hostName // in the ring; nil = somebody bears it

	ips          []string
	asking       bool
	askedAt      time.Duration
	again        bool          // another lookup follows the one in flight
	checkedAt    time.Duration // start of the last lookup that has returned; never
	failed       bool          // that lookup returned no IP …
	unresponsive bool          // … after lookupPatience or longer

	reached  map[int]string // by port: the IP to use instead of the first (B-1128)
	formerIP string         // the last IP that the name has lost, unless it has it again (M-7)
	relinked []int          // ports of the masters whose links at formerIP this Sentinel has closed

	latest      []string  // all IPs of the last successful lookup
	inSettings  bool      // a candidate or zone-of line uses it
	candidateOf []*master // those with a candidate line that wait for the lookup in flight

	instances []*instance // in any order
	// waiting are the peers, by master and run id, that gave it as the name of a
	// master when it had no IP, or have since said something else.
	waiting ordered.Map[string, *peer]
}

func (t *nameTable) init() {
	t.known = map[string]*hostName{}
	t.idle.newer, t.idle.older = &t.idle, &t.idle
}

func (t *nameTable) has(host string) bool { return t.known[strings.ToLower(host)] != nil }

// ip is the IP that host last resolved to, "" if none.
func (t *nameTable) ip(host string) string {
	if n := t.known[strings.ToLower(host)]; n != nil && len(n.ips) > 0 {
		return n.ips[0]
	}
	return ""
}

// rest puts a name that nobody bears in front of the others, and forgets the
// last of them when there are too many.
func (t *nameTable) rest(n *hostName) {
	t.wake(n)
	n.older, n.newer = t.idle.older, &t.idle
	n.older.newer, t.idle.older = n, n
	if t.idles++; t.idles > maxIdleNames {
		last := t.idle.newer
		t.wake(last)
		delete(t.known, last.host)
	}
}

// wake takes a name out of those that nobody bears.
func (t *nameTable) wake(n *hostName) {
	if n.older == nil {
		return
	}
	n.older.newer, n.newer.older = n.newer, n.older
	n.older, n.newer = nil, nil
	t.idles--
}

// address makes the address of host and port from what is known now. It is
// refused when the port is out of range, the host cannot be one, or it is not
// an IP literal while names are not resolved. A name not looked up yet has no
// IP; its lookup is begun.
//
// Rule: B-1120, R-10, R-3.
func (c *Core) address(host string, port int) (replication.Addr, bool) {
	return c.addressBy(host, port, c.lookup)
}

// addressAsKnown is address for what may not be remembered: no lookup is begun.
func (c *Core) addressAsKnown(host string, port int) (replication.Addr, bool) {
	return c.addressBy(host, port, c.names.ip)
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
	return c.names.complete(replication.Addr{Host: host, IP: ip(host), Port: port}), true
}

// lookup is the IP that host last resolved to, "" if none; the mention of a
// name without an IP begins its lookup.
func (c *Core) lookup(host string) string {
	key := strings.ToLower(host)
	n := c.names.known[key]
	if n == nil {
		if len(c.names.known) >= maxNames {
			return ""
		}
		n = &hostName{host: key, askedAt: never, checkedAt: never}
		c.names.known[key] = n
	}
	// A mention too keeps it from being the next to be forgotten.
	if len(n.instances) == 0 {
		c.names.rest(n)
	}
	if len(n.ips) == 0 {
		c.askAgain(host, n)
		return ""
	}
	return n.ips[0]
}

// askAgain begins a lookup unless the last one was begun a moment ago.
func (c *Core) askAgain(host string, n *hostName) {
	if n.askedAt == never || c.now.Mono-n.askedAt >= c.params.PingPeriod {
		c.resolve(host, n)
	}
}

func (c *Core) resolve(host string, n *hostName) {
	if n.asking {
		return
	}
	n.asking, n.askedAt = true, c.now.Mono
	c.emitNow(Resolve{Host: host})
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
	ip := c.lookup(host)
	if ip != "" && l.cmd.state != connUp {
		c.renumber(l, c.names.complete(l.users[0].addr).IP)
	}
	c.renewLookup(host)
}

// renewLookup looks up in the background the name of who is being connected to: it may have moved.
//
// Rule: R-10.
func (c *Core) renewLookup(host string) {
	if n := c.names.known[strings.ToLower(host)]; n != nil {
		c.askAgain(host, n)
	}
}

// resolved takes the answer to a lookup. A name that does not resolve keeps
// its last IP. Of several IPs the known one is kept while it is among them.
//
// Rule: R-10, B-1125.
func (c *Core) resolved(in Resolved) {
	n := c.names.known[strings.ToLower(in.Host)]
	// A failed lookup keeps the last IPs: a DNS outage must not make an instance unreachable.
	// While all instances are connected, only the first failure is logged.
	if len(in.IPs) == 0 && (n == nil || !n.failed || !n.allConnected()) {
		c.logLine(event.LevelWarning, "Failed to resolve hostname '"+in.Host+"'")
	}
	if n != nil {
		c.settingNameResolved(n, in.IPs)
		n.asking, n.checkedAt, n.failed = false, n.askedAt, len(in.IPs) == 0
		n.unresponsive = n.failed && c.now.Mono-n.askedAt >= lookupPatience
		if !n.failed && !n.partialAnswer(in.IPs) {
			c.applyIPs(n, in.IPs)
		}
	}
	c.monitorResolved(in)
	if n == nil {
		return
	}
	// After applyIPs, so that what peers said is compared with the current IP.
	c.hearAgain(n)
	if n.again {
		n.again = false
		c.resolve(in.Host, n)
	}
	for _, i := range n.instances {
		c.nameChecked(i)
	}
}

// allConnected reports whether n is in use and all its instances are connected.
func (n *hostName) allConnected() bool {
	return (len(n.instances) > 0 || n.inSettings) && !slices.ContainsFunc(n.instances, func(i *instance) bool { return !i.connected() })
}

// bindName notes by which host name i is known now; an IP is none. It is called
// whenever the host of an instance has changed.
func (c *Core) bindName(i *instance) {
	c.unbindName(i)
	if isLiteral(i.addr.Host) {
		return
	}
	if n := c.names.known[strings.ToLower(i.addr.Host)]; n != nil {
		c.names.wake(n)
		i.boundName, i.bearsAt = n, len(n.instances)
		n.instances = append(n.instances, i)
	}
}

// unbindName forgets the host name of an instance that has another, or is gone.
func (c *Core) unbindName(i *instance) {
	n := i.boundName
	if n == nil {
		return
	}
	invariant.That(n.instances[i.bearsAt] == i, "R-10", "%s is indexed under another instance's host name entry", i.name)
	last := len(n.instances) - 1
	moved := n.instances[last]
	n.instances[i.bearsAt], moved.bearsAt = moved, i.bearsAt
	n.instances[last] = nil
	n.instances = n.instances[:last]
	i.boundName = nil
	if last == 0 {
		c.names.rest(n)
	}
}

// applyIPs records what n resolves to and moves its instances there.
func (c *Core) applyIPs(n *hostName, ips []string) {
	hasMoved := n.noteMove(ips)
	n.setIPs(ips)
	bearers := slices.Clone(n.instances) // merging may remove some
	for _, i := range bearers {
		c.followName(i, n, ips)
		c.noteAddresses(i)
	}
	for _, i := range bearers {
		c.mergeReplicas(i.of)
		if hasMoved && i.kind != kindPeer {
			c.shareServerIPs(i.of)
		}
	}
}

// noteMove updates formerIP before n gets ips, and reports whether its first IP changes.
func (n *hostName) noteMove(ips []string) bool {
	if slices.Contains(ips, n.formerIP) {
		n.formerIP = ""
	}
	if len(n.ips) == 0 {
		return true
	}
	if slices.Contains(ips, n.ips[0]) {
		return false
	}
	n.formerIP, n.relinked = n.ips[0], nil
	return true
}

// renumber gives the instance behind a link its new IP, and lets it be
// connected to at once.
func (c *Core) renumber(l *link, ip string) {
	if l.users[0].addr.IP == ip {
		return
	}
	c.setIP(l, ip)
	l.search = addressSearch{}
	c.renewLink(l) // attempts at the old IP say nothing about the new one
}

// setIP changes the IP of the instances behind l, and leaves the connections open.
func (c *Core) setIP(l *link, ip string) {
	for _, i := range l.users {
		old := i.addr
		i.addr = old.WithAlias(i.boundName.otherFamily(ip))
		i.addr.IP = ip
		switch i.kind {
		case kindMaster:
			if i.role == replication.Master && i.runID != "" {
				l.formerMaster = i.runID
			}
			c.reindex(i.of, old)
			c.show(i.of)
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
			lose := named
			// The one that is connected has the clocks and the INFO that a choice will need.
			if named.promoted || named.connected() && !keep.connected() {
				keep, lose = named, keep
			}
			if lose.promoted {
				break // never while a failover is at it
			}
			keep.addr.Host = named.addr.Host
			c.renameReplica(&keep.instance)
			c.bindName(&keep.instance)
			keep.addr = keep.addr.WithAlias(keep.boundName.otherFamily(keep.addr.IP))
			keep.noteReached()
			c.removeReplica(m, lose)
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
