package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// Addresses are reused: the master of another group may now run at the address of a replica. Making it a replica would
// erase its data, and this group's hellos would mislead its Sentinels. So an unknown master at a replica's address
// receives only read-only queries for two publish periods, and for as long as two Sentinels of another group claim it.
//
// Rule: G-64, G-65.

// formerMasterGrace is how long a former master counts as a member whatever it reports. After a restart it has a new run
// ID, and may have no replication ID of the group.
const formerMasterGrace = 10 * time.Minute

// identity is the evidence on whether the server at a replica's address belongs to the group. The zero value has none.
type identity struct {
	memberRunID        string        // its run ID when it last replicated from the group's master, or was the master
	masterAt           time.Duration // when it was last the group's master; 0 = never
	unknownMasterSince time.Duration // since when it is an unknown master; 0 = it is not
	claims             hello.Claims
	isReused           bool // see noteReusedAddress

	claimedUntil  time.Duration // until when other Sentinels claim it; see updateReadOnlyPeriod
	readOnlyUntil time.Duration // until when it receives only read-only queries
}

// foreignClaim records a hello in which an unknown Sentinel names a server as its master.
type foreignClaim struct {
	by string // run ID
	at time.Duration
}

// updateIdentity updates the evidence on r's membership after an INFO reply. It starts the waiting time, and logs it once,
// when r turns out to be an unknown master.
//
// Rule: G-64.
func (c *Core) updateIdentity(r *replica) {
	m, in := r.of, &r.info
	switch {
	case r.role == replication.Replica && r.followsAddr(m.addr):
		r.identity.memberRunID, r.identity.unknownMasterSince = r.runID, 0
	case r.role != replication.Master || c.isMember(r):
		r.identity.unknownMasterSince = 0
	case r.identity.unknownMasterSince == 0:
		r.identity.unknownMasterSince = max(c.now.Mono, 1)
		c.logLine(event.LevelNotice, fmt.Sprintf("%s is an unknown master, so this Sentinel does not reconfigure it yet (run ID %s)", r.describe(c), in.RunID))
	}
	c.noteReusedAddress(r)
	c.updateReadOnlyPeriod(r)
}

// isMember reports whether there is evidence that the server at r's address belongs to the group.
//
// Rule: G-64.
func (c *Core) isMember(r *replica) bool {
	return c.wasMasterRecently(r) || r.sharesGroupData()
}

func (c *Core) wasMasterRecently(r *replica) bool {
	return r.identity.masterAt > 0 && c.now.Mono-r.identity.masterAt < formerMasterGrace
}

// sharesGroupData reports whether r's run ID or replication IDs show that it belongs to the group.
func (r *replica) sharesGroupData() bool {
	m, in := r.of, &r.info
	if r.identity.memberRunID != "" && r.identity.memberRunID == r.runID {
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

// recordForeignClaim records a hello of an unknown Sentinel on a replica's channel, if it names that replica, or the server
// that it replicates from, as the master of another group.
//
// Rule: G-65.
func (c *Core) recordForeignClaim(h *hello.Message, from *instance) {
	if from == nil || from.replica == nil || c.peerLink[h.RunID] != nil {
		return
	}
	r := from.replica
	at, ok := c.cachedAddress(h.MasterIP, h.MasterPort)
	if !ok || at.Same(r.of.addr) {
		return
	}
	if !at.Same(r.addr) && !r.followsAddr(at) {
		return // the hello is about a group that r does not belong to
	}
	r.identity.claims.Add(h.RunID, c.now.Mono)
	c.updateReadOnlyPeriod(r)
}

// updateReadOnlyPeriod recomputes until when r must not be reconfigured, because other Sentinels claim it or it is an unknown
// master. The result is cached until the next INFO or claim, so that r's deadlines change only when r is scheduled.
//
// Rule: G-64, G-65.
func (c *Core) updateReadOnlyPeriod(r *replica) {
	id := &r.identity
	id.claimedUntil = never
	if at, ok := id.claims.ConfirmedAt(); ok && !c.isMember(r) {
		id.claimedUntil = at + 3*c.params.PublishPeriod
	}
	id.readOnlyUntil = id.claimedUntil
	if id.unknownMasterSince > 0 {
		id.readOnlyUntil = max(id.readOnlyUntil, id.unknownMasterSince+2*c.params.PublishPeriod)
	}
	c.touch(&r.instance)
}

// readOnlyUntil is the time until which r receives only read-only queries.
//
// Rule: G-64, G-65, SY-8.
func (r *replica) readOnlyUntil() time.Duration {
	if r.of.isForgotten(r.addr) || r.identity.isReused {
		return farAway
	}
	if !r.of.options.GuardForeign {
		return never
	}
	return r.identity.readOnlyUntil
}

// mustNotReconfigure reports whether r may receive only read-only queries.
func (c *Core) mustNotReconfigure(r *replica) bool { return c.now.Mono < r.readOnlyUntil() }

// isOutsideGroup reports whether r is known to be outside the group, so that its data does not count.
func (c *Core) isOutsideGroup(r *replica) bool {
	if r.of.isForgotten(r.addr) || r.identity.isReused {
		return true
	}
	return c.mustNotReconfigure(r) && c.now.Mono < r.identity.claimedUntil
}

// isForeignHello reports whether to drop a hello because it seems to come from another group with the same master name: an
// unknown Sentinel announces another master on a replica's channel. If that Sentinel is only an outdated member of
// this group, it receives this Sentinel's hellos there, and is accepted once it announces the same master.
//
// Rule: G-63.
func (c *Core) isForeignHello(m *master, h *hello.Message, from *instance) bool {
	// A hello on the master's own channel, or one sent directly to this Sentinel, is meant for this group.
	if !m.options.GuardForeign || from == nil || from.kind != kindReplica || m.findPeer(h.RunID) != nil {
		return false
	}
	if at, ok := c.cachedAddress(h.MasterIP, h.MasterPort); ok && (at.Same(m.addr) || at.Same(m.announcedAddr())) {
		return false
	}
	at, _ := c.cachedAddress(h.IP, h.Port)
	for _, p := range m.peers {
		if p.addr.Same(at) {
			return false
		}
	}
	// If the master is down and no peer is usable, this hello may be the only way to find the new master.
	return !m.sdown || c.usableSentinels(m) > 1
}

// noteReusedAddress checks whether an unrelated server runs at the address of a replaced one. Making it
// a replica would erase its data, so the result outlasts a later shortage of replicas.
func (c *Core) noteReusedAddress(r *replica) {
	hasOtherData := r.isStray() && !r.sharesGroupData()
	isUnrelated := hasOtherData && (r.role == replication.Master || c.sourceOf(&r.instance) == bestcopy.Outside)
	isReused := isUnrelated && (r.identity.isReused || c.isSurplus(r))
	if isReused != r.identity.isReused {
		r.identity.isReused = isReused
		c.markMasterChanged(r.of)
	}
}

// markReused records that an unrelated server is known to use the replica's address.
func (id *identity) markReused() { id.isReused = true }
