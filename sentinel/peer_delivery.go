package sentinel

import (
	"slices"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
)

// This file sends MAINTENANCE, FORGET and ACK to every peer, and resends them until they are
// acknowledged. Package forwarding evaluates the replies. FORGET removes a replica or Sentinel that is gone. With ACK, an
// operator confirms past switches, which then no longer count toward the failover limit, and clears the finding lost-writes.
//
// Rule: B-440, B-441.

// delivery is the state of one forwarded command at one peer.
type delivery struct {
	forwarding.Delivery
	waiter *ackWaiter
}

// ackStatus returns the state of d at p and, unless p has acknowledged it, the reason.
//
// Rule: B-440.
func (c *Core) ackStatus(p *peer, d *delivery) (forwarding.State, refusal.Unacknowledged) {
	return d.Status(c.now.Mono, p.asRecipient())
}

// asRecipient returns the facts that package forwarding needs about p.
func (p *peer) asRecipient() forwarding.Peer {
	l := p.link
	return forwarding.Peer{
		Conn: l.deliveryConn(), DialedAt: l.cmd.dialedAt, IsConnected: p.connected(), IsDisplaced: p.isDisplaced(),
		IsKindKnown: l.kindOn == l.cmd.id, IsGosentinel: l.isGosentinel, RefusesInfo: l.refusesInfo, KindError: l.kindError,
	}
}

// deliveryConn identifies the current connection, so that a command that was in flight on an earlier one can be resent.
func (l *link) deliveryConn() forwarding.Conn { return forwarding.Conn(l.cmd.id) }

// peerReason names p and says why it has not acknowledged.
func (c *Core) peerReason(p *peer, reason refusal.Unacknowledged) string {
	return diagnose.WhyUnacknowledged(c.replicaName(p.addr), p.runID, reason)
}

// deliver sends d once this Sentinel's own change is on disk, so that no peer applies a change that a crash could undo
// here.
func (c *Core) deliver(p *peer, d *delivery, cmds ...[]string) {
	d.SentOn, d.SentAt = p.link.deliveryConn(), c.now.Mono
	c.sendGated(&p.link.cmd, pending{kind: sendDelivery, delivery: d}, cmds...)
}

// deliveryReply handles a peer's reply to a forwarded command.
//
// Rule: B-440.
func (c *Core) deliveryReply(l *link, d *delivery, v resp.Value) {
	printableError := ""
	if v.Kind == resp.Error {
		printableError = c.printableError(l, v.Str)
	}
	d.RecordReply(c.now.Mono, l.deliveryConn(), v, printableError)
	c.endDelivery(d)
}

// endDelivery records that d is no longer in flight, which allows a resend, and wakes the request that waits for it.
func (c *Core) endDelivery(d *delivery) {
	d.SentOn = 0
	if d.waiter != nil {
		c.touch(d.waiter)
	}
}

// isLocal reports whether a peer has forwarded the request. The marker follows the master's name, which may be "local" too.
func isLocal(in Request) bool {
	return len(in.Args) > 3 && equalFold(string(in.Args[len(in.Args)-1]), forwarding.LocalWord)
}

// forwardToPeers sends the request in, a FORGET or an ACK, to the voting peers of m, and makes w wait for their replies. It
// does nothing if a peer has forwarded the request. The new delivery replaces a pending one with the same words.
//
// Rule: B-441, G-61, G-84.
func (c *Core) forwardToPeers(w *ackWaiter, m *master, in Request, cmd forwarding.Command) {
	if isLocal(in) {
		return
	}
	cmd.Words = forwarding.Words(in.Command.Name, m.name, in.Args[3:])
	cmd.Expires, cmd.Switches = c.now.Mono+forwarding.Lifetime, m.switched.count
	for _, p := range m.peers {
		if !p.countsAsVoter() {
			continue
		}
		d := &delivery{Delivery: forwarding.Delivery{Command: cmd, SentAt: c.now.Mono}}
		d.Words = slices.Clone(cmd.Words) // a trace cannot save slices that share memory
		p.link.deliveries.Add(m.name, cmd.Words, d)
		c.sendForwardedCommand(p, d)
		w.add(p, d)
	}
}

