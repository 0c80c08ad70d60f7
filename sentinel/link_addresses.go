package sentinel

import (
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// A host name can have several IPs, and its server may listen on only some of them. When the
// command connection to an instance's own IP fails, the link tries the name's other IPs in turn.
// The instance moves to another IP only after it has connected there, so the address of a server
// that is down does not change.
//
// Rule: B-1128, B-1129.

// updateAlias updates the alias of i after a lookup, and remembers where i is connected. The alias is the second IP of a
// name with one IPv4 and one IPv6 address. Hellos and INFO may use either, so both must identify i.
func (c *Core) updateAlias(i *instance) {
	i.noteReached()
	old := i.addr
	i.addr = old.WithAlias(i.boundName.OtherFamily(old.IP))
	if i.addr == old {
		return
	}
	switch i.kind {
	case kindMaster:
		c.reindex(i.of, old) // peers name a master by address in their queries
		c.touchMaster(i.of)
	case kindReplica:
		i.of.replicaIPChanged = true // mergeReplicas must check whether two entries are now one server
		c.touch(i)
	}
}

// noteReached makes the IP at which i is connected the first choice for its name and port. A reconnect then starts with
// the IP that has worked. The choice is per port, because servers on one host may listen on different IPs.
func (i *instance) noteReached() {
	if i.boundName != nil && i.connected() {
		i.boundName.NoteReached(i.addr)
	}
}

// alternatives returns the other IPs at which the instance behind l may be reached.
func (c *Core) alternatives(l *link) []string {
	i := l.users[0]
	n := i.boundName
	if n == nil || len(n.IPs) < 2 || !c.resolveHostnames {
		return nil
	}
	// The host is up and the process is not. An unresponsive alternative would delay the rapid
	// attempts that detect a restart (G-43, G-52).
	restarting := i.kind == kindMaster && !i.sdown && l.refusals.Count > 0 && l.search.WorkedIP == i.addr.IP
	if restarting {
		return nil
	}
	var ips []string
	for _, ip := range n.IPs {
		if ip != i.addr.IP && !i.isAnotherServer(ip) {
			ips = append(ips, ip)
		}
	}
	return ips
}

// isAnotherServer reports whether ip, with the port of i, is the address of a different instance
// of the group. That happens if a name is shared, as by the pods of a Kubernetes Service. Without run IDs to
// compare, another kind of instance counts as different. The exception, if i is the master, is a replica entry that has
// only ever reported the master role: it may be i under its other IP.
func (i *instance) isAnotherServer(ip string) bool {
	runID := i.runID
	if runID == "" && i.replica != nil {
		runID = i.replica.identity.MemberRunID // a switch clears the run ID
	}
	another := false
	i.of.eachInstance(func(o *instance) {
		if o == i || o.addr.Port != i.addr.Port || o.addr.IP != ip {
			return
		}
		switch {
		case runID != "" && o.runID != "":
			another = another || runID != o.runID
		case i.kind == kindMaster && o.kind == kindReplica:
			another = another || o.role != replication.Master || o.replica.hasBeenReplica
		default:
			another = another || i.kind != o.kind
		}
	})
	return another
}

// prepareDial returns the address and the timeout with which cn is dialled. The Pub/Sub connection
// always uses the instance's own IP. The timeout is shortened in the first round over several IPs, so that an unresponsive
// one does not cause SDOWN.
func (c *Core) prepareDial(cn *conn, timeout time.Duration) (replication.Addr, time.Duration) {
	l := cn.link
	addr, s := l.users[0].addr, &l.search
	cn.isAlternativeIP = false
	if cn.pubsub {
		return addr, timeout
	}
	ip, timeout := s.Attempt(addr.IP, c.alternatives(l), l.refusals.Count > 0, l.rtt, timeout)
	if ip != addr.IP {
		cn.isAlternativeIP = true
		addr = replication.Addr{Host: addr.Host, IP: ip, Port: addr.Port}
	}
	return addr, timeout
}

// tryNextAddress continues the search after a failed attempt. The next IP is dialled immediately, and only a new round over
// all IPs waits for the usual interval (B-111). localError says that a local fault, such as a lack of descriptors, caused it.
func (c *Core) tryNextAddress(l *link, localError bool) {
	if l.search.Failed(len(c.alternatives(l)), localError) {
		c.allowDialNow(&l.cmd)
	}
}

// endSearch handles an established command connection, and moves the instance to its IP if that is an alternative. It
// reports false if it has closed the connection instead, to try the instance's own IP once more.
func (c *Core) endSearch(cn *conn) bool {
	l := cn.link
	i, s := l.users[0], &l.search
	// The host may just have come back on all its IPs. Where clients are given the IP, keep the
	// one that they are known to reach.
	if cn.isAlternativeIP && !c.announceHostnames && s.Recheck(i.addr.IP) {
		c.closeConn(cn)
		c.allowDialNow(cn)
		return false
	}
	s.Connected(cn.ip)
	if cn.isAlternativeIP {
		cn.isAlternativeIP = false
		c.logLine(event.LevelNotice, "Cannot connect to "+replication.Join(i.addr.Host, i.addr.Port)+" at "+i.addr.IP+": using its address "+cn.ip)
		c.setIP(l, cn.ip)
		c.closeConn(&l.pub)
		c.allowDialNow(&l.pub)
	}
	i.noteReached()
	return true
}
