package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// pending is a Send that awaits its reply.
type pending struct {
	tag               Tag
	inst              *instance     // the instance for which it was sent; may have left the link since
	sentAt            time.Duration // when it was sent, backdated by slept
	slept             time.Duration // how long the host has been suspended since
	epoch             quorum.Epoch  // of a vote request
	kind              sendKind
	isVoteRequest     bool   // a sendIsMasterDown that requests a vote
	isFirstOfElection bool   // a vote request sent while no other of its election was pending
	usesPeerAddr      bool   // a sendIsMasterDown about the peer's address of the master, which differs from the local one (E-4)
	switchCount       uint32 // of a sendIsMasterDown: the master's switch count, to detect a reply about an earlier address (S-4)
	order             *order // of a sendOrder

	delivery *delivery // of a command forwarded to a peer
}

// sendKind selects the handler of a reply.
type sendKind uint8

const (
	sendPlain sendKind = iota // the reply is ignored
	sendPing
	sendInfo
	sendHello
	sendIsMasterDown   // SENTINEL IS-MASTER-DOWN-BY-ADDR to a peer
	sendPeerInfo       // INFO server to a peer (E-5)
	sendDiscoveryQuery // SENTINEL SENTINELS to a peer (E-18)
	sendServerQuery    // SENTINEL REPLICAS to a peer (D-16)
	sendIdentity       // SENTINEL MYID to a peer (E-6)
	sendOrder          // a role change (E-52)
	sendFollowUp       // a follow-up to a role change outside a transaction, such as CLIENT KILL
	sendAuth
	sendSetName       // CLIENT SETNAME
	sendProbe         // a command with invalid arguments, which tests support and permission harmlessly (G-12)
	sendFailover      // FAILOVER to a master (G-17)
	sendClientList    // CLIENT LIST to a master (G-38)
	sendNotice        // SENTINEL SYNC NOTICE to a peer (SY-9)
	sendDurability    // CONFIG GET to a restarted master (SY-10)
	sendPersistence   // CONFIG GET save (D-8)
	sendKillTest      // CLIENT KILL, to test that synchronous mode may use it (SY-18)
	sendFlushTest     // CONFIG GET repl-diskless-load (SY-18)
	sendResync        // forces a full sync (SY-15)
	sendRelink        // reconnects a replication link (B-736)
	sendBarrierTest   // WAIT or PUBLISH, to test that a proxy may use them (SY-18)
	sendReattach      // SLAVEOF to a detached replica at shutdown (D-15)
	sendRosterQuery   // SENTINEL SENTINELS to a peer (E-72)
	sendFailbackQuery // SENTINEL MASTER to a peer (G-99)
	sendMasterQuery   // SENTINEL MASTER to a peer, before a best copy is promoted (D-16)
	sendPriorityQuery // CONFIG GET to the master (G-99)
	sendDelivery      // MAINTENANCE, FORGET or ACK to a peer (B-440)

	// Commands to cluster nodes. They must come last, because dispatch recognizes them by range.
	sendClusterInfo
	sendClusterNodes
	sendClusterSettings
	sendClusterOrder     // CLUSTER FAILOVER
	sendClusterBumpEpoch // CLUSTER BUMPEPOCH
	sendClusterForget
	sendClusterSelf    // CLUSTER NODES, for the node's own line
	sendClusterImports // INFO commandstats
)

// backdatePending backdates the pending commands after the host was suspended for d, because their replies may have been
// buffered that long and must not count as fresh. PINGs are exempt: a reply shows that the instance is alive, whenever
// the PING was sent.
func (cn *conn) backdatePending(d time.Duration) {
	queue := cn.pending.All()
	for k := range queue {
		if queue[k].kind != sendPing {
			queue[k].sentAt -= d
			queue[k].slept += d
		}
	}
}

// takePending removes and returns the oldest pending command with this tag.
func (cn *conn) takePending(tag Tag) (pending, bool) {
	k := slices.IndexFunc(cn.pending.All(), func(p pending) bool { return p.tag == tag })
	if k < 0 {
		return pending{}, false
	}
	p := cn.pending.Remove(k)
	if p.isFirstOfElection {
		cn.pendingElections--
	}
	return p, true
}

// sendNow sends commands on cn without waiting for the disk. They must not depend on unsaved state.
func (c *Core) sendNow(cn *conn, p pending, cmds ...[]string) {
	c.emitNow(c.addPending(cn, p, cmds))
}

// sendGated sends commands on cn once all required changes so far are on disk, so that a crash cannot undo what they reveal.
func (c *Core) sendGated(cn *conn, p pending, cmds ...[]string) {
	c.emit(c.addPending(cn, p, cmds))
}

// addPending assigns a tag to p and queues it, so that the reply finds its handler. The caller emits the returned Send.
func (c *Core) addPending(cn *conn, p pending, cmds [][]string) *Send {
	invariant.That(cn.state != connClosed, "B-110", "sending a command on a closed connection")
	cn.sent++
	// Skip the number that is reserved for PINGs.
	if cn.sent&tagMask == pingNumber {
		cn.sent++
	}
	p.tag, p.sentAt = makeTag(cn.id, cn.sent), c.now.Mono
	cn.pending.Push(p)
	if p.isFirstOfElection {
		cn.pendingElections++
	}
	c.watchPublish(cn.link)
	return &Send{Link: cn.id, Tag: p.tag, Cmds: cmds}
}