// sendForwardedCommand sends d if p is a connected gosentinel and d is not in flight. Otherwise retryCommands does so later.
func (c *Core) sendForwardedCommand(p *peer, d *delivery) {
	if d.CanSend(p.asRecipient()) {
		c.deliver(p, d, d.Forwarded())
	}
}

// isDeliveryObsolete reports whether d must not be sent any more: a late FORGET would remove an
// instance that is back, and a late ACK would clear a switch that no operator has seen.
//
// Rule: B-441.
func (c *Core) isDeliveryObsolete(m *master, d *delivery) bool {
	switch {
	case d.AckedOn != 0 || c.now.Mono >= d.Expires:
		return true
	case d.Kind == forwarding.ForgetReplica:
		return m.findReplica(d.Replica) != nil || d.Replica.Same(m.addr)
	case d.Kind == forwarding.ForgetSentinel:
		return m.findPeer(d.RunID) != nil
	}
	return m.switched.count != d.Switches
}

// retryCommands discards p's obsolete FORGET and ACK commands, and resends the others.
//
// Rule: B-441.
func (c *Core) retryCommands(p *peer) {
	m, out := p.of, &p.link.deliveries
	rest := slices.DeleteFunc(out.Commands(m.name), func(d *delivery) bool { return c.isDeliveryObsolete(m, d) })
	out.SetCommands(m.name, rest)
	for _, d := range rest {
		// While the master is down, the peer cannot check that the replica is still gone.
		if d.Kind != forwarding.ForgetReplica || !m.sdown {
			c.sendForwardedCommand(p, d)
		}
	}
}

// catchUpPeer sends p the state and commands that it may have missed while disconnected, or lost in a restart. It runs
// once per connection, when the reply to INFO has shown p's kind. Each step sends only to a gosentinel, because Redis
// Sentinel supports none of these commands.
func (c *Core) catchUpPeer(p *peer) {
	c.sendMaintenance(p) // whether an operator has suspended automatic failover
	c.retryCommands(p)   // the FORGET and ACK commands that p has not acknowledged
	c.shareLostWrites(p) // the record of the writes that a failover has lost
	c.shareHostStatus(p) // the status of this Sentinel's host and proxies, and the IPs at which it reaches the servers
	// An operator's command may be waiting for p's acknowledgement. If p has turned out not to support the command,
	// none will come, so the waiter must check again now instead of timing out.
	for _, d := range p.deliveries() {
		if d.waiter != nil {
			c.touch(d.waiter)
		}
	}
}

// retryDeliveries is the periodic retry for all peers of m.
//
// Rule: B-441, G-82.
func (c *Core) retryDeliveries(m *master) {
	for _, p := range m.peers {
		c.retryCommands(p)
		// Maintenance is renewed while it lasts: the peer may have removed and re-added m.
		d := p.maintenanceDelivery()
		isUnacknowledged := d != nil && c.deliveryMatters(m, d) && d.AckedOn == 0
		if m.ownsMaintenanceState() && (c.inMaintenance(m) || isUnacknowledged) {
			c.sendMaintenance(p)
		}
	}
}

// deliveries returns the FORGET, ACK and MAINTENANCE deliveries to p. Only a cluster's first shard lists its MAINTENANCE.
func (p *peer) deliveries() []*delivery {
	all := p.link.deliveries.Commands(p.of.name)
	if d := p.maintenanceDelivery(); d != nil && p.of.ownsMaintenanceState() {
		return append(slices.Clone(all), d)
	}
	return all
}

// deliveryMatters reports whether a missing acknowledgement of d still matters. If not, it is no longer reported.
// OFF expires no earlier than the maintenance that it ends, because a peer that misses it stays in maintenance until then.
func (c *Core) deliveryMatters(m *master, d *delivery) bool {
	switch d.Kind {
	case forwarding.MaintenanceOn:
		return c.inMaintenance(m)
	case forwarding.MaintenanceOff:
		return c.now.Mono < d.Expires
	}
	return !c.isDeliveryObsolete(m, d)
}
