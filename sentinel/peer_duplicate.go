package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/peermsg"
)

// A peer entry with this Sentinel's own address raises the majority but can never vote.
// Such entries come from a copied or edited sentinel.conf.
//
// Removing a real voter would lower the majority, and a real Sentinel can announce an
// address that routes to this process from here. So an entry is removed only if its run
// id has shown no sign of life since this Sentinel started. An entry at another peer's
// address stays: hellos can create one in the place of a real voter.
//
// Rule: B-436, E-6.

// removeDuplicates removes the peer entries on l if they have this Sentinel's address and their run ID shows no sign
// of life.
//
// Rule: B-436.
func (c *Core) removeDuplicates(l *link) {
	quiet := 2 * c.params.PublishPeriod                                        // a running Sentinel would have sent two hellos
	isAlive := l.identity.Proof == peermsg.ProofConfirmed || l.seenAt != never // a hello or MYID reply has shown its run ID
	isTooEarly := c.tilt || c.now.Mono-l.knownAt < quiet                       // during TILT, elapsed time is no evidence
	if isAlive || isTooEarly || !c.isOwnAddress(l) {
		return
	}
	for _, i := range l.users {
		if !c.hasListened(i.of, quiet) {
			continue
		}
		c.event(event.SentinelInvalidAddr, i, "")
		c.logLine(event.LevelWarning, "Removed "+i.describe(c)+" from the voters: its address belongs to this Sentinel and its run id sends no hellos")
		m := i.of
		c.removePeer(i.peer)
		// An election keeps the majority that it started with, which may be out of reach.
		if f := &m.failover; f.state == stateWaitStart && !f.kind.IsManual() && m.votesGranted() < m.votesNeeded() {
			c.endLostElection(m)
		}
	}
}

// isOwnAddress reports whether there is evidence that l leads to this Sentinel.
func (c *Core) isOwnAddress(l *link) bool {
	if l.identifiedNow() && l.identity.RepliedID != "" {
		return l.identity.RepliedID == c.myID
	}
	// Behind NAT this Sentinel may be unable to connect to the address that it announces.
	return c.announces(l.users[0].addr)
}

// identifiedNow reports whether MYID was answered on the current connection. An older reply may be from another process.
func (l *link) identifiedNow() bool { return l.cmd.state == connUp && l.identity.IsCurrent }

// announces reports whether a is the address that announce-ip gives this Sentinel.
func (c *Core) announces(a replication.Addr) bool {
	if c.announcedHost() == "" || a.Port != c.helloPort() {
		return false
	}
	own, ok := c.cachedAddress(c.announcedHost(), a.Port)
	return ok && own.Same(a)
}

// hasListened reports whether the connection that receives hellos from one of m's servers has been up for d. Otherwise
// missing hellos are no evidence that a peer is gone.
func (c *Core) hasListened(m *master, d time.Duration) bool {
	listened := func(i *instance) bool {
		cn := &i.link.cmd
		if i.link.hasPubSub {
			cn = &i.link.pub
		}
		return cn.state == connUp && cn.hasReplied && !i.sdown && c.now.Mono-cn.upAt >= d
	}
	return listened(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return listened(&r.instance) })
}

// helloReply is the reply to a published hello. A Sentinel that is connected to itself
// gets its own run id, which identifies the connection even if an ACL refuses MYID.
//
// Rule: B-436.
func (c *Core) helloReply(in Request) resp.Value {
	if id, _ := hello.Names(in.Args[2]); string(id) == c.myID && in.Client == c.clientName("-cmd") {
		return resp.Status(c.myID)
	}
	return resp.Int(1)
}
