package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/pacing"
	"gosentinel/sentinel/internal/problems"
)

// dialDue returns when cn must be dialled, or farAway if it is open or not needed. Port 0 means "do not connect".
//
// Rule: B-111, C-59.
func (c *Core) dialDue(cn *conn) time.Duration {
	l := cn.link
	isNeeded := !cn.pubsub || l.hasPubSub
	if cn.state != connClosed || !isNeeded || l.users[0].addr.Port == 0 {
		return farAway
	}
	// The command connection is enough to notice that a server is back. This halves the dials.
	if cn.pubsub && l.refusals.AreEvidence() {
		return farAway
	}
	return cn.dialedAt + c.redialGap(cn)
}

// dialIfDue dials cn if that is due. It never waits for DNS: an instance without an IP is skipped until its lookup
// returns.
//
// Rule: B-111, B-119, R-10, W-25.
func (c *Core) dialIfDue(l *link, cn *conn) {
	if c.now.Mono < c.dialDue(cn) {
		return
	}
	// The host name may have moved. This attempt uses the cached IP, and the lookup serves the next attempt.
	c.refreshName(l)
	cn.dialedAt = c.now.Mono
	// A local error, such as a lack of descriptors, may have ended.
	if !cn.pubsub {
		c.clearLocalDialError(l)
	}
	addr := l.users[0].addr
	// dialedAt is already set, so a name that does not resolve is retried once per ping period, not in every step.
	if addr.IP == "" {
		return
	}
	invariant.That(cn.id == 0 && cn.pending.Len() == 0, "B-110", "opening a connection that is already open")
	cn.id, cn.state, cn.sent, cn.hasReplied = c.nextLinkID(), connOpening, 0, false
	cn.lastMessageAt = c.now.Mono
	c.conns[cn.id] = cn
	addr, timeout := c.prepareDial(cn, pacing.ConnectTimeout(l.downAfter()))
	cn.localIP, cn.ip, cn.nameConfirmed, cn.authError = "", addr.IP, false, ""
	// Connections to cluster nodes are abortive. Otherwise the kernel could deliver an abandoned TAKEOVER after a
	// network partition ends, and a replica with old data would become the master (CL-35).
	ofShard := l.users[0].kind != kindPeer && l.users[0].of.shard != nil
	c.emitNow(Dial{Link: cn.id, Addr: addr.WithAlias(""), Timeout: timeout, PubSub: cn.pubsub, Abortive: ofShard})
	// Queue the first commands without waiting for LinkUp, which saves a round trip (B-110).
	c.sendGreeting(l, cn)
	for _, i := range l.users {
		if i.kind != kindPeer && !cn.pubsub {
			i.infoPoll.request() // another process may have the address now (R-14, redis #2087)
		}
		c.touch(i)
	}
}

// sendGreeting sends the first commands of a connection: AUTH, CLIENT SETNAME, and then SUBSCRIBE or PING.
//
// Rule: B-113, B-124 (peers have no renames: W-31).
func (c *Core) sendGreeting(l *link, cn *conn) {
	if auth := c.credentials(l.users[0]); auth != nil {
		c.sendAuth(l, cn, auth)
	} else {
		// Without a password, no successful AUTH would ever end an earlier AUTH problem.
		c.resolveProblem(l, problems.Command, "AUTH", "is no longer sent AUTH")
	}
	suffix := "-cmd"
	if cn.pubsub {
		suffix = "-pubsub"
	}
	c.sendNow(cn, pending{kind: sendSetName}, []string{l.commandName("CLIENT"), "SETNAME", c.clientName(suffix)})
	if cn.pubsub {
		// SUBSCRIBE has no tag. Its confirmation arrives as a Hello, not an Answer, so it would stay pending forever
		// (K-2.1).
		c.emitNow(&Send{Link: cn.id, Cmds: [][]string{{l.commandName("SUBSCRIBE"), helloChannel}}})
		return
	}
	l.pings.LastSent = never
	c.ping(l)
}

// clientName is the name that this Sentinel gives a connection. It has Redis Sentinel's format, and appears in CLIENT LIST.
func (c *Core) clientName(suffix string) string { return "sentinel-" + c.myID[:8] + suffix }

