package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/refusal"
)

// MAINTENANCE, FORGET and ACK are forwarded to every peer. A peer can refuse them
// (ACL), not implement them, or be unreachable, so each forwarded command is tracked
// per peer and counts only once that peer has acknowledged it.
//
// Rule: B-440, B-441.

const (
	// ackTimeout is how long a reply to the operator waits for connected peers:
	// below the two seconds after which many clients time out.
	ackTimeout = 1500 * time.Millisecond
	// deliveryLifetime is how long FORGET, ACK and MAINTENANCE OFF are retried and
	// reported: long enough for a peer's host to reboot.
	deliveryLifetime = time.Hour
)

type deliveryKind uint8

const (
	deliverMaintenanceOn deliveryKind = iota
	deliverMaintenanceOff
	deliverForgetReplica
	deliverForgetSentinel
	deliverAck
)

// forwarded is a command that is forwarded to peers.
type forwarded struct {
	kind    deliveryKind
	words   []string      // after SENTINEL, as an operator would type them at the peer
	expires time.Duration // not retried or reported from then on

	replica  replication.Addr // FORGET REPLICA
	runID    string           // FORGET SENTINEL; for maintenance, the Sentinel that set it
	stamp    int64            // maintenance: its version
	switches uint32           // ACK: how many switches the master had had
}

// delivery is the state of one forwarded command at one peer.
type delivery struct {
	forwarded
	sentAt  time.Duration
	sentOn  LinkID                 // the connection on which a reply is outstanding; 0 = none
	ackedOn LinkID                 // the connection on which it was acknowledged; 0 = it was not
	refusal refusal.Unacknowledged // why the last reply was no acknowledgement
	waiter  *ackWaiter
}

// deliveries are the commands forwarded over one link to a peer.
type deliveries struct {
	maintenance map[string]*delivery   // the latest state, by master or cluster name
	commands    map[string][]*delivery // FORGET and ACK, by master name
}

// ackState is how far a delivery has come.
type ackState uint8

const (
	ackReceived    ackState = iota
	ackAwaited              // the peer is connected and has had less than ackTimeout
	ackUnreachable          // retried when the peer is back
	ackUnsupported          // the peer is not gosentinel
	ackFailed               // the peer refused it or did not reply
)

// ackStatus returns the state of d at p and, unless p has acknowledged it, the reason.
//
// Rule: B-440.
func (c *Core) ackStatus(p *peer, d *delivery) (ackState, refusal.Unacknowledged) {
	l := p.link
	// A peer can restart without its maintenance state, or as another program, so that
	// acknowledgement ends with the connection.
	if d.ackedOn != 0 && (d.kind != deliverMaintenanceOn || d.ackedOn == l.cmd.id) {
		return ackReceived, refusal.Unacknowledged{}
	}
	kindKnown := l.kindOn == l.cmd.id
	switch {
	case !p.connected() && d.ackedOn != 0:
		return ackUnreachable, refusal.Unacknowledged{Cause: refusal.AckOutdated}
	case !p.connected():
		return ackUnreachable, refusal.Unacknowledged{Cause: refusal.AckUnreachable}
	case p.mute():
		return ackUnreachable, refusal.Unacknowledged{Cause: refusal.AckOtherProcess}
	case kindKnown && l.kindError != "":
		return ackFailed, refusal.Unacknowledged{Cause: refusal.AckInfoRefused, Detail: l.kindError}
	case kindKnown && !l.isGosentinel:
		return ackUnsupported, refusal.Unacknowledged{Cause: refusal.AckUnsupported}
	case d.refusal.Cause != refusal.NoAckCause:
		return ackFailed, d.refusal
	case c.now.Mono < max(d.sentAt, l.cmd.triedAt)+ackTimeout:
		return ackAwaited, refusal.Unacknowledged{Cause: refusal.AckAwaited}
	}
	return ackFailed, refusal.Unacknowledged{Cause: refusal.AckTimedOut}
}

