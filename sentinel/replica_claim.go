package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// An address changes hands: where a replica of ours was, the master of another group
// may be today. To make that a replica of ours would wipe its data, and our hellos
// would tell its Sentinels of our master. So a master that appears where a replica
// was, and is nobody we know, is left alone for a moment; and as long as several
// Sentinels that are none of ours name it as their master.
//
// Rule: G-64, G-65.

// masterLately is x.
const masterLately = 10 * time.Minute

// identity is what tells whether a replica is the instance that we knew. The zero
// value knows nothing.
type identity struct {
	member    string        // the run id that it had while it followed our master, or was it
	masterAt  time.Duration // when it was our master last; 0 = it was not
	strangeAt time.Duration // since when it is a master that we do not know; 0 = it is not
	claims    hello.Claims
	isReused  bool // see noteReusedAddress

	claimedUntil, aloneUntil time.Duration // as last judged
}

// strangerClaim records a hello in which an unknown Sentinel names a server as its master.
type strangerClaim struct {
	by string // run ID
	at time.Duration
}

// recognise takes what r says of itself.
//
// Rule: G-64.
func (c *Core) recognise(r *replica) {
	m, in := r.of, &r.info
	switch {
	case r.role == replication.Replica && r.followsAddr(m.addr):
		r.identity.member, r.identity.strangeAt = r.runID, 0
	case r.role != replication.Master || c.isMember(r):
		r.identity.strangeAt = 0
	case r.identity.strangeAt == 0:
		r.identity.strangeAt = max(c.now.Mono, 1)
		c.logLine(event.LevelNotice, fmt.Sprintf("%s is an unknown master, so this Sentinel does not reconfigure it yet (run ID %s)", r.describe(c), in.RunID))
	}
	c.noteReusedAddress(r)
	c.judgeClaims(r)
}

// isMember reports whether something speaks for r being the instance that it was.
//
// Rule: G-64.
func (c *Core) isMember(r *replica) bool {
	return c.wasMasterLately(r) || r.sharesGroupData()
}

func (c *Core) wasMasterLately(r *replica) bool {
	return r.identity.masterAt > 0 && c.now.Mono-r.identity.masterAt < masterLately
}

// sharesGroupData reports whether r's run ID or replication IDs show that it belongs to the group.
func (r *replica) sharesGroupData() bool {
	m, in := r.of, &r.info
	if r.identity.member != "" && r.identity.member == r.runID {
		return true
	}
	for _, id := range []string{in.ReplID, in.ReplID2} {
		if id == "" || id == replication.NoReplID {
			continue
		}
		if id == m.info.ReplID || id == m.info.ReplID2 || m.isGroupReplID(id) {
			return true
		}
	}
	return false
}

// hearClaim notes that a hello, heard on the channel of a replica from nobody whom we
// know, names that one as a master, or the one that it follows.
//
// Rule: G-65.
func (c *Core) hearClaim(h *hello.Message, from *instance) {
	if from == nil || from.replica == nil || c.peerLink[h.RunID] != nil {
		return
	}
	r := from.replica
	at, ok := c.addressAsKnown(h.MasterIP, h.MasterPort)
	if !ok || at.Same(r.of.addr) {
		return
	}
	if !at.Same(r.addr) && !r.followsAddr(at) {
		return // the hello is about a group that r does not belong to
	}
	r.identity.claims.Add(h.RunID, c.now.Mono)
	c.judgeClaims(r)
}

// judgeClaims takes anew till when r is to be left alone: several others claim it, or
// it is a master that nobody knows. What speaks for r is looked at here, when it or
// somebody says something about it, and counts till the next time.
//
// Rule: G-64, G-65.
func (c *Core) judgeClaims(r *replica) {
	id := &r.identity
	id.claimedUntil = never
	if at, ok := id.claims.ConfirmedAt(); ok && !c.isMember(r) {
		id.claimedUntil = at + 3*c.params.PublishPeriod
	}
	id.aloneUntil = id.claimedUntil
	if id.strangeAt > 0 {
		id.aloneUntil = max(id.aloneUntil, id.strangeAt+2*c.params.PublishPeriod)
	}
	c.touch(&r.instance)
}

// aloneUntil is the time until which r receives only read-only queries.
//
// Rule: G-64, G-65, SY-8.
func (r *replica) aloneUntil() time.Duration {
	if r.of.isForgotten(r.addr) || r.identity.isReused {
		return farAway
	}
	if !r.of.options.GuardForeign {
		return never
	}
	return r.identity.aloneUntil
}

// leavesAlone reports whether r may receive only read-only queries.
func (c *Core) leavesAlone(r *replica) bool { return c.now.Mono < r.aloneUntil() }

// disowns reports whether r is known to be outside the group, so that its data does not count.
func (c *Core) disowns(r *replica) bool {
	if r.of.isForgotten(r.addr) || r.identity.isReused {
		return true
	}
	return c.leavesAlone(r) && c.now.Mono < r.identity.claimedUntil
}

// isStranger reports whether the hello of a Sentinel that is no peer of m is to be
// dropped: it names another master, and nothing shows that it is of our group. Our
// hellos go where it listens, so that one of ours that is only behind learns of our
// configuration and comes back with it.
//
// Rule: G-63.
func (c *Core) isStranger(m *master, h *hello.Message, from *instance) bool {
	// What is heard on the master's own channel, or is told to us, is said to those who watch it.
	if !m.options.GuardForeign || from == nil || from.kind != kindReplica || m.findPeer(h.RunID) != nil {
		return false
	}
	if at, ok := c.addressAsKnown(h.MasterIP, h.MasterPort); ok && (at.Same(m.addr) || at.Same(m.current())) {
		return false
	}
	at, _ := c.addressAsKnown(h.IP, h.Port)
	for _, p := range m.peers {
		if p.addr.Same(at) {
			return false
		}
	}
	// With nobody to ask, anybody who knows of a master is welcome.
	return !m.sdown || c.usable(m) > 1
}

// noteReusedAddress checks whether an unrelated server runs at the address of a replaced one. Making it
// a replica would erase its data, so the result outlasts a later shortage of replicas.
func (c *Core) noteReusedAddress(r *replica) {
	hasOtherData := r.stray() && !r.sharesGroupData()
	isUnrelated := hasOtherData && (r.role == replication.Master || c.sourceOf(&r.instance) == bestcopy.Outside)
	isReused := isUnrelated && (r.identity.isReused || c.isSurplus(r))
	if isReused != r.identity.isReused {
		r.identity.isReused = isReused
		c.changeMaster(r.of)
	}
}

// markReused records that an unrelated server is known to use the replica's address.
func (id *identity) markReused() { id.isReused = true }
