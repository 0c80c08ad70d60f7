package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// pending is a Send that has no answer yet.
type pending struct {
	tag     Tag
	inst    *instance // who asked; its link may have changed since
	at      time.Duration
	slept   time.Duration // for how long the machine was suspended since
	epoch   quorum.Epoch  // of the vote asked for
	is      sendKind
	vote    bool   // an ask that requests a vote
	first   bool   // a vote request sent while no other of its election was awaited
	foreign bool   // an ask for the address that the peer knows, not ours (E-4)
	turn    uint32 // of an ask: how many addresses the master had had before (S-4)
	order   *order // what was told, of an order

	delivery *delivery // of a command forwarded to a peer
}

type sendKind uint8

const (
	sendPlain sendKind = iota // nobody looks at the answer
	sendPing
	sendInfo
	sendHello
	sendAsk
	sendKindQuestion // INFO server to a peer (E-5)
	sendListQuestion // SENTINEL SENTINELS to a peer (E-18)
	sendServerQuery  // SENTINEL REPLICAS to a peer (D-16)
	sendIdentity     // SENTINEL MYID to a peer (E-6)
	sendOrder        // a change of role (E-52)
	sendRest         // what rounds off one that is not in a transaction
	sendAuth
	sendName        // CLIENT SETNAME
	sendProbe       // what fails on its arguments where it is permitted (G-12)
	sendFailover    // FAILOVER to a master (G-17)
	sendClientList  // CLIENT LIST to a master (G-38)
	sendNotice      // SENTINEL SYNC NOTICE to a peer (SY-9)
	sendDurability  // CONFIG GET to a restarted master (SY-10)
	sendPersistence // CONFIG GET save (D-8)
	sendKillTest    // the tests of SY-18
	sendFlushTest
	sendResync // SY-15
	sendRelink // B-736
	sendBarrierTest
	sendReattach      // SLAVEOF to a detached replica at shutdown (D-15)
	sendPeerList      // SENTINEL SENTINELS to a peer (E-72)
	sendFailbackQuery // SENTINEL MASTER to a peer (G-99)
	sendMasterQuery   // the same before a best copy is promoted (D-16)
	sendPriorityQuery // CONFIG GET to the master (G-99)
	sendDelivery      // MAINTENANCE, FORGET or ACK to a peer (B-440)

	// To nodes of a cluster that is watched.
	sendClusterInfo
	sendClusterNodes
	sendClusterSettings
	sendClusterOrder
	sendClusterRaise
	sendClusterForget
	sendClusterSelf    // CLUSTER NODES, for the node's own line
	sendClusterImports // INFO commandstats
)

// pendings are the Sends of a connection that have no answer yet, the oldest
// first. Answers come in the order of the commands, but for those that waited
// for a write, so that the one looked for is among the first: a connection that
// thousands of masters share has as many pending. The zero value is empty.
type pendings struct {
	list []pending
	head int // those before it are answered
	// elections counts the vote requests with first set, which is about one per election (E-19).
	elections int
}

func (q *pendings) len() int { return len(q.list) - q.head }

func (q *pendings) all() []pending { return q.list[q.head:] }

// age says that all but the PINGs was asked d earlier: the answer may have waited
// for us as long.
func (q *pendings) age(d time.Duration) {
	for k := q.head; k < len(q.list); k++ {
		if q.list[k].is != sendPing {
			q.list[k].at -= d
			q.list[k].slept += d
		}
	}
}

func (q *pendings) clear() {
	clear(q.list)
	q.list, q.head, q.elections = q.list[:0], 0, 0
}

func (q *pendings) push(p pending) {
	if len(q.list) == cap(q.list) && q.head > len(q.list)/2 {
		n := copy(q.list, q.list[q.head:])
		clear(q.list[n:])
		q.list, q.head = q.list[:n], 0
	}
	q.list = append(q.list, p)
	if p.first {
		q.elections++
	}
}

// take takes out the first with this tag.
func (q *pendings) take(tag Tag) (p pending, ok bool) {
	for k := q.head; k < len(q.list); k++ {
		if q.list[k].tag != tag {
			continue
		}
		p = q.list[k]
		if p.first {
			q.elections--
		}
		// The few before it move up, not the many behind it down.
		copy(q.list[q.head+1:k+1], q.list[q.head:k])
		q.list[q.head] = pending{}
		if q.head++; q.head == len(q.list) {
			q.list, q.head = q.list[:0], 0
		}
		return p, true
	}
	return p, false
}

// sendNow sends one command on cn at once, whatever is not on disk yet.
func (c *Core) sendNow(cn *conn, p pending, cmds ...[]string) {
	c.emitNow(c.enlist(cn, p, cmds))
}

// sendGated sends when all that is dirty so far is on disk.
func (c *Core) sendGated(cn *conn, p pending, cmds ...[]string) {
	c.emit(c.enlist(cn, p, cmds))
}

func (c *Core) enlist(cn *conn, p pending, cmds [][]string) *Send {
	invariant.That(cn.state != connClosed, "B-110", "sending a command on a closed connection")
	cn.sent++
	// That number is the PINGs'.
	if cn.sent&tagMask == pingNumber {
		cn.sent++
	}
	p.tag, p.at = makeTag(cn.id, cn.sent), c.now.Mono
	cn.pending.push(p)
	c.watchPublish(cn.link)
	return &Send{Link: cn.id, Tag: p.tag, Cmds: cmds}
}

