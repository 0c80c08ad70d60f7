package sentinel

import (
	"slices"
	"strconv"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/internal/replies"
)

// Maintenance suspends automatic failover of a master: this Sentinel starts none and
// votes for none, except as in maintenance_rejoin.go.
// Each master has one maintenance state, which the Sentinels send to each
// other; the latest stamp wins. It survives restarts and expires automatically. It is
// effective once the peers that have not acknowledged it are too few to elect a leader.
// A delivery records whether one peer has acknowledged one state. A voter is a Sentinel that counts toward the majority.
//
// Rule: G-80, G-81, G-82, B-443.

// inMaintenance reports whether automatic failover of m is suspended on this Sentinel.
func (c *Core) inMaintenance(m *master) bool { return c.now.Mono < m.maintenanceUntil }

// maintenanceLeft explains why no failover starts: how long maintenance lasts, and whether peers could fail over despite it.
func (c *Core) maintenanceLeft(m *master) refusal.Maintenance {
	return refusal.Maintenance{Left: m.maintenanceUntil - c.now.Mono, IsEffective: c.maintenanceEffective(m), Outside: c.outsideMaintenance(m), Voters: m.voters()}
}

// maintenanceEffective reports whether maintenance prevents every automatic failover of m, because the voters outside
// it are too few to elect a leader.
//
// Rule: B-443.
func (c *Core) maintenanceEffective(m *master) bool {
	return c.inMaintenance(m) && c.outsideMaintenance(m) < quorum.Need(m.voters(), m.options.Quorum)
}

// outsideMaintenance counts the voting peers of m that are not known to be in maintenance, and so could still elect a leader.
// This Sentinel is not counted, because the number is used only while it is in maintenance itself.
func (c *Core) outsideMaintenance(m *master) int {
	return m.countPeersThat(func(p *peer) bool { return p.countsAsVoter() && !p.ackedMaintenance() })
}

// ackedMaintenance reports whether p has confirmed that its master is in maintenance. Only the current connection
// counts, because the peer may have restarted without the state, if its save failed or its file was replaced.
//
// Rule: B-440.
func (p *peer) ackedMaintenance() bool {
	d := p.maintenanceDelivery()
	return d != nil && d.Kind == forwarding.MaintenanceOn && d.AckedOn != 0 && d.AckedOn == p.link.deliveryConn()
}

// maintenanceDelivery returns the delivery of the current maintenance state to p, or nil. That of an older state is ignored,
// because its acknowledgement says nothing about this one.
func (p *peer) maintenanceDelivery() *delivery {
	d, state := p.link.deliveries.Maintenance(p.of.clusterOrMasterName()), &p.of.options.Maintenance
	if d == nil || d.Stamp != state.Stamp || d.RunID != state.By {
		return nil
	}
	return d
}

// trackMaintenance returns the delivery of the current maintenance state to p, and
// creates it if necessary.
func (c *Core) trackMaintenance(p *peer) *delivery {
	if d := p.maintenanceDelivery(); d != nil {
		return d
	}
	m, name := p.of, p.of.clusterOrMasterName()
	cmd := forwarding.MaintenanceCommand(name, m.options.Maintenance, c.inMaintenance(m), m.maintenanceUntil)
	d := &delivery{Delivery: forwarding.Delivery{SentAt: c.now.Mono, Command: cmd}}
	p.link.deliveries.SetMaintenance(name, d)
	return d
}

// ownsMaintenanceState reports whether m represents its maintenance state: all shards of a cluster
// share that of the first. Operator commands for several masters and periodic resends skip the other shards.
func (m *master) ownsMaintenanceState() bool { return m.shard == nil || m == m.shard.of.shards[0] }

