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
	"gosentinel/sentinel/internal/ratelimit"
)

// A peer is proven if it is up and has returned its own run ID to SENTINEL MYID on the current connection, and refuted if
// the reply was another ID. An established peer stays a voter, which counts toward the majority, even if it is refuted.

// findOrAddPeer returns the peer that sent h, after adding or moving it if necessary. It returns nil if the sender is
// unknown and cannot be added. from is the server whose channel carried h, or nil for a hello sent directly.
//
// Rule: B-430, E-6.
func (c *Core) findOrAddPeer(m *master, h hello.Message, from *instance) *peer {
	at, ok := c.cachedAddress(h.IP, h.Port)
	p := m.findPeer(h.RunID)
	switch {
	// The address is unusable, but the rest of a known peer's hello still counts.
	case !ok:
		return p
	case p != nil && p.addr.Same(at):
		p.claim = hello.AddressClaim{} // a hello with the known address cancels a pending move
		p.link.moves.RecordCurrent(c.now.Mono)
		return p
	case p != nil:
		c.handlePeerMove(m, p, h, at, from)
		return p
	}
	return c.addPeerFromHello(m, h, at, from)
}

// addPeerFromHello adds the sender of h as a peer at the address at, and returns it, or nil if it drops the hello. The new peer
// replaces an unproven one at that address or, at the limit, one that has never replied. A dropped hello causes no
// name lookup and leaves no state, because any client that may publish can forge one.
//
// Rule: B-430, E-6.
func (c *Core) addPeerFromHello(m *master, h hello.Message, at replication.Addr, from *instance) *peer {
	var replaced *peer
	if k := slices.IndexFunc(m.peers, func(other *peer) bool { return other.addr.Same(at) }); k >= 0 {
		replaced = m.peers[k]
	}
	switch {
	// A reply to MYID is stronger evidence than a hello.
	case replaced != nil && replaced.proven():
		c.dropHello(&h, from, "another Sentinel replies at its address")
		return nil
	case replaced == nil && len(m.peers) >= maxPeers:
		replaced = c.evictablePeer(m)
		if replaced == nil {
			c.dropHello(&h, from, "the limit of known Sentinels has been reached")
			return nil
		}
	}
	// Each new peer costs an event, a disk write and a connection, so forged hellos must not add thousands.
	if !m.newPeerLimit.Take(c.now.Mono, time.Second, ratelimit.PeerBurst) {
		c.dropHello(&h, from, "new Sentinels are appearing too quickly")
		return nil
	}
	addr, ok := c.addressOrLookup(h.IP, h.Port)
	if !ok {
		return nil
	}
	// The new peer inherits the voter status of the one at its address, so that a forged hello cannot lower the
	// majority.
	vouched := false
	switch {
	case replaced == nil:
	case replaced.addr.Same(at):
		vouched = replaced.isEstablished
		c.event(event.SentinelInvalidAddr, &replaced.instance, "")
		c.removePeer(replaced)
	default:
		c.logLine(event.LevelNotice, replaced.describe(c)+" removed: it never replied, and the limit of known Sentinels has been reached")
		c.removePeer(replaced)
	}
	p := c.newPeer(m, addr, h.RunID)
	p.isEstablished = p.isEstablished || vouched
	c.event(event.Sentinel, &p.instance, "")
	c.sendMaintenance(p)
	c.markMasterChanged(m)
	c.touch(&m.node)
	return p
}

// maxPeers limits the peers of one master. Real groups are far smaller.
const maxPeers = 128

// evictablePeer returns the peer that a new one may replace at the limit, or nil. Only a peer with no evidence of being
// a real Sentinel qualifies, because removing a real voter would lower the majority. It must also be disconnected and
// have sent no hello for three publish periods. The one with the oldest hello is chosen.
//
// Rule: W-28, E-6.
func (c *Core) evictablePeer(m *master) *peer {
	var oldest *peer
	for _, p := range m.peers {
		isUnused := !p.isEstablished && !p.connected() && c.now.Mono-p.helloReceivedAt > 3*c.params.PublishPeriod
		if isUnused && (oldest == nil || p.helloReceivedAt < oldest.helloReceivedAt) {
			oldest = p
		}
	}
	return oldest
}

// handlePeerMove handles a hello that announces a new address for p. Any client can forge one on a server's channel, so
// that moves a proven peer only after 1.5 publish periods without another address. Other moves are only rate-limited.
//
// Rule: B-430, E-6, W-28.
func (c *Core) handlePeerMove(m *master, p *peer, h hello.Message, at replication.Addr, from *instance) {
	// All masters share the link, so its first user has the address that the proof is about.
	leavesProof := p.proven() && !at.Same(p.link.users[0].addr)
	move := hello.Move{Host: h.IP, Port: h.Port, IsOnChannel: from != nil, LeavesProof: leavesProof}
	if !p.link.moves.Admit(move, &p.claim, c.now.Mono, c.params.PublishPeriod) {
		return
	}
	addr, ok := c.addressOrLookup(h.IP, h.Port)
	if !ok || addr.IP == "" && p.proven() {
		return // a working address is not given up for an unresolved name; the next hello retries
	}
	p.claim = hello.AddressClaim{}
	e := c.instanceEvent(&m.instance, fmt.Sprintf(" ip %s port %d for %s", h.IP, h.Port, h.RunID))
	e.RunID = h.RunID
	c.publishEvent(event.SentinelAddressSwitch, e, m)
	c.movePeer(m, p, addr)
}

// movePeer changes p's address under every master that knows p, because those entries share one link.
func (c *Core) movePeer(m *master, p *peer, addr replication.Addr) {
	// The old address must be compared before the loop overwrites it.
	otherMasters, isNewAddress := 0, !p.link.users[0].addr.Same(addr)
	for _, user := range p.link.users {
		invariant.That(user.runID == p.runID, "B-121", "moving a link that another peer uses")
		c.changeAddr(user, addr)
		user.peer.hello = "" // a repetition would name the old address, so it must be processed in full
		// A real Sentinel may be unresponsive at the old address. It must stay a voter even if the new one is refuted.
		user.peer.isEstablished = user.peer.isEstablished || p.link.isUnidentifiedAndUnresponsive(c)
		c.markMasterChanged(user.of)
		c.touch(&user.of.node) // peers at the old or new address may gain or lose their vote
		if user.of != m {
			otherMasters++
		}
	}
	p.link.moves.RecordCurrent(c.now.Mono)
	// The identity and the reply times of the process at the old address do not apply to the new one.
	if isNewAddress {
		p.link.identity.Forget()
		c.reconnectLink(p.link)
		c.restartClocks(p.link)
	}
	if otherMasters > 0 {
		c.event(event.SentinelAddressUpdate, &p.instance,
			fmt.Sprintf(" %d additional matching instances", otherMasters))
	}
}

// removePeer removes p from its master. Other masters keep their own entries for the same Sentinel.
func (c *Core) removePeer(p *peer) {
	m := p.of
	invariant.That(m.findPeer(p.runID) == p, "B-430", "removing unknown peer %s of %s", p.runID, m.name)
	m.unlistPeer(p)
	// Per-candidate state is kept only for known peers, which bounds it. A peer that returns has its normal rank.
	m.election.ForgetCandidate(quorum.RunID(p.runID))
	m.ballot.ForgetAsk(quorum.RunID(p.runID))
	c.stopMonitoring(&p.instance)
	c.markMasterChanged(m)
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
