package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/pacing"
	"gosentinel/sentinel/internal/problems"
)

// dialDue is when cn is to be opened, if it is missing: a while after the last
// attempt. Port 0 means "do not connect".
//
// Rule: B-111, C-59.
func (c *Core) dialDue(cn *conn) time.Duration {
	l := cn.link
	isNeeded := !cn.pubsub || l.dual
	if cn.state != connClosed || !isNeeded || l.users[0].addr.Port == 0 {
		return farAway
	}
	// The command connection is enough to notice that a server is back. This halves the dials.
	if cn.pubsub && l.refusals >= refusalsMin {
		return farAway
	}
	return cn.triedAt + c.redialGap(cn)
}

// reopen opens a connection when that is due; a name without an IP waits for its
// lookup.
//
// Rule: B-111, B-119, R-10, W-25.
func (c *Core) reopen(l *link, cn *conn) {
	if c.now.Mono < c.dialDue(cn) {
		return
	}
	// A name may lead elsewhere by now: what is known of it holds for this attempt, what
	// is looked up behind it for the next.
	c.refreshName(l)
	cn.triedAt = c.now.Mono
	// What could not be tried for want of descriptors can be now.
	if !cn.pubsub {
		c.lookAgain(l)
	}
	addr := l.users[0].addr
	// Behind triedAt, so that a name that does not resolve is asked for each ping period and not in
	// each step.
	if addr.IP == "" {
		return
	}
	invariant.That(cn.id == 0 && cn.pending.len() == 0, "B-110", "opening a connection that is already open")
	cn.id, cn.state, cn.sent, cn.answered = c.nextLinkID(), connOpening, 0, false
	cn.heardAt = c.now.Mono
	c.conns[cn.id] = cn
	addr, timeout := c.prepareDial(cn, pacing.ConnectTimeout(l.downAfter()))
	cn.local, cn.ip, cn.nameConfirmed, cn.authError = "", addr.IP, false, ""
	// The kernel would deliver a TAKEOVER when a cut ends, long after we gave it up, and old data would win (CL-35).
	ofShard := l.users[0].kind != kindPeer && l.users[0].of.shard != nil
	c.emitNow(Dial{Link: cn.id, Addr: addr.WithAlias(""), Timeout: timeout, PubSub: cn.pubsub, Abortive: ofShard})
	// Not first when it is up: the commands wait in its queue, which saves a round trip (B-110).
	c.greet(l, cn)
	for _, i := range l.users {
		if i.kind != kindPeer && !cn.pubsub {
			i.infoPoll.request() // another process may have the address now (R-14, redis #2087)
		}
		c.touch(i)
	}
}

// greet sends the commands that open a connection.
//
// Rule: B-113, B-124 (peers have no renames: W-31).
func (c *Core) greet(l *link, cn *conn) {
	if auth := c.credentials(l.users[0]); auth != nil {
		c.sendAuth(l, cn, auth)
	} else {
		// A complaint about a password that is no longer configured would stand for ever.
		c.appease(l, problems.Command, "AUTH", "is no longer sent AUTH")
	}
	suffix := "-cmd"
	if cn.pubsub {
		suffix = "-pubsub"
	}
	c.sendNow(cn, pending{is: sendName}, []string{l.word("CLIENT"), "SETNAME", c.clientName(suffix)})
	if cn.pubsub {
		// Its confirmation comes as a Hello, not as an Answer: counted among the
		// pending commands it would stand there for ever (K-2.1).
		c.emitNow(&Send{Link: cn.id, Cmds: [][]string{{l.word("SUBSCRIBE"), helloChannel}}})
		return
	}
	l.lastPing = never
	c.ping(l)
}

// clientName is the name that this Sentinel gives a connection.
func (c *Core) clientName(suffix string) string { return "sentinel-" + c.myID[:8] + suffix }

// word is how the instance behind l knows a command.
func (l *link) word(command string) string {
	if i := l.users[0]; i.kind != kindPeer {
		return i.of.rename(command)
	}
	return command
}

// credentials are the arguments of AUTH for i, nil for none.
//
// Rule: C-62, B-113.
func (c *Core) credentials(i *instance) []string {
	if i.kind == kindPeer {
		login := c.PeerLogin()
		switch password := login.Password.Reveal(); {
		case password == "":
			return nil
		case login.User != "":
			return []string{login.User, password}
		default:
			return []string{password}
		}
	}
	m := i.of
	password := c.general.ServerLogin(m.configuredName(), &m.options).Password.Reveal()
	switch {
	case password == "" && m.options.AuthPass == nil: // an auth-pass that is set but empty is sent
		return nil
	case m.options.AuthUser != nil:
		return []string{*m.options.AuthUser, password}
	}
	return []string{password}
}