// peerReason names p and says why it has not acknowledged.
func (c *Core) peerReason(p *peer, reason refusal.Unacknowledged) string {
	return "Sentinel " + shortID(p.runID) + " at " + c.replicaName(p.addr) + ": " + reason.String()
}

// canDeliver reports whether d can be sent to p now.
func (p *peer) canDeliver(d *delivery) bool {
	l := p.link
	return p.connected() && l.kindOn == l.cmd.id && l.isGosentinel && !p.mute() && d.sentOn != l.cmd.id
}

// deliver sends d after this Sentinel's own change is on disk.
func (c *Core) deliver(p *peer, d *delivery, cmds ...[]string) {
	d.sentOn, d.sentAt = p.link.cmd.id, c.now.Mono
	c.sendGated(&p.link.cmd, pending{is: sendDelivery, delivery: d}, cmds...)
}

// deliveryReply handles a peer's reply to a forwarded command.
//
// Rule: B-440.
func (c *Core) deliveryReply(l *link, d *delivery, v resp.Value) {
	d.ackedOn, d.refusal = 0, refusal.Unacknowledged{}
	switch {
	// Already forgotten there, for example by an attempt whose reply was lost.
	case v.Kind == resp.Error && (v.Str == textNoReplica || v.Str == textNoSentinel):
	case v.Kind == resp.Error && strings.HasPrefix(v.Str, "NOPERM"):
		d.refusal = refusal.Unacknowledged{Cause: refusal.AckDenied, Detail: strings.ToLower(d.words[0])}
	case v.Kind == resp.Error:
		d.refusal = refusal.Unacknowledged{Cause: refusal.AckErrorReply, Detail: c.words(l, v.Str)}
	case d.kind == deliverMaintenanceOn || d.kind == deliverMaintenanceOff:
		d.refusal.Cause = c.maintenanceMismatch(d, v)
	}
	if d.refusal.Cause == refusal.NoAckCause {
		d.ackedOn = l.cmd.id
	}
	c.endDelivery(d)
}

// endDelivery records that no reply to d is outstanding.
func (c *Core) endDelivery(d *delivery) {
	d.sentOn = 0
	if d.waiter != nil {
		c.touch(d.waiter)
	}
}

// localWord ends a command that a peer has forwarded, which is not forwarded again.
const localWord = "LOCAL"

func isLocal(in Request) bool { return equalFold(string(in.Args[len(in.Args)-1]), localWord) }

// forward sends the FORGET or ACK in to the peers of m, unless it came from a peer, and
// adds them to those that w waits for.
//
// Rule: B-441, G-61, G-84.
func (c *Core) forward(w *ackWaiter, m *master, in Request, f forwarded) {
	if isLocal(in) {
		return
	}
	f.words = []string{strings.ToUpper(in.Command.Name), m.name} // the name replaces *
	for _, a := range in.Args[3:] {
		f.words = append(f.words, string(a))
	}
	f.expires, f.switches = c.now.Mono+deliveryLifetime, m.switched.count
	for _, p := range m.peers {
		if !p.counts() {
			continue
		}
		out, d := &p.link.deliveries, &delivery{forwarded: f, sentAt: c.now.Mono}
		d.words = slices.Clone(f.words) // a trace cannot save slices that share memory
		if out.commands == nil {
			out.commands = map[string][]*delivery{}
		}
		rest := slices.DeleteFunc(out.commands[m.name], func(old *delivery) bool { return slices.Equal(old.words, f.words) })
		out.commands[m.name] = append(rest, d)
		c.sendCommand(p, d)
		w.add(p, d)
	}
}

func (c *Core) sendCommand(p *peer, d *delivery) {
	if p.canDeliver(d) {
		c.deliver(p, d, slices.Concat([]string{"SENTINEL"}, d.words, []string{localWord}))
	}
}