// maintenanceCommand handles SENTINEL MAINTENANCE, from an operator or a peer.
//
// Rule: G-80.
func (c *Core) maintenanceCommand(in Request) {
	masters, known := c.mastersOrRefuse(in)
	if !known {
		return
	}
	if len(masters) > 1 { // one shard represents its whole cluster
		masters = slices.DeleteFunc(slices.Clone(masters), func(m *master) bool { return !m.ownsMaintenanceState() })
	}
	args := cmdargs.ParseMaintenance(in.Args[3:], forwarding.MaxMaintenance)
	switch {
	case args.Action == cmdargs.MaintenanceStatus && len(masters) == 1 && string(in.Args[2]) != "*":
		c.showMaintenance(in.ID, masters[0])
	case args.Action == cmdargs.MaintenanceOn && args.HasBadValue:
		c.replyError(in.ID, "ERR Invalid argument '"+cmdargs.Echo(string(in.Args[4]))+"' for SENTINEL MAINTENANCE")
	case args.Action == cmdargs.MaintenanceOn:
		c.beginMaintenance(in.ID, masters, args.Duration, args.Force)
	case args.Action == cmdargs.MaintenanceOff:
		for _, m := range masters {
			c.setMaintenance(m, m.options.Maintenance.Next(c.now.Wall, c.myID), 0)
		}
		c.awaitMaintenance(in.ID, masters)
	case args.Action == cmdargs.MaintenanceFromPeer && len(masters) == 1:
		c.handlePeerMaintenance(in.ID, masters[0], args)
	default:
		c.replyError(in.ID, "ERR syntax error")
	}
}

// beginMaintenance starts maintenance of all the masters, or of none if it could not be effective for one. force skips
// both that check and the wait for acknowledgements.
func (c *Core) beginMaintenance(id ReqID, masters []*master, duration time.Duration, force bool) {
	for _, m := range masters {
		// Redis Sentinels ignore maintenance, and enough of them can elect a leader among themselves.
		if unsupported := m.upstreamVoters(); unsupported >= quorum.Need(m.voters(), m.options.Quorum) && !force {
			c.replyError(id, refusal.MaintenanceUnsupported{Unsupported: unsupported, Voters: m.voters(), Reasons: c.unsupportedPeers(m)}.String())
			return
		}
	}
	for _, m := range masters {
		c.setMaintenance(m, m.options.Maintenance.Next(c.now.Wall, c.myID), duration)
	}
	if force {
		c.replyOnceSaved(id)
		return
	}
	c.awaitMaintenance(id, masters)
}

// unsupportedPeers names the voters of m that are not known to run gosentinel, for the error that refuses maintenance.
func (c *Core) unsupportedPeers(m *master) (reasons []string) {
	for _, p := range m.peers {
		if p.countsAsVoter() && !p.link.isGosentinel && len(reasons) < maxListedReasons {
			_, reason := c.ackStatus(p, &delivery{})
			reasons = append(reasons, c.peerReason(p, reason))
		}
	}
	return reasons
}

// awaitMaintenance replies once the peers have acknowledged the new state of masters, or after 1.5 s. The reply is an
// error if the missing peers could elect a leader despite ON, or prevent an election despite OFF.
//
// Rule: B-442.
func (c *Core) awaitMaintenance(id ReqID, masters []*master) {
	w := &ackWaiter{id: id, saved: true}
	for _, m := range masters {
		for _, p := range m.peers {
			if p.countsAsVoter() {
				w.add(p, c.trackMaintenance(p))
			}
		}
	}
	c.awaitAcks(w)
}

// setMaintenance applies a newer maintenance state, logs the change and sends it to the peers. It derives the state's end
// from duration, and 0 ends maintenance.
func (c *Core) setMaintenance(m *master, state conf.Maintenance, duration time.Duration) {
	if duration > 0 {
		state.End = c.now.Wall + ms(duration)
	}
	was, wouldEnd := c.inMaintenance(m), m.maintenanceUntil
	c.storeMaintenance(m, state, c.now.Mono+duration)
	switch {
	case duration > 0:
		if !was {
			c.distrustRestartsSince(m, state.Stamp) // the state may have arrived late, after a restart that no failover protected
		}
		c.logLine(event.LevelWarning, "Maintenance of '"+m.clusterOrMasterName()+"' started for "+strconv.FormatInt(int64(duration/time.Second), 10)+" s by Sentinel "+diagnose.ShortID(state.By))
	case was:
		c.logLine(event.LevelWarning, "Maintenance of '"+m.clusterOrMasterName()+"' ended")
	}
	for _, p := range m.peers {
		// A peer that misses OFF stays in maintenance until the original end.
		if duration == 0 && (was || state.By == c.myID) {
			c.trackMaintenance(p).Expires = max(wouldEnd, c.now.Mono+forwarding.Lifetime)
		}
		c.sendMaintenance(p)
	}
}