// linkUp marks a connection as established.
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
	cn.state, cn.local, cn.upAt = connUp, in.Local, c.now.Mono
	c.noteOwnIP(in.Local)
	if cn.pubsub {
		// B-117 counts from here, or a slow connect would be held against it.
		cn.heardAt = c.now.Mono
		c.touch(l)
		return
	}
	if kept := c.endSearch(cn); !kept {
		return
	}
	l.refusedAt, l.refusals = never, 0
	l.reach.Reset(c.now.Mono)
	l.failure.RecordConnected()
	c.resolveAgain(l.users[0]) // another server may have taken over the IP that was dialled
	c.staggerTurns(l)
	c.touch(l) // from now on it can be stale, and its turn is another
	if l.users[0].kind == kindPeer {
		// First of all: answers come in order, so all that follows is known to be the peer's or not
		// (E-6).
		c.askIdentity(l)
		c.sendNow(cn, pending{is: sendKindQuestion, inst: l.users[0]}, []string{"INFO", "server"})
	}
	for _, i := range l.users {
		i.requestHello() // E-3
		if i.kind == kindPeer {
			// What it was asked before was lost with the connection.
			i.peer.peerOpinion.restartQueries()
		}
		c.touch(i)
		// It is the master that asks its peers.
		c.touch(&i.of.node)
	}
}

// linkDown marks a connection as gone: its unanswered commands are dropped, a
// pending PING stays pending.
//
// Rule: B-110, B-118.
func (c *Core) linkDown(in LinkDown) {
	if c.hostProbes[in.Link] != nil {
		c.hostProbeFailed(in)
		return
	}
	cn := c.conns[in.Link]
	if cn == nil {
		if rc := c.calls[in.Link]; rc != nil {
			c.callFailed(rc, problems.PrintableReason(in.Reason))
			return
		}
		c.guideDown(in.Link)
		return
	}
	l := cn.link
	failedDial := !cn.pubsub && cn.state == connOpening
	// Only the instance's own IP shows what is wrong with it (B-1128).
	if cn.alternative {
		in.Ours = in.Ours && l.search.LocalError
	} else {
		// Before it is forgotten, and with it whether it had been up and had answered.
		c.hearEnd(cn, in)
		c.recordConnectionEnd(cn, in)
	}
	c.noteConnectionClosed(cn)
	c.forget(cn)
	if !cn.pubsub && !cn.alternative {
		c.countRefusal(l, in.Refused)
	}
	// Our own lack of descriptors or memory is no sign that the instance is down.
	if in.Ours {
		c.recordLocalDialError(l, cn, in.Reason)
	}
	if cn.triedAt == c.now.Mono && in.Reason != "" {
		c.linkTrouble(l, cn, in.Reason)
	}
	if failedDial {
		c.tryNextAddress(l, in.Ours)
	}
	c.touch(l)
	for _, i := range l.users {
		c.touch(i)
		// Ranks, locks and the count of votes depend on who is connected (E-11, E-12, E-33).
		c.touch(&i.of.node)
	}
}

// helloFromLink takes what came on a Pub/Sub connection.
//
// Rule: B-115, B-117.
func (c *Core) helloFromLink(in Hello) {
	cn := c.conns[in.Link]
	if cn == nil {
		return
	}
	isReply := in.Failed || in.Payload == nil
	if isReply && cn.id == cn.link.pause.probedOn {
		c.pauseProbeReply(cn.link)
		return
	}
	if in.Failed {
		c.hearSubscription(cn, &in)
		// So that it is shown as disconnected for as long as it refuses, as in the original (B-115).
		c.closeConn(cn)
		return
	}
	cn.heardAt = c.now.Mono
	if in.Payload == nil {
		c.hearSubscription(cn, &in)
	} else {
		c.receiveHello(in.Payload, cn.link.users[0], false)
	}
}

// linkTrouble logs a connection that could not even be tried.
//
// Rule: behaviour.md 9.2, -cmd-link-reconnection.
func (c *Core) linkTrouble(l *link, cn *conn, reason string) {
	t := event.CmdLinkReconnection
	if cn.pubsub {
		t = event.PubsubLinkReconnection
	}
	c.event(t, l.users[0], " #"+reason)
}

// closeLink closes both connections; they are opened anew when B-111 allows.
func (c *Core) closeLink(l *link) {
	c.closeConn(&l.cmd)
	c.closeConn(&l.pub)
}

// renewLink closes both connections and opens them anew at once.
func (c *Core) renewLink(l *link) {
	c.closeLink(l)
	c.allowDialNow(&l.cmd)
	c.allowDialNow(&l.pub)
}

// allowDialNow lets a connection be opened now, however lately that was tried.
func (c *Core) allowDialNow(cn *conn) {
	cn.triedAt = min(cn.triedAt, c.now.Mono-c.params.PingPeriod)
	c.touch(cn.link)
}

func (c *Core) closeConn(cn *conn) {
	if cn.state == connClosed {
		return
	}
	// A hangup usually waits for the write, behind what was sent before it.
	if c.disk.Blocking {
		c.emitNow(Hangup{Link: cn.id}) // else each renewed link would keep its old socket until the write returns
	} else {
		c.emit(Hangup{Link: cn.id})
	}
	c.forget(cn)
	c.touch(cn.link)
}