// commandName returns the name of a command on the instance behind l. rename-command applies to servers, not to peers.
func (l *link) commandName(command string) string {
	if i := l.users[0]; i.kind != kindPeer {
		return i.of.commandName(command)
	}
	return command
}

// credentials returns the arguments of AUTH for i, or nil if no AUTH is sent.
//
// Rule: C-62, B-113.
func (c *Core) credentials(i *instance) []string {
	if i.kind == kindPeer {
		return c.PeerLogin().AuthArgs()
	}
	return c.globalConf.ServerAuthArgs(i.of.configuredName(), &i.of.options)
}

// linkUp handles an established connection. It ignores one that has been closed since, or belongs to no link. A command
// connection clears the evidence of earlier failures, and restarts the hellos and the queries to a peer.
func (c *Core) linkUp(in LinkUp) {
	if c.hostProbes[in.Link] != nil {
		c.hostProbeAccepted(in.Link)
		return
	}
	cn := c.conns[in.Link]
	if cn == nil || cn.state != connOpening {
		return
	}
	l := cn.link
	cn.state, cn.localIP, cn.upAt = connUp, in.Local, c.now.Mono
	c.noteOwnIP(in.Local) // hellos may carry this IP, and must be recognized as this Sentinel's
	if cn.pubsub {
		// The idle timeout starts now, so that a slow connect does not make the connection stale (B-117).
		cn.lastMessageAt = c.now.Mono
		c.touch(l)
		return
	}
	if kept := c.endSearch(cn); !kept { // ends the search through the host name's IPs, or closes cn to retry the usual one
		return
	}
	l.refusals.RecordConnected()
	l.reach.Reset(c.now.Mono)
	l.failure.RecordConnected()
	c.resolveAgain(l.users[0]) // another server may have taken over the IP that was dialled
	c.staggerPeriodicCommands(l)
	c.touch(l) // the connection can now become stale, and the next PING has moved
	if l.users[0].kind == kindPeer {
		// Request the run ID first. Replies arrive in order, so the sender of every later reply is known (E-6).
		c.requestIdentity(l)
		c.sendNow(cn, pending{kind: sendPeerInfo, inst: l.users[0]}, []string{"INFO", "server"})
	}
	for _, i := range l.users {
		i.hellos.Request() // announce the configuration without waiting for the publish period (E-3)
		if i.kind == kindPeer {
			// Earlier queries were lost with the previous connection.
			i.peer.opinion.RestartQueries()
		}
		c.touch(i)
		// The master's node sends the queries to its peers.
		c.touch(&i.of.node)
	}
}

// linkDown handles the end of a connection or a failed attempt. Pending commands are dropped, but the ping clocks keep
// running, so that reconnecting does not postpone SDOWN.
//
// Rule: B-110, B-118.
func (c *Core) linkDown(in LinkDown) {
	if c.hostProbes[in.Link] != nil {
		c.hostProbeFailed(in)
		return
	}
	cn := c.conns[in.Link]
	if cn == nil {
		if rc := c.seedConns[in.Link]; rc != nil { // it was a query for a cluster's topology, which belongs to no link
			c.failSeedQuery(rc, problems.PrintableReason(in.Reason))
			return
		}
		c.handleServerProbeClosed(in.Link)
		return
	}
	l, end := cn.link, cn.describeEnd(in)
	failedDial := !cn.pubsub && end.WasOpening
	// Only the instance's own IP shows what is wrong with it (B-1128).
	if cn.isAlternativeIP {
		in.Ours = in.Ours && l.search.LocalError
	} else {
		c.logConnectionEnd(cn, end)
		c.recordConnectionEnd(cn, end)
	}
	c.noteConnectionClosed(cn) // a server that was responding may have run another Sentinel's CLIENT KILL
	c.releaseConn(cn)
	if !cn.pubsub && !cn.isAlternativeIP {
		l.refusals.RecordEnd(c.now.Mono, in.Refused, len(c.masters))
	}
	// A local lack of descriptors or memory is no sign that the instance is down.
	if in.Ours {
		c.recordLocalDialError(l, cn, in.Reason)
	}
	// Only an attempt that fails immediately causes an event.
	if cn.dialedAt == c.now.Mono && end.Reason.IsKnown {
		c.emitDialFailure(l, cn, in.Reason)
	}
	if failedDial {
		c.tryNextAddress(l, in.Ours)
	}
	c.touch(l)
	for _, i := range l.users {
		c.touch(i)
		// Election ranks, vote locks and the vote count depend on which peers are connected (E-11, E-12, E-33).
		c.touch(&i.of.node)
	}
}