// pingSend returns the Send for a PING on l. It is cached per connection, so that an idle Sentinel allocates nothing
// for a PING, and rebuilt if PING has been renamed.
func (l *link) pingSend() *Send {
	cn, word := &l.cmd, l.commandName("PING")
	if cn.ping == nil || cn.ping.Cmds[0][0] != word {
		cn.ping = &Send{Link: cn.id, Tag: makeTag(cn.id, pingNumber), Cmds: [][]string{{word}}}
	}
	return cn.ping
}

// A Tag consists of a LinkID, by which a reply finds its connection, and a number within that connection. The numbers
// wrap after 2^20 Sends, far more than can be pending. All PINGs use pingNumber.
const (
	tagBits    = 20
	tagMask    = 1<<tagBits - 1
	pingNumber = 0
)

func makeTag(id LinkID, n uint64) Tag { return Tag(uint64(id)<<tagBits | n&tagMask) }

// Link returns the connection on which the Send with this tag was sent.
func (t Tag) Link() LinkID { return LinkID(t >> tagBits) }

// handleAnswer matches a reply with its pending command and dispatches it. Connections to cluster seeds and to
// unmonitored servers have no link, so their replies have separate handlers.
func (c *Core) handleAnswer(in *Answer) {
	cn := c.conns[in.Tag.Link()]
	if cn == nil {
		if rc := c.seedConns[in.Tag.Link()]; rc != nil {
			c.handleSeedReply(rc, in.Value)
			return
		}
		c.handleServerProbeReply(in)
		return
	}
	// Read this before takePending shortens the queue.
	full := cn.link.isFull()
	p, ok := cn.takePending(in.Tag)
	if !ok {
		return
	}
	// The peer has just dropped below its limit of pending elections, so a queued election may start (E-19).
	if p.isFirstOfElection && cn.pendingElections == quorum.MaxUnansweredElections-1 {
		c.admission.freeRoom()
	}
	if p.kind.blockedByPause() && cn.link.watchesPause() {
		cn.link.pause.RecordPublishReply()
		c.touch(cn.link) // cancels the deadline of the pause check
	}
	c.watchPublish(cn.link)
	if full {
		c.touch(cn.link)
		for _, i := range cn.link.users {
			c.touch(&i.of.node) // queries that the full link held back can be sent now
		}
	}
	c.logReplyProblems(cn, p.kind, &in.Value) // logs an error reply, or that earlier errors have ended
	c.recordReply(cn, p.kind, &in.Value)      // keeps, for status reports, an error that makes the instance count as down
	c.dispatch(cn.link, p, in.Value)
}

// dispatch passes a reply to its handler. The instance for which the command was sent may have left l since, as in a
// master switch. Replies that describe the process behind l then go to the link's current user; others are dropped.
//
// Rule: B-122, B-731, E-50, E-52, E-57.
func (c *Core) dispatch(l *link, p pending, v resp.Value) {
	i := p.inst
	isInherited := i == nil || i.isDropped || i.link != l
	if isInherited {
		i = l.users[0]
	}
	switch {
	case p.kind == sendPing:
		c.handlePingReply(l, v)
	case p.kind == sendPeerInfo:
		c.kindReply(l, v)
	case p.kind == sendIdentity:
		c.identityReply(l, v)
	case p.kind == sendOrder: // an old master is listed as a replica by the time it replies to its demotion
		c.orderReply(i, &p, v)
	case p.kind == sendFollowUp:
		c.followUpReply(i, v)
	case p.kind >= sendClusterInfo:
		c.handleNodeReply(i, p.kind, v)
	case !isInherited:
		c.dispatchToRequester(l, p, v)
	case p.kind == sendDelivery: // sent for no instance
		c.deliveryReply(l, p.delivery, v)
	case p.kind == sendInfo && i.kind == kindReplica: // a replica that a switch re-created has no other INFO yet
		c.inheritedInfoReply(i, v, p.sentAt)
	}
}

// dispatchToRequester handles the replies that are valid only for the instance for which the command was sent.
func (c *Core) dispatchToRequester(l *link, p pending, v resp.Value) {
	switch p.kind {
	case sendInfo:
		c.infoReply(p.inst, v, p.sentAt)
	case sendHello:
		c.helloAcknowledged(p.inst, v)
	case sendIsMasterDown:
		c.handleOpinionReply(p.inst.peer, v, p)
	case sendDiscoveryQuery:
		c.discoveryListReply(p.inst.peer, v)
	case sendRosterQuery:
		c.rosterReply(p.inst.peer, v, p.sentAt)
	case sendFailbackQuery:
		c.handleFailbackReply(p.inst.peer, v)
	case sendMasterQuery:
		c.masterQueryReply(p.inst.peer, v)
	case sendPriorityQuery:
		c.handlePriorityReply(l, p.inst.of, v)
	case sendServerQuery:
		c.serversReply(p.inst.peer, v, p)
	case sendNotice:
		c.noticeReply(p.inst.peer, v, p)
	case sendDurability:
		c.durabilityReply(p.inst, v)
	case sendPersistence:
		c.persistenceReply(p.inst, v)
	case sendKillTest, sendFlushTest, sendBarrierTest:
		c.fitnessReply(p.inst, p.kind, v)
	case sendResync:
		c.resyncReply(p.inst, v)
	case sendRelink:
		c.relinkReply(p.inst, v)
	case sendReattach:
		c.reattachReply()
	case sendProbe:
		c.handleProbeReply(p.inst, v)
	case sendFailover:
		c.handleSwitchoverReply(p.inst.of, v)
	case sendClientList:
		c.clientListReply(p.inst.of, v)
	}
}