// sendMaintenance sends the current state to p, if maintenance has ever been set. It sends the remaining time instead of
// the end, because the clocks of the hosts differ.
//
// Rule: G-82, B-440.
func (c *Core) sendMaintenance(p *peer) {
	m := p.of
	if m.options.Maintenance.Stamp == 0 {
		return
	}
	if d := c.trackMaintenance(p); d.CanSend(p.asRecipient()) {
		c.deliver(p, d, forwarding.MaintenancePipeline(m.clusterOrMasterName(), m.options.Maintenance, m.maintenanceUntil-c.now.Mono)...)
	}
}

// handlePeerMaintenance applies the state that a peer has sent, if it is newer than this Sentinel's. It replies OK either
// way, so that the peer does not keep resending a state that has been superseded.
func (c *Core) handlePeerMaintenance(id ReqID, m *master, args cmdargs.Maintenance) {
	if args.HasBadValue {
		c.replyError(id, textNotNumber)
		return
	}
	if state := (conf.Maintenance{Stamp: args.Stamp, By: args.By}); state.Supersedes(m.options.Maintenance) {
		c.setMaintenance(m, state, args.Duration)
	}
	c.reply(id, resp.OK)
}

// resumeMaintenance restores saved maintenance after a restart. The saved end is a wall-clock time, so the remainder is
// capped at the longest allowed maintenance, 24 hours, in case the clock was set back.
func (c *Core) resumeMaintenance(m *master) {
	left := time.Duration(m.options.Maintenance.End-c.now.Wall) * time.Millisecond
	if m.options.Maintenance.End > 0 && left > 0 {
		m.maintenanceUntil = c.now.Mono + min(left, forwarding.MaxMaintenance)
	}
}

// expireMaintenance clears and logs maintenance that has expired. It notifies no peer, because each has its own timer.
func (c *Core) expireMaintenance(m *master) {
	if state := m.options.Maintenance; state.End > 0 && !c.inMaintenance(m) {
		state.End = 0
		c.storeMaintenance(m, state, m.maintenanceUntil)
		c.logLine(event.LevelWarning, "Maintenance of '"+m.clusterOrMasterName()+"' ended")
	}
}

// storeMaintenance stores and saves a maintenance state. All shards of a cluster share one state.
//
// Rule: CL-6.
func (c *Core) storeMaintenance(m *master, state conf.Maintenance, until time.Duration) {
	all := []*master{m}
	if m.shard != nil {
		all = m.shard.of.shards
		m.shard.of.template.options.Maintenance = state
	}
	for _, x := range all {
		x.options.Maintenance, x.maintenanceUntil = state, until
		c.markMasterChanged(x)
		c.touch(&x.node)
	}
}

// maintenanceDue is when expireMaintenance has work to do.
func (c *Core) maintenanceDue(m *master) time.Duration {
	if m.options.Maintenance.End > 0 {
		return m.maintenanceUntil
	}
	return farAway
}

// showMaintenance replies with the maintenance state of m and the peers that lack it.
//
// Rule: G-80, B-443.
func (c *Core) showMaintenance(id ReqID, m *master) {
	state := &m.options.Maintenance
	supportsMaintenance := func(p *peer) bool { return p.link.isGosentinel && !p.isDisplaced() && p.connected() }
	hasAcknowledged := func(p *peer) bool { return p.countsAsVoter() && p.ackedMaintenance() }
	reply := replies.Maintenance{
		IsOn: c.inMaintenance(m), IsEffective: c.maintenanceEffective(m), RestartErasesData: c.restartErasesData(m),
		Left: m.maintenanceUntil - c.now.Mono, SinceMS: c.now.Wall - state.Stamp, By: state.By,
		Sentinels: 1 + m.countPeersThat(supportsMaintenance), Voters: m.voters(), Acknowledged: 1 + m.countPeersThat(hasAcknowledged),
	}
	for _, p := range m.peers {
		if d := p.maintenanceDelivery(); p.countsAsVoter() && d != nil && c.deliveryMatters(m, d) {
			if ack, reason := c.ackStatus(p, d); d.IsMissing(ack) {
				reply.Unacknowledged = append(reply.Unacknowledged, c.peerReason(p, reason))
			}
		}
	}
	c.reply(id, reply.Reply())
}

// restartErasesData reports whether the master would return empty from a restart during maintenance,
// and its replicas would copy it. A supervised server restarts as a replica instead.
//
// Rule: G-80.
func (c *Core) restartErasesData(m *master) bool {
	history := &m.copies.history
	isVolatile := slices.Contains(history.Volatile, c.replicaName(m.addr))
	return isVolatile && history.Keys > 0 && len(m.replicas) > 0 && !m.process.IsSupervised
}
