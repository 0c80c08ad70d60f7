package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/reach"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/clientpause"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/liveness"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/pacing"
	"gosentinel/sentinel/internal/pipeline"
	"gosentinel/sentinel/internal/problems"
)

type connState uint8

const (
	connClosed  connState = iota
	connOpening           // commands can be sent, and are queued until it is established
	connUp
)

func (s connState) String() string { return [...]string{"closed", "opening", "up"}[s] }

// maxPending is how many commands per user may await a reply on a link before periodic commands stop. It bounds the
// backlog of an unresponsive instance (behaviour.md, section 2).
const maxPending = 100

// conn is one of a link's connections. The struct is reused for each reconnect.
type conn struct {
	id            LinkID // 0 = closed
	link          *link
	pubsub        bool
	state         connState
	dialedAt      time.Duration // the last connection attempt; initially never
	lastMessageAt time.Duration // the last message on a Pub/Sub connection, or when it was opened
	localIP       string        // this Sentinel's IP on it
	hasReplied    bool          // it has received a reply
	earlyEnds     connerr.EarlyEnds
	sent          uint64 // numbers the tags
	pending       pipeline.Queue[pending]
	ping          *Send // cached by pingSend

	pendingElections int // the pending vote requests with isFirstOfElection, which is about one per election (E-19)

	ip              string        // the IP that was dialled
	upAt            time.Duration // when it was established
	nameConfirmed   bool          // a lookup started since then has returned ip
	authError       string        // the error reply to its last AUTH
	isAlternativeIP bool          // ip is not the instance's own, and is still being dialled (B-1128)
}

// link holds the connections to an instance, and the ping clocks that measure its silence. It has a command connection
// and, for most servers, a Pub/Sub connection for hellos. Peers with the same run ID share one link across masters.
//
// A link is a node that reconnects and pings. Only the link*.go files write the fields of link and conn. They touch the
// link whenever its deadline may change, so their callers need not.
//
// Rule: behaviour.md 1.3, B-121.
type link struct {
	scheduleEntry
	users     []*instance // several only for a peer; users[0] provides the address and the kind
	cmd       conn
	pub       conn
	hasPubSub bool // has a Pub/Sub connection

	pings             liveness.Pings  // the ping clocks
	rtt               time.Duration   // smoothed; 0 = not known
	isMisconf         bool            // the last PING reply was MISCONF: the server cannot write to its disk
	lacksPong         bool            // the last PING reply was not PONG
	needsAuth         bool            // the last PING reply was NOAUTH
	hasLocalDialError bool            // a local error prevented the last connection attempt
	refusals          pacing.Refusals // of the command connection
	renewedAt         time.Duration   // the last immediate reconnect by replaceCommandConn; initially never
	nameMovedAt       time.Duration   // when its host name last left a connected IP; initially never
	formerMaster      string          // run ID of the master that its host name has moved away from
	openProblems      problems.Set    // current problems of the instance; limits how often they are logged
	failure           connerr.Failure // why the instance does not count as up, for status reports
	errorReplyAt      time.Duration   // the latest error reply that kept it from counting as up; 0 = none

	interruptedAt time.Duration // when the server last closed a responsive connection; initially never

	search names.Search // progress through the IPs of its host name

	reach         reach.Watch // evidence for unreachable-after
	acksCheckedOn LinkID      // the last command connection that has had a CheckAcks

	pause    clientpause.Watch
	shutdown health.ShutdownWait

	cachedDownAfter time.Duration // caches downAfter; 0 = must be recomputed
	sdownUsers      int           // how many users are SDOWN

	peerProcess // used only on a link to a peer
}

// newLink creates a link with i as its only user.
func (c *Core) newLink(i *instance, hasPubSub bool) *link {
	l := &link{
		users: []*instance{i}, hasPubSub: hasPubSub,
		refusals: pacing.NewRefusals(), renewedAt: never, nameMovedAt: never, interruptedAt: never,
		peerProcess: peerProcess{knownAt: c.now.Mono, seenAt: never, moves: hello.NewMoves(), replyGate: replyGate{voteReplyGateOpened: never}},
	}
	l.cmd = conn{link: l, dialedAt: never}
	l.pub = conn{link: l, dialedAt: never, pubsub: true}
	c.neededConns += l.connections()
	c.restartClocks(l)
	return l
}

// connections returns how many connections l needs. The daemon reserves a file descriptor for each; see Core.Connections.
func (l *link) connections() int {
	if l.hasPubSub {
		return 2
	}
	return 1
}

// joinPeerLink attaches p to the link of its run ID, and creates that link if necessary. Sharing means that two
// Sentinels need one connection and one PING stream, however many masters they monitor.
//
// Rule: B-121.
func (c *Core) joinPeerLink(p *peer) {
	l, ok := c.peerLink[p.runID]
	if !ok {
		l = c.newLink(&p.instance, false)
		c.peerLink[p.runID] = l
	} else {
		invariant.That(!l.isDropped && l.users[0].runID == p.runID, "B-121", "peer %s shares a link that is closed or belongs to another peer", p.runID)
		l.users = append(l.users, &p.instance)
		c.downAfterChanged(l)
	}
	p.link = l
}

