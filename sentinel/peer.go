package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// introduce finds the peer that sent h, or makes it known; nil if it cannot be.
// An address where a peer answers by its own run id is nobody else's. Elsewhere
// the latest claim replaces the one before, and counts as that did; of other
// masters it says nothing.
//
// Rule: B-430, E-6.
func (c *Core) introduce(m *master, h hello.Message, from *instance) *peer {
	at, ok := c.addressAsKnown(h.IP, h.Port)
	p := m.findPeer(h.RunID)
	switch {
	// A hello of a known peer is good for the rest of what it says.
	case !ok:
		return p
	case p != nil && p.addr.Same(at):
		p.claim, p.link.namedAt = claimed{}, c.now.Mono
		return p
	case p != nil:
		c.hearMove(m, p, h, at, from)
		return p
	}
	return c.admit(m, h, at, from)
}

// admit makes a peer known, in the place of one that is known at its address,
// or, when there are too many, of one that nothing is known of. Nothing of what
// is refused is looked up or remembered.
//
// Rule: B-430, E-6.
func (c *Core) admit(m *master, h hello.Message, at replication.Addr, from *instance) *peer {
	var replaced *peer
	if k := slices.IndexFunc(m.peers, func(other *peer) bool { return other.addr.Same(at) }); k >= 0 {
		replaced = m.peers[k]
	}
	switch {
	// Who answers by its own run id holds the address, whatever anybody says.
	case replaced != nil && replaced.proven():
		c.dropHello(&h, from, "another Sentinel replies at its address")
		return nil
	case replaced == nil && len(m.peers) >= maxPeers:
		replaced = c.dispensable(m)
		if replaced == nil {
			c.dropHello(&h, from, "the limit of known Sentinels has been reached")
			return nil
		}
	}
	// Each new peer is an event, a write and a connection: strangers must not make
	// thousands of them.
	if !m.admitted.Take(c.now.Mono, time.Second, peerBurst) {
		c.dropHello(&h, from, "new Sentinels are appearing too quickly")
		return nil
	}
	addr, ok := c.address(h.IP, h.Port)
	if !ok {
		return nil
	}
	// A majority must not shrink because one name takes the place of another.
	vouched := false
	switch {
	case replaced == nil:
	case replaced.addr.Same(at):
		vouched = replaced.vouched
		c.event(event.SentinelInvalidAddr, &replaced.instance, "")
		c.removePeer(replaced)
	default:
		c.logLine(event.LevelNotice, replaced.describe(c)+" removed: it never replied, and the limit of known Sentinels has been reached")
		c.removePeer(replaced)
	}
	p := c.newPeer(m, addr, h.RunID)
	p.vouched = p.vouched || vouched
	c.event(event.Sentinel, &p.instance, "")
	c.tellMaintenance(p)
	c.changeMaster(m)
	c.touch(&m.node)
	return p
}

const (
	// maxPeers bounds the Sentinels of one master: far more than any has.
	maxPeers = 128
	// peerBurst is how many Sentinels of a master become known at once; then one
	// a second.
	peerBurst = 64
)

// dispensable is the peer that a new one may replace when there are too many:
// one that nobody has ever answered for, and that has not been heard of for
// three publish periods; of several the one silent the longest. nil = none.
//
// Rule: W-28, E-6.
func (c *Core) dispensable(m *master) *peer {
	var oldest *peer
	for _, p := range m.peers {
		isUnused := !p.vouched && !p.connected() && c.now.Mono-p.heardAt > 3*c.params.PublishPeriod
		if isUnused && (oldest == nil || p.heardAt < oldest.heardAt) {
			oldest = p
		}
	}
	return oldest
}

// claimed is an address that hellos give a peer which is known at another; the
// zero value is none.
type claimed struct {
	host  string
	port  int
	since time.Duration // it alone was claimed since
}