// pingSend is the PING of l's connection, the same each time.
func (l *link) pingSend() *Send {
	cn, word := &l.cmd, l.word("PING")
	if cn.ping == nil || cn.ping.Cmds[0][0] != word {
		cn.ping = &Send{Link: cn.id, Tag: makeTag(cn.id, pingNumber), Cmds: [][]string{{word}}}
	}
	return cn.ping
}

// A Tag holds the LinkID it was sent on, so that an answer finds its
// connection: 2^20 sends are told apart, far more than may be unanswered. The
// PINGs of a connection share one.
const (
	tagBits    = 20
	tagMask    = 1<<tagBits - 1
	pingNumber = 0
)

func makeTag(id LinkID, n uint64) Tag { return Tag(uint64(id)<<tagBits | n&tagMask) }

// Link is the connection on which was sent what t names.
func (t Tag) Link() LinkID { return LinkID(t >> tagBits) }

// answer takes a reply to whoever asked.
func (c *Core) answer(in *Answer) {
	cn := c.conns[in.Tag.Link()]
	if cn == nil {
		if rc := c.calls[in.Tag.Link()]; rc != nil {
			c.seedAnswer(rc, in.Value)
			return
		}
		c.guideAnswer(in)
		return
	}
	// Looked at before the answer makes room.
	full := cn.link.full()
	p, ok := cn.pending.take(in.Tag)
	if !ok {
		return
	}
	if p.first && cn.pending.elections == quorum.MaxUnansweredElections-1 {
		c.admission.freeRoom()
	}
	if p.is.blockedByPause() && cn.link.watchesPause() {
		cn.link.pausedSince = 0
		c.touch(cn.link) // cancels the deadline of the pause check
	}
	c.watchPublish(cn.link)
	if full {
		c.touch(cn.link)
		for _, i := range cn.link.users {
			c.touch(&i.of.node) // what could not be asked can be now
		}
	}
	c.hearWords(cn, p.is, &in.Value)
	c.recordReply(cn, p.is, &in.Value)
	c.dispatch(cn.link, p, in.Value)
}

// dispatch passes a reply to its handler. The instance for which the command was sent may have left l since, as in a
// master switch. Replies that describe the process behind l then go to the link's current user; others are dropped.
//
// Rule: B-122, B-731, E-50, E-52, E-57.
func (c *Core) dispatch(l *link, p pending, v resp.Value) {
	i := p.inst
	isInherited := i == nil || i.gone || i.link != l
	if isInherited {
		i = l.users[0]
	}
	switch {
	case p.is == sendPing:
		c.pong(l, v)
	case p.is == sendKindQuestion:
		c.kindReply(l, v)
	case p.is == sendIdentity:
		c.identityReply(l, v)
	case p.is == sendOrder: // an old master is listed as a replica by the time it replies to its demotion
		c.orderReply(i, &p, v)
	case p.is == sendRest:
		c.restReply(i, v)
	case p.is >= sendClusterInfo:
		c.nodeReply(i, p.is, v)
	case !isInherited:
		c.dispatchToRequester(l, p, v)
	case p.is == sendDelivery: // sent for no instance
		c.deliveryReply(l, p.delivery, v)
	case p.is == sendInfo && i.kind == kindReplica: // a replica that a switch re-created has no other INFO yet
		c.inheritedInfoReply(i, v, p.at)
	}
}

// dispatchToRequester handles the replies that are valid only for the instance for which the command was sent.
func (c *Core) dispatchToRequester(l *link, p pending, v resp.Value) {
	switch p.is {
	case sendInfo:
		c.infoReply(p.inst, v, p.at)
	case sendHello:
		c.helloAcknowledged(p.inst, v)
	case sendAsk:
		c.askReply(p.inst.peer, v, p)
	case sendListQuestion:
		c.listReply(p.inst.peer, v)
	case sendPeerList:
		c.peerListReply(p.inst.peer, v, p.at)
	case sendFailbackQuery:
		c.failbackReply(p.inst.peer, v)
	case sendMasterQuery:
		c.masterQueryReply(p.inst.peer, v)
	case sendPriorityQuery:
		c.priorityReply(l, p.inst.of, v)
	case sendServerQuery:
		c.serversReply(p.inst.peer, v, p)
	case sendNotice:
		c.noticeReply(p.inst.peer, v, p)
	case sendDurability:
		c.durabilityReply(p.inst, v)
	case sendPersistence:
		c.persistenceReply(p.inst, v)
	case sendKillTest, sendFlushTest, sendBarrierTest:
		c.fitnessReply(p.inst, p.is, v)
	case sendResync:
		c.resyncReply(p.inst, v)
	case sendRelink:
		c.relinkReply(p.inst, v)
	case sendReattach:
		c.reattachReply()
	case sendProbe:
		c.hearProbe(p.inst, v)
	case sendFailover:
		c.failoverReply(p.inst.of, v)
	case sendClientList:
		c.clientListReply(p.inst.of, v)
	}
}
