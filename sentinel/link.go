package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/reach"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/problems"
)

type connState uint8

const (
	connClosed  connState = iota
	connOpening           // commands wait in its queue
	connUp
)

func (s connState) String() string { return [...]string{"closed", "opening", "up"}[s] }

// maxPending is how many commands of one sharer may be unanswered on a link
// before periodic ones stop (behaviour.md, section 2).
const maxPending = 100

// conn is one connection to an instance.
type conn struct {
	id       LinkID // 0 = closed
	link     *link
	pubsub   bool
	state    connState
	triedAt  time.Duration // last attempt to open it; never
	heardAt  time.Duration // last message on a Pub/Sub connection
	local    string        // our own IP on it
	answered bool          // something came on it
	cutOff   connerr.EarlyEnds
	sent     uint64
	pending  pendings
	ping     *Send // that of this connection, once it was needed

	ip            string        // that was dialled
	upAt          time.Duration // when it was established
	nameConfirmed bool          // a lookup started since then has returned ip
	authError     string        // the error reply to its last AUTH
	alternative   bool          // ip is not the instance's own, and is still being dialled (B-1128)
}

// link is the way to an instance: a command connection, for masters and
// replicas a Pub/Sub connection, and the ping clocks. Peers with one run id
// share a link. It is a node: it reconnects and pings. Only the files of links
// write its fields, and those of conn: whoever changes what its deadline is
// derived from touches it there, and nobody else has to remember that.
//
// Rule: behaviour.md 1.3, B-121.
type link struct {
	place
	users []*instance
	cmd   conn
	pub   conn
	dual  bool // has a Pub/Sub connection

	waits        bool // a PING is unanswered …
	pendingSince time.Duration
	pendingStall time.Duration // Core.stalled then
	lastPing     time.Duration
	lastOK       time.Duration
	okStall      time.Duration // Core.stalled then
	lastReply    time.Duration
	wellAt       time.Duration // the last acceptable reply, whatever has begun anew since; 0 = there was none
	rtt          time.Duration // smoothed; 0 = not known
	early        time.Duration // by how much the next PING comes before its period
	pingError    string        // describes the last reply to PING, if an operator must correct its cause
	unwell       bool          // the last reply to PING was not PONG …
	denied       bool          // … but NOAUTH
	unseen       bool          // the last attempt to connect failed for what we lack
	refusedAt    time.Duration // the last connect was refused then; never = it was not
	watchGap     time.Duration // the least time between dials that watch for a master's return (G-43)
	refusals     int           // connects in a row that were, up to refusalsMin …
	refusedSince time.Duration // … since then
	renewedAt    time.Duration // when it was last opened anew for an order; never
	movedAt      time.Duration // when its host name last left a connected IP; never
	formerMaster string        // run id of the master that its host name has moved away from
	complaints   problems.Set  // what is wrong with the instance
	failure      connerr.Failure
	errorReplyAt time.Duration // the latest error reply that kept it from counting as up; 0 = none

	interruptedAt time.Duration // when the server last closed a connection on which it was responding; never

	search names.Search

	reach         reach.Watch
	acksCheckedOn LinkID // the last command connection that has had a CheckAcks

	pause          pauseCheck
	hellosResumeAt time.Duration // no hello is sent before, because the server was paused (B-412)
	pausedSince    time.Duration // when the first of the PUBLISH commands was blocked, since one last had a reply; 0 = none was
	shutdown       shutdownWait

	after time.Duration // downAfter as last computed; 0 = a sharer or its option has changed
	downs int           // sharers that are SDOWN

	peerProcess // behind a link to a peer
}

// newLink makes the link of i, which is i's alone until others join.
func (c *Core) newLink(i *instance, dual bool) *link {
	l := &link{users: []*instance{i}, dual: dual, refusedAt: never, renewedAt: never, movedAt: never, interruptedAt: never,
		peerProcess: peerProcess{knownAt: c.now.Mono, seenAt: never, accusedAt: never, namedAt: never, replyGate: replyGate{voteReplyGateOpened: never}}}
	l.cmd = conn{link: l, triedAt: never}
	l.pub = conn{link: l, triedAt: never, pubsub: true}
	c.linked += l.connections()
	c.restartClocks(l)
	return l
}

// connections is how many l needs.
func (l *link) connections() int {
	if l.dual {
		return 2
	}
	return 1
}

// joinPeerLink gives p the link that its run id has under other masters, or a
// new one.
//
// Rule: B-121.
func (c *Core) joinPeerLink(p *peer) {
	l, ok := c.peerLink[p.runID]
	if !ok {
		l = c.newLink(&p.instance, false)
		c.peerLink[p.runID] = l
	} else {
		invariant.That(!l.gone && l.users[0].runID == p.runID, "B-121", "peer %s shares a link that is closed or belongs to another peer", p.runID)
		l.users = append(l.users, &p.instance)
		c.downAfterChanged(l)
	}
	p.link = l
}

