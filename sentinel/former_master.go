package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// This file disconnects the clients that return to a former master after its demotion, and would get -READONLY there.
// A Sentinel that has not switched yet sends back stale clients, and a load balancer or DNS sends back stranded writers.
//
// Every Sentinel is prepared to do this, and no coordination is needed: the first CLIENT KILL also
// closes the connections of the other Sentinels, which take that as proof that the work is done.
//
// Rule: B-734.
// Departs: ADR 0002.

// laggardPeriods is for how many publish periods a peer that still announces a former master
// delays the disconnection.
const laggardPeriods = 3

// expectStaleClients schedules a disconnection of r's clients, because a Sentinel has announced r as the master until
// now. It also resets the watch for stranded writers, which begins only after that disconnection.
func (c *Core) expectStaleClients(r *replica) {
	if r.of.shard != nil {
		return // cluster nodes redirect their clients
	}
	r.stale.Expect(c.now.Mono)
	r.stranded.WasMaster()
	c.touch(&r.instance)
}

// notePeerSwitch handles a peer that is about to replace its configuration with next. This covers
// a peer that is a Redis Sentinel, or that restarts before it has disconnected the clients itself.
func (c *Core) notePeerSwitch(p *peer, next configuration) {
	// After a partition, old hellos that were stuck in other connections arrive between new ones.
	if next.epoch <= p.highestEpoch {
		return
	}
	p.highestEpoch = next.epoch
	// Right after this Sentinel's own switch, a gosentinel peer may only appear to be late, because
	// its hellos did not arrive. If it was late, it disconnects the clients itself.
	justSwitched := c.now.Mono-p.of.switched.at <= laggardPeriods*c.params.PublishPeriod
	if justSwitched && p.link.isGosentinel {
		return
	}
	r := p.of.findReplica(p.announcedConfig.addr)
	if r != nil && !next.addr.Same(r.addr) {
		c.expectStaleClients(r)
	}
}

// clientsDisconnected records that the server of i lost all its clients at the given time. That cancels a pending
// CLIENT KILL, unless a client that was given the old address may have connected afterwards.
func (i *instance) clientsDisconnected(at time.Duration) {
	if i.replica != nil {
		i.replica.stale.Disconnected(at)
	}
}

// noteConnectionClosed handles the end of cn. A server that was responding until then has either
// run another Sentinel's CLIENT KILL or stopped. The end of an unresponsive connection proves nothing.
func (c *Core) noteConnectionClosed(cn *conn) {
	l := cn.link
	responding := cn.hasReplied && c.now.Mono-l.pings.LastReply <= 2*c.params.PingPeriod
	if cn.pubsub {
		responding = cn.lastMessageAt > cn.upAt && c.now.Mono-cn.lastMessageAt <= c.params.PublishPeriod
	}
	if cn.state == connUp && responding {
		l.users[0].clientsDisconnected(c.now.Mono)
		l.noteInterrupted(c.now.Mono) // for considerStrandedWriters, and to redial a synchronous master sooner
	}
}

// considerStaleClients runs after each INFO reply of r, so that the role is current when the
// clients are disconnected. If r is promoted meanwhile, the promotion's own CLIENT KILL normally closes this connection, so
// that a delayed one cannot disconnect the new master's clients.
func (c *Core) considerStaleClients(m *master, r *replica) {
	if !r.stale.IsPending() {
		return
	}
	if r.isClusterNode() {
		r.stale.Cancel()
		return
	}
	mustSend := r.stale.Observe(r.link.cmd.id, r.infoSentAt, r.info.Uptime, r.clientsKilledAt)
	if mustSend && c.mayDisconnectClients(m, r) {
		c.disconnectClients(r, "so that they look up the current master")
	}
}

// considerStrandedWriters runs after each INFO reply of r. Load balancers and DNS keep sending clients
// to a demoted master for longer than any Sentinel does. They are disconnected up to four more times, if the
// server's error count has risen or it is writable.
//
// Rule: B-735.
func (c *Core) considerStrandedWriters(m *master, r *replica) {
	if r.isClusterNode() {
		r.stranded = health.StrandedWriters{} // cluster nodes redirect their clients
		return
	}
	if r.role == replication.Master || r.stale.IsPending() {
		r.stranded.WasMaster()
		return
	}
	// A peer's CLIENT KILL closes this Sentinel's connection too.
	disconnectedAt := max(r.clientsKilledAt, r.link.interruptedAt)
	stranded := r.stranded.Observe(r.infoText, c.now.Mono, disconnectedAt)
	if stranded && c.mayDisconnectClients(m, r) {
		c.disconnectClients(r, "because writers may still be connected to it")
		c.requestInfoNow(&r.instance) // for the count that later errors are compared with
	}
}

// disconnectClients sends CLIENT KILL to r. reason completes the log line.
func (c *Core) disconnectClients(r *replica, reason string) {
	m, cn := r.of, &r.link.cmd
	c.logLine(event.LevelNotice, "Disconnecting the clients of "+r.name+", a former master of '"+m.name+"', "+reason)
	for _, cmd := range replication.DisconnectClients(m.commandName) {
		c.sendGated(cn, pending{kind: sendFollowUp, inst: &r.instance}, cmd)
	}
	r.stale.Sent(cn.id)
	r.clientsKilledAt = c.now.Mono
}

// mayDisconnectClients reports whether r is a replica of m, and its clients would now find m. Otherwise they could
// return to r. HasSettled waits at least a ping period, so that clients that were just given r's address have connected.
func (c *Core) mayDisconnectClients(m *master, r *replica) bool {
	if !r.stale.HasSettled(c.now.Mono, r.link.cmd.upAt, c.params.PingPeriod) {
		return false
	}
	isReplica := r.role == replication.Replica && !r.isStray() && !r.isSameServerAs(&m.instance)
	if !isReplica || c.mustNotReconfigure(r) || r.nameUnchecked() {
		return false
	}
	// The leader may have selected r. Closing its connection would drop the promotion command.
	if c.awaitsLeader(m) {
		return false
	}
	// Behind a stalled disk write, CLIENT KILL would be delayed, and these checks could be outdated when it is sent.
	stable := m.failover.state == stateNone && m.connected() && c.isHealthyMaster(m) && !c.disk.Blocking
	return stable && c.isConfirmedByMajority(m) && !c.awaitsLaggard(m, r)
}

// awaitsLaggard reports whether to wait for a reachable peer that still announces r. The wait is
// bounded, because a misconfigured peer may never switch. If it does, notePeerSwitch starts over.
func (c *Core) awaitsLaggard(m *master, r *replica) bool {
	if r.stale.Age(c.now.Mono) > laggardPeriods*c.params.PublishPeriod {
		return false
	}
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return c.hasCurrentHello(p) && p.announcedConfig.addr.Same(r.addr) })
}
