package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/reach"
	"gosentinel/replication"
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
	l := &link{
		users: []*instance{i}, dual: dual,
		refusedAt: never, renewedAt: never, movedAt: never, interruptedAt: never,
		peerProcess: peerProcess{knownAt: c.now.Mono, seenAt: never, accusedAt: never, namedAt: never, replyGate: replyGate{voteReplyGateOpened: never}},
	}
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

// linkTable indexes the open connections and the shared links.
type linkTable struct {
	conns      map[LinkID]*conn
	peerLink   map[string]*link // the link to a peer by run id (B-121)
	lastLink   LinkID
	linked     int              // connections that there should be
	unseenTold time.Duration    // when it was last said that one cannot be tried; never
	hostProbes map[LinkID]*link // each with the link whose host it tests
}

func newLinkTable() linkTable {
	return linkTable{conns: map[LinkID]*conn{}, peerLink: map[string]*link{}, hostProbes: map[LinkID]*link{}, unseenTold: never}
}

// nextLinkID allocates the ID of a new connection.
func (t *linkTable) nextLinkID() LinkID {
	t.lastLink++
	return t.lastLink
}

// attachNewLink gives a server a link of its own. Only servers outside a cluster have a Pub/Sub connection.
func (c *Core) attachNewLink(i *instance) { i.link = c.newLink(i, i.of.shard == nil) }

// changeAddr moves an instance to another address and binds it to that host name.
func (c *Core) changeAddr(i *instance, addr replication.Addr) {
	i.addr = addr
	c.bindName(i)
}

// noteMasterOffset records the replication offset in the master's first INFO after MISCONF.
func (l *link) noteMasterOffset(offset int64) {
	if l.failure.RejectsWrites() && l.failure.Offset == 0 {
		l.failure.Offset = offset
	}
}

// countDown counts a user of the link that has entered or left SDOWN.
func (l *link) countDown(down bool) {
	if down {
		l.downs++
	} else {
		l.downs--
	}
	invariant.That(l.downs >= 0 && l.downs <= len(l.users), "B-311", "the down count of a link is out of range")
}