// helloFromLink handles input on a Pub/Sub connection: a hello, or the reply to SUBSCRIBE.
//
// Rule: B-115, B-117.
func (c *Core) helloFromLink(in Hello) {
	cn := c.conns[in.Link]
	if cn == nil {
		return
	}
	isReply := in.Failed || in.Payload == nil
	// The check for CLIENT PAUSE sends a probe on this connection, and an error reply to that must not close it.
	if isReply && cn.id == LinkID(cn.link.pause.ProbedOn()) {
		c.pauseProbeReply(cn.link)
		return
	}
	if in.Failed {
		c.logSubscribeResult(cn, &in)
		// As in Redis Sentinel, the instance appears disconnected for as long as it rejects SUBSCRIBE (B-115).
		c.closeConn(cn)
		return
	}
	cn.lastMessageAt = c.now.Mono
	if in.Payload == nil {
		c.logSubscribeResult(cn, &in)
	} else {
		c.receiveHello(in.Payload, cn.link.users[0], false)
	}
}

// emitDialFailure emits the event for a connection attempt that failed immediately. Redis Sentinel has this debug event
// only for such attempts, and its name and payload are kept for compatibility.
//
// Rule: behaviour.md 9.2, -cmd-link-reconnection.
func (c *Core) emitDialFailure(l *link, cn *conn, reason string) {
	t := event.CmdLinkReconnection
	if cn.pubsub {
		t = event.PubsubLinkReconnection
	}
	c.event(t, l.users[0], " #"+reason)
}

// closeLink closes both connections. They are redialled after the usual interval (B-111).
func (c *Core) closeLink(l *link) {
	c.closeConn(&l.cmd)
	c.closeConn(&l.pub)
}

// reconnectLink closes both connections and has them redialled in this step. It is for a caller that must abandon the present
// connections, as after a timeout or a change of IP, and cannot wait for the usual interval between dials. dialDue still
// skips a Pub/Sub connection that is not needed, or whose server keeps refusing connections.
func (c *Core) reconnectLink(l *link) {
	c.closeLink(l)
	c.allowDialNow(&l.cmd)
	c.allowDialNow(&l.pub)
}

// allowDialNow makes a dial due now, however recent the last attempt is, by backdating that attempt.
func (c *Core) allowDialNow(cn *conn) {
	cn.dialedAt = min(cn.dialedAt, c.now.Mono-c.params.PingPeriod)
	c.touch(cn.link)
}

func (c *Core) closeConn(cn *conn) {
	if cn.state == connClosed {
		return
	}
	// A hangup normally waits for the disk, so that it follows the commands that wait too. During a stalled write it
	// must not, or every reconnect would leak a socket until the write returns.
	if c.disk.Blocking {
		c.emitNow(Hangup{Link: cn.id})
	} else {
		c.emit(Hangup{Link: cn.id})
	}
	c.releaseConn(cn)
	c.touch(cn.link)
}

// reconnectTimedOutLink reconnects to an instance that has just timed out, without the minimum age that closeStale requires.
// After a network partition, TCP can take seconds to retransmit on an old connection, whereas a new one is attempted
// every second. The first attempt is immediate, so that a process that was only suspended can reply as soon as it
// resumes, possibly before it is failed over.
//
// Rule: B-116 (except its 15 s), E-34.
func (c *Core) reconnectTimedOutLink(i *instance) {
	l := i.link
	if l.cmd.state != connUp || !l.pings.IsPending {
		return
	}
	stillReplies := c.now.Mono-l.pings.LastReply <= i.of.downAfter/2 // with errors, so the connection works
	justDialled := c.now.Mono-l.cmd.dialedAt < tickPeriod
	if stillReplies || justDialled {
		return
	}
	c.reconnectLink(l)
}

// replaceCommandConn replaces the command connection of l, when that is stuck in a transaction or behind a blocked command.
// It dials before it returns, so that the caller can send on the new connection. An immediate dial is allowed once per
// ping period, because a server that blocks every connection would otherwise cause a reconnect loop. The connection may
// therefore still be closed afterwards (B-111).
func (c *Core) replaceCommandConn(l *link) {
	c.closeConn(&l.cmd)
	if c.now.Mono-l.renewedAt >= c.params.PingPeriod {
		l.renewedAt = c.now.Mono
		c.allowDialNow(&l.cmd)
	}
	c.dialIfDue(l, &l.cmd)
}

