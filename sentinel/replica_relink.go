package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// This file repairs the replication links that health.LinkWatch finds stalled. After a network outage, TCP's backoff
// can stall a link for as long again. A repair closes the link, or redials: it restarts the connection attempt with SLAVEOF.
//
// A Sentinel watches only after an outage that it has seen end. Reaching both servers does not show
// that they reach each other, and closing a link during a partition would age the replica for a
// failover and discard its output buffer on the master.
//
// Rule: B-736.
// Departs: ADR 0002.

const (
	// relinkPoll is the INFO period during a watch. Writes may be waiting for the link.
	relinkPoll = 100 * time.Millisecond
	// peerReturnTime is how much later than its host's server a peer can be reached: the longest gap
	// between two SYNs of a Sentinel.
	peerReturnTime = 2 * time.Second
)

// watchReplicationLinks starts to watch the replication links of a server that responds again after an outage of at
// least 2 s. It must run before the reply to PING resets the clocks of l, which show how long the outage was.
func (c *Core) watchReplicationLinks(l *link) {
	i := l.users[0]
	if i.kind == kindPeer || l.silence(c) < health.LinkSilence || i.isClusterNode() || i.of.isMonitorOnly() {
		return
	}
	for _, r := range i.of.replicas {
		if i.kind == kindMaster || r == i.replica {
			r.linkWatch.Start(c.now.Mono)
			c.touch(&r.instance)
		}
	}
}

// considerStalledLink runs after each INFO reply of r. If both servers respond but their replication link is stalled,
// it makes r reconnect, which Redis would do only after repl-timeout.
func (c *Core) considerStalledLink(m *master, r *replica) {
	c.closeLinksOfFormerIP(m, r)
	if !r.linkWatch.Active() {
		return
	}
	follows := r.role == replication.Replica && !r.isStray()
	masterAway := m.link.silence(c) >= health.LinkSilence // its return starts another watch
	if !follows || masterAway {
		r.linkWatch.Stop()
		return
	}
	sample := health.LinkSample{
		Master: &m.info, Replica: &r.info, MasterText: m.infoText, Listed: m.infoEntryOf(r),
		QueriedAt: min(m.infoSentAt, r.infoSentAt), Synchronous: m.synchronous(),
	}
	repair := r.linkWatch.Observe(sample, c.now.Mono)
	if r.linkWatch.Active() && !m.infoError {
		c.requestInfoNow(&m.instance) // the next sample needs the master's side of the link too
	}
	if repair == health.LeaveLink || !c.ensureSafeToRelink(m, r, repair) {
		return
	}
	r.linkWatch.Stop()
	c.logLine(event.LevelNotice, "Reconnecting "+r.describe(c)+" to its master: both respond again, but the replication link is stalled")
	if m.synchronous() && m.connected() && sample.BlocksWrites(m.sync.record.Replicas) {
		c.closeReplicaLinks(m) // the master still lists r's dead link, and too few other members can confirm writes
	}
	cmds := [][]string{{m.commandName("CLIENT"), "KILL", "TYPE", "master"}}
	if repair == health.RedialLink {
		cmds = replication.Redial(m.commandName, r.info.MasterHost, r.info.MasterPort)
	}
	c.sendGated(&r.link.cmd, pending{kind: sendRelink, inst: &r.instance}, cmds...)
}

// closeLinksOfFormerIP runs after each INFO reply of r. A master whose IP has changed keeps the dead links to
// its former IP until repl-timeout. It then lists each member twice, so no member can confirm a write (SY-3).
//
// Rule: M-7.
func (c *Core) closeLinksOfFormerIP(m *master, r *replica) {
	n := m.boundName
	if n == nil || n.FormerIP == "" {
		return
	}
	isRepaired := slices.Contains(n.Relinked, m.addr.Port)
	if isRepaired || m.sync.record.Twin(&m.info) == nil {
		return
	}
	// The command closes the working links too. They reconnect immediately, but a full sync would start over.
	hasFullSync := slices.ContainsFunc(m.info.Replicas, func(listed replication.Reported) bool { return !listed.Online })
	if hasFullSync || !m.connected() || !c.mayRepairLink(m, r) {
		return
	}
	n.Relinked = append(n.Relinked, m.addr.Port)
	c.logLine(event.LevelNotice, "Closing the replication links of "+m.describe(c)+", because it still has links at its former IP "+n.FormerIP)
	c.closeReplicaLinks(m)
}

// closeReplicaLinks makes m close all its replication links, to get rid of a dead one. While m lists that, the member at its
// address cannot confirm writes in synchronous mode. The replicas then reconnect.
func (c *Core) closeReplicaLinks(m *master) {
	c.sendGated(&m.link.cmd, pending{kind: sendRelink, inst: &m.instance}, []string{m.commandName("CLIENT"), "KILL", "TYPE", "slave"})
}

// ensureSafeToRelink reports whether this Sentinel should perform the repair. It may send queries whose replies allow
// a later attempt. Closing a link cannot change a role, so only a redial needs the further checks.
func (c *Core) ensureSafeToRelink(m *master, r *replica, repair health.LinkRepair) bool {
	if !c.mayTouchLink(m, r) || c.leavesRelinkToPeer(m, r) {
		return false
	}
	return repair == health.CloseLink || c.ensureSafeToRedial(m, r)
}

// mayTouchLink reports whether this Sentinel may close the replication link of r, because it is stalled or the master has a
// new IP. In maintenance mode, an operator may be working on the link.
func (c *Core) mayTouchLink(m *master, r *replica) bool {
	return !c.inMaintenance(m) && c.mayRepairLink(m, r)
}

// mayRepairLink is mayTouchLink without the check for maintenance, for faults that an operator's work on the link cannot
// explain. The master must be healthy, because a replica that reconnects may replace its data with the master's.
func (c *Core) mayRepairLink(m *master, r *replica) bool {
	if c.tilt || c.disk.Blocking || c.mustNotReconfigure(r) || !r.connected() {
		return false
	}
	return m.failover.state == stateNone && c.isHealthyMaster(m)
}

// ensureSafeToRedial reports whether this Sentinel may also send SLAVEOF, which could undo a promotion that it has not
// learned of. So no leader may be acting on its vote, and a majority must currently announce the same master.
func (c *Core) ensureSafeToRedial(m *master, r *replica) bool {
	return !c.awaitsLeader(m) && c.isConfirmedByMajority(m) && c.ensureSafeToRepoint(m, r)
}

// leavesRelinkToPeer reports whether a peer runs on r's host, and this Sentinel does not. That peer
// reaches the master over the same path as r, so it knows best whether a new link would work.
func (c *Core) leavesRelinkToPeer(m *master, r *replica) bool {
	if r.addr.HasIP(r.link.cmd.localIP) {
		return false
	}
	mayReturn := r.linkWatch.Age(c.now.Mono) < peerReturnTime
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		willAct := p.link.isGosentinel && !p.sdown
		return r.addr.HasIP(p.addr.IP) && (willAct || mayReturn)
	})
}

// relinkReply logs a server's rejection of the repair commands.
func (c *Core) relinkReply(i *instance, v resp.Value) {
	refused := roleChangeError(v)
	if refused != "" {
		c.logRoleChangeError(i, "refused the commands that repair a replication link", refused)
	}
}