// renewSilentLink opens the connections of an instance that has just been
// found silent anew, once, however young they are: after a partition TCP may
// take seconds to try an old connection again, a new one is tried each second.
// The first of them at once: a process that was only stopped answers on it the
// moment it goes on, which may be before it is failed over.
//
// Rule: B-116, but for its 15 s, E-34.
func (c *Core) renewSilentLink(i *instance) {
	l := i.link
	if l.cmd.state != connUp || !l.waits {
		return
	}
	stillReplies := c.now.Mono-l.lastReply <= i.of.downAfter/2 // with errors, so the connection works
	justDialled := c.now.Mono-l.cmd.triedAt < tickEvery
	if stillReplies || justDialled {
		return
	}
	c.renewLink(l)
}

// renewCommands opens the command connection of l anew: at once, however young it
// is, so that the order is the first thing that is said on the new one; but once
// in a ping period only, and else when B-111 allows, since somebody may queue
// whatever he is told.
func (c *Core) renewCommands(l *link) {
	c.closeConn(&l.cmd)
	if c.now.Mono-l.renewedAt >= c.params.PingPeriod {
		l.renewedAt = c.now.Mono
		c.allowDialNow(&l.cmd)
	}
	c.reopen(l, &l.cmd)
}

// forget drops the state of a connection that is gone.
func (c *Core) forget(cn *conn) {
	invariant.That(c.conns[cn.id] == cn, "B-110", "closing a connection that is not open")
	delete(c.conns, cn.id)
	for _, p := range cn.pending.all() {
		if p.is == sendDelivery {
			c.endDelivery(p.delivery)
		}
		// It has another link by now, and begins anew there.
		if p.inst == nil || p.inst.link != cn.link {
			continue
		}
		switch p.is {
		case sendInfo:
			p.inst.infoLost()
		case sendHello:
			// Whether it was heard is not known, and a second one harms nobody.
			p.inst.helloLost()
		case sendAsk:
			// A voter's silence counts from the request that the next connection carries (E-33).
			p.inst.peer.peerOpinion.queryLost()
		}
	}
	if cn.pending.elections > 0 {
		c.admission.freeRoom()
	}
	cn.pending.clear()
	cn.id, cn.state, cn.local, cn.ping = 0, connClosed, "", nil
}

// closeStale closes connections on which nothing moves any more.
//
// Rule: B-116, B-117.
func (c *Core) closeStale(l *link) {
	// Each for itself: a lost hello channel must not cost the PINGs (W-25).
	if l.cmdStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.cmd)
	}
	if l.pubStaleDue(c) <= c.now.Mono {
		c.closeConn(&l.pub)
	}
}

func (l *link) cmdStaleDue(c *Core) time.Duration {
	if l.cmd.state != connUp || !l.waits || l.awaitsVerdict() {
		return farAway
	}
	// Half, so that a second connection can be tried before it is found down.
	half, minAge := l.downAfter()/2, c.params.MinLinkReconnectPeriod
	if l.denied && c.credentials(l.users[0]) != nil { // we may have become known to it since
		half = 0
		if c.loginFromFile(l.users[0]) { // either side may reload its file at any moment (C-160)
			minAge = c.params.PingPeriod
		}
	}
	return max(l.cmd.triedAt+minAge, l.pendingSince+half, l.lastReply+half) + 1
}

func (l *link) pubStaleDue(c *Core) time.Duration {
	if !l.dual || l.pub.state != connUp {
		return farAway
	}
	return max(l.pub.triedAt+c.params.MinLinkReconnectPeriod, l.pub.heardAt+3*c.params.PublishPeriod) + 1
}

// recordLocalDialError notes that we could not even try to connect to what is behind l,
// for want of descriptors, ports or memory of our own. That is no sign of its
// death: it does not become SDOWN by it, though it stays so if it was. It is
// said at most once a minute: it concerns all instances alike.
//
// Rule: B-310.
// Departs: ADR 0002.
func (c *Core) recordLocalDialError(l *link, cn *conn, reason string) {
	l.unseen = l.unseen || !cn.pubsub
	if c.unseenTold != never && c.now.Mono-c.unseenTold < time.Minute {
		return
	}
	c.unseenTold = c.now.Mono
	c.warnNow(fmt.Sprintf("Cannot open a connection to %s because of a local error: %s. This does not count as a failure of the instance", l.users[0].describe(c), reason))
}

// lookAgain lets the silence of what is behind l count again, from now, before
// another attempt to connect.
func (c *Core) lookAgain(l *link) {
	if !l.unseen {
		return
	}
	l.unseen = false
	if l.downs == 0 {
		l.waits, l.pendingSince, l.pendingStall = true, c.now.Mono, c.stalled
	}
}