// releaseConn resets a connection that has ended, and notifies the senders of pending commands that no reply will come.
func (c *Core) releaseConn(cn *conn) {
	invariant.That(c.conns[cn.id] == cn, "B-110", "closing a connection that is not open")
	delete(c.conns, cn.id)
	for _, p := range cn.pending.All() {
		if p.kind == sendDelivery {
			c.endDelivery(p.delivery) // a command for a peer may now be resent
		}
		// An instance that has moved to another link has restarted its requests there.
		if p.inst == nil || p.inst.link != cn.link {
			continue
		}
		switch p.kind {
		case sendInfo:
			p.inst.infoLost()
		case sendHello:
			// The hello may not have arrived, and a duplicate is harmless.
			p.inst.hellos.RetryLost()
		case sendIsMasterDown:
			// The peer's time to vote restarts with the request on the next connection (E-33).
			p.inst.peer.peerOpinion.queryLost()
		}
	}
	if cn.pendingElections > 0 {
		c.admission.freeRoom() // elections that were queued behind these vote requests may start
	}
	cn.pending.Clear()
	cn.pendingElections = 0
	cn.id, cn.state, cn.localIP, cn.ping = 0, connClosed, "", nil
}

// closeStale closes connections that have received nothing for too long. TCP may not report that they are broken.
//
// Rule: B-116, B-117.
func (c *Core) closeStale(l *link) {
	// Close each separately, so that a broken Pub/Sub connection does not interrupt the PINGs (W-25).
	if l.cmdStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.cmd)
	}
	if l.pubStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.pub)
	}
}

// cmdStaleDue returns when the command connection is stale: it has reached a minimum age, and a PING has had no reply
// for half of down-after. It stays open while its unacknowledged data is evidence that the master's host is lost (awaitsVerdict).
func (l *link) cmdStaleDue(c *Core) time.Duration {
	if l.cmd.state != connUp || !l.pings.IsPending || l.awaitsVerdict() {
		return farAway
	}
	// Half of down-after leaves time to try a second connection before SDOWN.
	half, minAge := l.downAfter()/2, c.params.MinLinkReconnectPeriod
	if l.needsAuth && c.credentials(l.users[0]) != nil { // a new connection repeats AUTH, which may succeed by now
		half = 0
		if c.usesPasswordFile(l.users[0]) { // either side may reload its file at any moment (C-160)
			minAge = c.params.PingPeriod
		}
	}
	return max(l.cmd.dialedAt+minAge, l.pings.PendingSince+half, l.pings.LastReply+half) + 1
}

// pubStaleDue returns when the Pub/Sub connection is stale. This Sentinel's own hellos arrive on it in every publish
// period, so three periods without a message suggest that it is broken.
func (l *link) pubStaleDue(c *Core) time.Duration {
	if !l.hasPubSub || l.pub.state != connUp {
		return farAway
	}
	return max(l.pub.dialedAt+c.params.MinLinkReconnectPeriod, l.pub.lastMessageAt+3*c.params.PublishPeriod) + 1
}

// recordLocalDialError records that a local lack of descriptors, ports or memory prevented a connection attempt. That
// says nothing about the instance, so it neither causes nor ends SDOWN.
//
// Rule: B-310.
// Departs: ADR 0002.
func (c *Core) recordLocalDialError(l *link, cn *conn, reason string) {
	l.hasLocalDialError = l.hasLocalDialError || !cn.pubsub
	if c.localErrors.ShouldLog(c.now.Mono) {
		c.warnNow(connerr.LocalErrorWarning(l.users[0].describe(c), reason))
	}
}

// clearLocalDialError resumes failure detection before the attempt that follows a local dial error. Silence counts from now,
// because the instance had no chance to reply. An instance that is already SDOWN keeps its clock.
func (c *Core) clearLocalDialError(l *link) {
	if !l.hasLocalDialError {
		return
	}
	l.hasLocalDialError = false
	if l.sdownUsers == 0 {
		l.pings.BeginSilence(c.now.Mono, c.totalStallTime)
	}
}