// leaveLink removes i from its link, and closes the link if i was its last user.
//
// Rule: B-122.
func (c *Core) leaveLink(i *instance) {
	l := i.link
	l.cachedDownAfter = 0
	if i.sdown {
		l.sdownUsers--
	}
	if i.kind == kindPeer {
		l.deliveries.Drop(i.of.name) // other masters may still use the link
	}
	k := slices.Index(l.users, i)
	invariant.That(k >= 0, "B-122", "%s leaves a link that it does not use", i.name)
	// Copy the slice, because a caller may be iterating over the old one and must not skip a user.
	l.users = append(l.users[:k:k], l.users[k+1:]...)
	if len(l.users) > 0 {
		return
	}
	c.discardLink(l)
	if i.kind == kindPeer && c.peerLink[i.runID] == l {
		delete(c.peerLink, i.runID)
	}
}

// transferLink transfers l to i during a master switch. The connections stay open, so that the server is monitored without a
// gap. The ping clocks restart, which sends a PING immediately.
func (c *Core) transferLink(i *instance, l *link) {
	l.users = []*instance{i}
	l.cachedDownAfter, l.sdownUsers, l.formerMaster = 0, 0, ""
	i.link = l
	// A peer's hello may name the same host at a newer IP than this link was dialled to.
	if l.cmd.state != connClosed && l.cmd.ip != i.addr.IP {
		c.closeLink(l)
	}
	c.resolveAgain(i)
	c.restartClocks(l)
	// Attempts made for the previous user must not delay the connection to a new master (W-27).
	c.allowDialNow(&l.cmd)
	c.allowDialNow(&l.pub)
}

// discardLink closes and unschedules a link that has no more users. It may be called twice.
func (c *Core) discardLink(l *link) {
	c.closeLink(l)
	if !l.isDropped {
		c.neededConns -= l.connections()
		invariant.That(c.neededConns >= 0, "S2.10", "the connection count is negative")
	}
	c.unschedule(l)
}

// setPubSub adds or removes the Pub/Sub connection of l. In a cluster, a PUBLISH reaches every node, so only a few
// nodes need one.
//
// Rule: CL-8.
func (c *Core) setPubSub(l *link, on bool) {
	if l.hasPubSub == on {
		return
	}
	c.neededConns -= l.connections()
	l.hasPubSub = on
	c.neededConns += l.connections()
	if !on {
		c.closeConn(&l.pub)
	}
	c.touch(l)
	for _, i := range l.users {
		c.touch(i) // only a link with Pub/Sub batches INFO and hellos with PING
	}
}

// disconnected reports whether l lacks a connection that it needs. One that is still opening counts as present.
func (l *link) disconnected() bool {
	return l.cmd.state == connClosed || l.hasPubSub && l.pub.state == connClosed
}

// act does the link's timed work. It closes connections before it opens any, so that one step can replace them.
func (l *link) act(c *Core) {
	if l.users[0].kind == kindPeer {
		if c.removeDuplicates(l); l.isDropped { // a dead peer entry at this Sentinel's own address is removed
			return
		}
	}
	c.watchName(l) // repeats the DNS lookup, to notice a move
	c.closeStale(l)
	c.checkPause(l) // replaces a command connection that CLIENT PAUSE has blocked behind a hello
	c.checkHost(l)  // checks whether an unresponsive master's host still acknowledges TCP data
	c.dialIfDue(l, &l.cmd)
	c.dialIfDue(l, &l.pub)
	if l.pingDue(c) <= c.now.Mono {
		c.ping(l)
		c.sendAhead(l) // an INFO or hello that is due soon shares the packet
	}
}

// due returns when the scheduler must next call act: for a PING, a dial, a stale connection, or a pause or host check.
func (l *link) due(c *Core) time.Duration {
	return min(l.pingDue(c), c.dialDue(&l.cmd), c.dialDue(&l.pub), l.cmdStaleDue(c), l.pubStaleDue(c), l.pauseCheckDue(), c.hostCheckDue(l))
}

// linkTable indexes the open connections and the shared links.
type linkTable struct {
	conns       map[LinkID]*conn
	peerLink    map[string]*link // by the peer's run ID (B-121)
	lastLink    LinkID           // the last ID that was allocated
	neededConns int              // how many connections all links need, open or not
	localErrors connerr.LocalErrors
	hostProbes  map[LinkID]*link // probe connections, each with the link whose host it tests
}

func newLinkTable() linkTable {
	return linkTable{conns: map[LinkID]*conn{}, peerLink: map[string]*link{}, hostProbes: map[LinkID]*link{}}
}

// nextLinkID allocates the ID of a new connection.
func (t *linkTable) nextLinkID() LinkID {
	t.lastLink++
	return t.lastLink
}

// attachNewLink gives a server a link of its own. A cluster node starts without a Pub/Sub connection, because a PUBLISH
// reaches every node. setPubSub later adds one on two nodes of the cluster.
func (c *Core) attachNewLink(i *instance) { i.link = c.newLink(i, i.of.shard == nil) }

// changeAddr moves an instance to another address and binds it to that host name. Lookups of that name then update its IP.
func (c *Core) changeAddr(i *instance, addr replication.Addr) {
	i.addr = addr
	c.bindName(i)
}

// noteMasterOffset records the replication offset in the master's first INFO after MISCONF. The master rejects writes from
// then on, but hellos and pings still raise its offset. A failover therefore compares the replicas with this one instead.
func (l *link) noteMasterOffset(offset int64) {
	if l.failure.RejectsWrites() && l.failure.Offset == 0 {
		l.failure.Offset = offset
	}
}

// countSDown counts a user of the link that has entered or left SDOWN. A peer's link is shared by all masters, and the count
// saves a scan of its users at every PING reply.
func (l *link) countSDown(down bool) {
	if down {
		l.sdownUsers++
	} else {
		l.sdownUsers--
	}
	invariant.That(l.sdownUsers >= 0 && l.sdownUsers <= len(l.users), "B-311", "the down count of a link is out of range")
}
