package sentinel

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/resp"
	"gosentinel/replication"
)

// A peer entry whose address belongs to this Sentinel, or to another known peer, raises
// the majority but can never vote. Such entries come from a copied or edited
// sentinel.conf, or from a peer that restarted with a new run id under another spelling
// of its address.
//
// Removing a real voter would lower the majority, and a real Sentinel can announce an
// address that routes to another process from here. So an entry is removed only if its
// run id has shown no sign of life since the owner of the address became known. Every
// hello is such a sign, so a hello cannot cause the removal of the peer that it names.
//
// Rule: B-436, E-6.

// removeDuplicates removes the entries on l that duplicate another voter.
//
// Rule: B-436.
func (c *Core) removeDuplicates(l *link) {
	quiet := 2 * c.params.publishPeriod // a running Sentinel would have sent two hellos
	if c.tilt || l.proof == proofGiven || c.now.Mono-max(l.seenAt, l.knownAt) < quiet {
		return
	}
	if !l.identifiedNow() && !c.announces(l.users[0].addr) {
		return
	}
	for _, i := range l.users {
		p := i.peer
		owner, knownAt := c.addressOwner(p)
		if owner == "" || l.seenAt >= knownAt || !c.hasListened(p.of, quiet) {
			continue
		}
		c.event(eventSentinelInvalidAddr, i, "")
		c.logLine(LevelWarning, "Removed "+i.describe(c)+" from the voters: its address belongs to "+owner+" and its run id sends no hellos")
		c.removePeer(p)
	}
}

// addressOwner names the other voter to which p's address belongs, and returns since when
// that voter is known. The name is "" if there is no evidence of one.
func (c *Core) addressOwner(p *peer) (owner string, knownAt time.Duration) {
	const self = "this Sentinel"
	l := p.link
	if l.identifiedNow() && l.answeredID != "" {
		if l.answeredID == c.myID {
			return self, 0
		}
		// Two peers that have swapped addresses are both refuted, and both real.
		if o := p.of.findPeer(l.answeredID); o != nil && o.link.proof != proofRefuted {
			return "Sentinel " + o.runID, o.link.knownAt
		}
		return "", 0
	}
	// Behind NAT this Sentinel may be unable to connect to the address that it announces.
	if c.announces(p.addr) {
		return self, 0
	}
	// Where MYID is refused, the hellos tell which of two run ids the process has.
	for _, o := range p.of.peers {
		if o != p && l.proof == proofDenied && o.link.proof == proofDenied && l.identifiedNow() && o.link.identifiedNow() &&
			o.sameProcess(p) && c.now.Mono-o.link.seenAt < discoveryPeriods*c.params.publishPeriod {
			return "Sentinel " + o.runID, o.link.knownAt
		}
	}
	return "", 0
}

// identifiedNow reports whether MYID was answered on the current connection.
func (l *link) identifiedNow() bool { return l.cmd.state == connUp && l.identified }

// sameProcess reports whether p and o are at one address or report one run_id in INFO.
func (p *peer) sameProcess(o *peer) bool {
	return p.addr.Same(o.addr) || p.link.processID != "" && p.link.processID == o.link.processID
}

// announces reports whether a is the address that announce-ip gives this Sentinel.
func (c *Core) announces(a replication.Addr) bool {
	if c.announceIP == "" || a.Port != c.helloPort() {
		return false
	}
	own, ok := c.addressAsKnown(c.announceIP, a.Port)
	return ok && own.Same(a)
}

// hasListened reports whether a server of m has been connected for d. Without one, missing
// hellos are no evidence.
func (c *Core) hasListened(m *master, d time.Duration) bool {
	listened := func(i *instance) bool {
		cn := &i.link.cmd
		if i.link.dual {
			cn = &i.link.pub
		}
		return cn.state == connUp && cn.answered && !i.sdown && c.now.Mono-cn.upAt >= d
	}
	return listened(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return listened(&r.instance) })
}

// helloReply is the reply to a published hello. A Sentinel that is connected to itself
// gets its own run id, which identifies the connection even if an ACL refuses MYID.
//
// Rule: B-436.
func (c *Core) helloReply(in Request) resp.Value {
	if id, _ := helloNames(in.Args[2]); string(id) == c.myID && in.Client == c.clientName("-cmd") {
		return resp.Status(c.myID)
	}
	return resp.Int(1)
}

// answeredRunID returns the run id in a reply, or "".
func answeredRunID(v resp.Value) string {
	if v.Kind == resp.Error || !conf.ValidRunID(v.Str) {
		return ""
	}
	return v.Str
}