// hearMove takes the claim that p is at another address than the one known. Who
// answers by its own run id where it is known does not move because it is said
// once on a channel, where anybody may say so: its own hellos would say so for
// longer than it keeps silent. Else the latest claim counts, but each move is
// an event and a write.
//
// Rule: B-430, E-6, W-28.
func (c *Core) hearMove(m *master, p *peer, h hello.Message, at replication.Addr, from *instance) {
	// Noted even where the move is refused: it may turn out to be the only claim for long enough.
	if p.claim.host != h.IP || p.claim.port != h.Port {
		p.claim = claimed{h.IP, h.Port, c.now.Mono}
	}
	isOnChannel := from != nil
	bucket := &p.link.moves[0]
	if !isOnChannel {
		bucket = &p.link.moves[1] // a flood on the channels must not block a move that the peer sends directly
	}
	// All masters share the link, so its first user has the address that the proof is about.
	if p.proven() && isOnChannel && !at.Same(p.link.users[0].addr) {
		steady := 3 * c.params.PublishPeriod / 2 // a peer that has not moved sends a hello in this time
		isNewClaim := c.now.Mono-p.claim.since < steady
		isContradicted := c.now.Mono-p.link.namedAt < steady
		if isNewClaim || isContradicted {
			return
		}
	} else if !bucket.Take(c.now.Mono, time.Second, moveBurst) {
		return
	}
	addr, ok := c.address(h.IP, h.Port)
	if !ok || addr.IP == "" && p.proven() {
		return // whoever answers is not left for a name that may not resolve: the next hello moves it
	}
	p.claim = claimed{}
	e := c.about(&m.instance, fmt.Sprintf(" ip %s port %d for %s", h.IP, h.Port, h.RunID))
	e.RunID = h.RunID
	c.say(event.SentinelAddressSwitch, e, m)
	c.movePeer(m, p, addr)
}

// moveBurst is how many moves of a peer are taken from hellos at once; then one
// a second.
const moveBurst = 2

// movePeer gives a peer its new address, under every master that knows it.
func (c *Core) movePeer(m *master, p *peer, addr replication.Addr) {
	// Read before the loop gives all the new address.
	otherMasters, isNewAddress := 0, !p.link.users[0].addr.Same(addr)
	for _, user := range p.link.users {
		invariant.That(user.runID == p.runID, "B-121", "moving a link that another peer uses")
		c.changeAddr(user, addr)
		user.peer.hello = "" // its repetition is none: it tells another address
		// Somebody may have been there and not answered in time, so it goes on counting (E-6).
		user.peer.vouched = user.peer.vouched || p.link.unanswered(c)
		c.changeMaster(user.of)
		c.touch(&user.of.node) // whom it shared its old address with, or shares the new one, has a vote or none
		if user.of != m {
			otherMasters++
		}
	}
	p.link.namedAt = c.now.Mono
	// What was learnt of the process at the old address says nothing of this one.
	if isNewAddress {
		p.link.proof, p.link.identified = proofNone, false
		c.renewLink(p.link)
		c.restartClocks(p.link)
	}
	if otherMasters > 0 {
		c.event(event.SentinelAddressUpdate, &p.instance,
			fmt.Sprintf(" %d additional matching instances", otherMasters))
	}
}

// removePeer forgets p; its run id may be known under other masters still.
func (c *Core) removePeer(p *peer) {
	m := p.of
	invariant.That(m.findPeer(p.runID) == p, "B-430", "removing unknown peer %s of %s", p.runID, m.name)
	m.unlistPeer(p)
	// Failed holds known peers only: one that comes back begins with its rank (E-11).
	m.election.forgetCandidate(quorum.RunID(p.runID))
	m.ballot.ForgetAsk(quorum.RunID(p.runID))
	c.retire(&p.instance)
	c.changeMaster(m)
	c.touch(&m.node)
}

// countPeersThat counts the peers of m that satisfy a condition.
func (m *master) countPeersThat(matches func(*peer) bool) (count int) {
	for _, p := range m.peers {
		if matches(p) {
			count++
		}
	}
	return count
}