// leaveLink takes i off its link, and closes the link after the last sharer.
//
// Rule: B-122.
func (c *Core) leaveLink(i *instance) {
	l := i.link
	l.after = 0
	if i.sdown {
		l.downs--
	}
	if i.kind == kindPeer {
		i.peer.dropDeliveries()
	}
	k := slices.Index(l.users, i)
	invariant.That(k >= 0, "B-122", "%s leaves a link that it does not use", i.name)
	// A new list: whoever is going through the old one must not miss anybody.
	l.users = append(l.users[:k:k], l.users[k+1:]...)
	if len(l.users) > 0 {
		return
	}
	c.discard(l)
	if i.kind == kindPeer && c.peerLink[i.runID] == l {
		delete(c.peerLink, i.runID)
	}
}

// adopt gives i a link that was another's. Its clocks begin anew, with a PING
// at once.
func (c *Core) adopt(i *instance, l *link) {
	// The connections live on, so that the new master is watched without a gap.
	l.users = []*instance{i}
	l.after, l.downs, l.formerMaster = 0, 0, ""
	i.link = l
	// A peer's hello may name the same host at a newer IP than this link was dialled to.
	if l.cmd.state != connClosed && l.cmd.ip != i.addr.IP {
		c.closeLink(l)
	}
	c.resolveAgain(i)
	c.restartClocks(l)
	// Else it would be dialled as late as attempts on its former role allow (W-27).
	c.allowDialNow(&l.cmd)
	c.allowDialNow(&l.pub)
}

// discard closes a link that nobody uses any more.
func (c *Core) discard(l *link) {
	c.closeLink(l)
	if !l.gone {
		c.linked -= l.connections()
		invariant.That(c.linked >= 0, "S2.10", "the connection count is negative")
	}
	c.drop(l)
}

// setPubSub has a link have a Pub/Sub connection, or none.
//
// Rule: CL-8.
func (c *Core) setPubSub(l *link, on bool) {
	if l.dual == on {
		return
	}
	c.linked -= l.connections()
	l.dual = on
	c.linked += l.connections()
	if !on {
		c.closeConn(&l.pub)
	}
	c.touch(l)
	for _, i := range l.users {
		c.touch(i) // what goes out with what depends on it
	}
}

func (l *link) disconnected() bool {
	return l.cmd.state == connClosed || l.dual && l.pub.state == connClosed
}

func (l *link) act(c *Core) {
	if l.users[0].kind == kindPeer {
		if c.removeDuplicates(l); l.gone {
			return
		}
	}
	c.watchName(l)
	c.closeStale(l)
	c.checkPause(l)
	c.checkHost(l)
	c.reopen(l, &l.cmd)
	c.reopen(l, &l.pub)
	if l.pingDue(c) <= c.now.Mono {
		c.ping(l)
		c.sendAhead(l)
	}
}

func (l *link) due(c *Core) time.Duration {
	return min(l.pingDue(c), c.dialDue(&l.cmd), c.dialDue(&l.pub), l.cmdStaleDue(c), l.pubStaleDue(c), l.pauseCheckDue(), c.hostCheckDue(l))
}

// dialDue is when cn is to be opened, if it is missing: a while after the last
// attempt. Port 0 means "do not connect".
//
// Rule: B-111, C-59.
func (c *Core) dialDue(cn *conn) time.Duration {
	l := cn.link
	if cn.state != connClosed || cn.pubsub && !l.dual || l.users[0].addr.Port == 0 {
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
	// An attempt that outlives down-after would hide that the host is back.
	timeout := min(max(l.downAfter(), 500*time.Millisecond), 5*time.Second) // W-26, R-24
	addr, timeout = c.prepareDial(cn, timeout)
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
	if i.kind != kindPeer {
		m := i.of
		pass := c.general.ServerLogin(m.configuredName(), &m.options).Password.Reveal()
		switch {
		case pass == "" && m.options.AuthPass == nil:
			return nil
		case m.options.AuthUser != nil:
			return []string{*m.options.AuthUser, pass}
		}
		return []string{pass}
	}
	switch login := c.PeerLogin(); {
	case login.Password.Reveal() == "":
		return nil
	case login.User != "":
		return []string{login.User, login.Password.Reveal()}
	default:
		return []string{login.Password.Reveal()}
	}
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
	kept := c.endSearch(cn)
	if !kept {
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
	if l.cmd.state != connUp || !l.waits || c.now.Mono-l.lastReply <= i.of.downAfter/2 || c.now.Mono-l.cmd.triedAt < tickEvery {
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

// endpointText is an address as scripts and events show it.
type endpointText struct {
	host string
	port int
}

func (c *Core) text(a replication.Addr) endpointText {
	return endpointText{a.Shown(c.announceHostnames), a.Port}
}