// obsolete reports whether d must not be sent any more: a late FORGET would remove an
// instance that is back, and a late ACK would clear a switch that no operator has seen.
//
// Rule: B-441.
func (c *Core) obsolete(m *master, d *delivery) bool {
	switch {
	case d.ackedOn != 0 || c.now.Mono >= d.expires:
		return true
	case d.kind == deliverForgetReplica:
		return m.findReplica(d.replica) != nil || d.replica.Same(m.addr)
	case d.kind == deliverForgetSentinel:
		return m.findPeer(d.runID) != nil
	}
	return m.switched.count != d.switches
}

// retryCommands resends to p the FORGET and ACK commands that it has not acknowledged.
//
// Rule: B-441.
func (c *Core) retryCommands(p *peer) {
	m, out := p.of, &p.link.deliveries
	rest := slices.DeleteFunc(out.commands[m.name], func(d *delivery) bool { return c.obsolete(m, d) })
	if len(rest) == 0 {
		delete(out.commands, m.name)
		return
	}
	out.commands[m.name] = rest
	for _, d := range rest {
		// While the master is down, the peer cannot check that the replica is still gone.
		if d.kind != deliverForgetReplica || !m.sdown {
			c.sendCommand(p, d)
		}
	}
}

// syncPeer sends p everything that it may have missed. It is called when a connection
// has been identified.
func (c *Core) syncPeer(p *peer) {
	c.tellMaintenance(p)
	c.retryCommands(p)
	c.shareLostWrites(p)
	c.shareHostStatus(p)
	// A waiter may now know that the peer does not support its command.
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
		if d := p.maintenanceDelivery(); m.leadsFamily() && (c.inMaintenance(m) || d != nil && c.outstanding(m, d) && d.ackedOn == 0) {
			c.tellMaintenance(p)
		}
	}
}

// deliveries returns everything tracked for p's master at p.
func (p *peer) deliveries() []*delivery {
	all := p.link.deliveries.commands[p.of.name]
	if d := p.maintenanceDelivery(); d != nil && p.of.leadsFamily() {
		return append(slices.Clone(all), d)
	}
	return all
}

// dropDeliveries discards what is tracked for p, which leaves its link.
func (p *peer) dropDeliveries() {
	delete(p.link.deliveries.commands, p.of.name)
	delete(p.link.deliveries.maintenance, p.of.name)
}

// outstanding reports whether a missing acknowledgement of d still matters.
func (c *Core) outstanding(m *master, d *delivery) bool {
	switch d.kind {
	case deliverMaintenanceOn:
		return c.inMaintenance(m)
	case deliverMaintenanceOff:
		return c.now.Mono < d.expires
	}
	return !c.obsolete(m, d)
}

// findUnacknowledged reports each peer of m that has not acknowledged a command.
//
// Rule: B-442.
func (c *Core) findUnacknowledged(m *master, add addFinding) {
	for _, p := range m.peers {
		var missing []string
		for _, d := range p.deliveries() {
			state, reason := c.ackStatus(p, d)
			if p.counts() && c.outstanding(m, d) && d.missing(state) && state != ackAwaited && len(missing) < reasonsTold {
				missing = append(missing, "SENTINEL "+strings.Join(d.words, " ")+" is not acknowledged by "+c.peerReason(p, reason))
			}
		}
		if len(missing) > 0 {
			add(diagnose.CodeUnacknowledged, &p.instance, "%s", strings.Join(missing, ". "))
		}
	}
}

// missing reports whether d, in the given state, may not hold at the peer. A peer that
// does not implement maintenance needs no OFF.
func (d *delivery) missing(state ackState) bool {
	if d.kind == deliverMaintenanceOff && state == ackUnsupported {
		return false
	}
	return state != ackReceived
}

// putMaintenance replaces the tracked MAINTENANCE command for a master or cluster.
func (out *deliveries) putMaintenance(name string, d *delivery) {
	if out.maintenance == nil {
		out.maintenance = map[string]*delivery{}
	}
	out.maintenance[name] = d
}
