package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// This file gathers the evidence for package identity, which keeps the master of another group from being reconfigured.
// Addresses are reused, so such a master can appear at a replica's address, and making it a replica would erase its data.
// A claim is a hello in which another group's Sentinel names a server as its master. A member is a server of this group.
//
// Rule: G-64, G-65.

// updateIdentity updates the evidence on r's membership after an INFO reply. An unknown master is logged once. With
// GuardForeign, it is not reconfigured for two hello periods, so that another group's Sentinels have time to claim it.
//
// Rule: G-64.
func (c *Core) updateIdentity(r *replica) {
	if r.role == replication.Replica && r.followsAddr(r.of.addr) {
		r.identity.MemberRunID = r.runID // this process stays a member even if its role changes
	}
	isUnknownMaster := r.role == replication.Master && !c.isMember(r)
	if r.identity.ObserveRole(isUnknownMaster, c.now.Mono) {
		c.logLine(event.LevelNotice, fmt.Sprintf("%s is an unknown master, so this Sentinel does not reconfigure it yet (run ID %s)", r.describe(c), r.info.RunID))
	}
	c.noteReusedAddress(r)
	c.updateReadOnlyPeriod(r)
}

// isMember reports whether there is evidence that the server at r's address belongs to the group.
//
// Rule: G-64.
func (c *Core) isMember(r *replica) bool {
	return r.identity.WasMasterRecently(c.now.Mono) || r.sharesGroupData()
}

// sharesGroupData reports whether r's run ID or replication IDs show that it belongs to the group.
func (r *replica) sharesGroupData() bool {
	m, in := r.of, &r.info
	if r.identity.MemberRunID != "" && r.identity.MemberRunID == r.runID {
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
	r.identity.Claims.Add(h.RunID, c.now.Mono)
	c.updateReadOnlyPeriod(r)
}

// updateReadOnlyPeriod applies an INFO or a claim to the time until which r must not be reconfigured. Claims on a member
// of the group do not count.
func (c *Core) updateReadOnlyPeriod(r *replica) {
	heedsClaims := len(r.identity.Claims) > 0 && !c.isMember(r)
	r.identity.UpdateReadOnlyPeriod(heedsClaims, c.params.PublishPeriod)
	c.touch(&r.instance)
}

// readOnlyUntil is the time until which r receives only read-only queries. There is no end if SENTINEL FORGET has removed r,
// because the operator may have reused the server, or if an unrelated server is known to have its address.
//
// Rule: G-64, G-65, SY-8.
func (r *replica) readOnlyUntil() time.Duration {
	if r.of.isForgotten(r.addr) || r.identity.IsReused {
		return farAway
	}
	if !r.of.options.GuardForeign {
		return never // a time in the past, so there is no restriction
	}
	return r.identity.ReadOnlyUntil()
}

// mustNotReconfigure reports whether r may receive only read-only queries.
func (c *Core) mustNotReconfigure(r *replica) bool { return c.now.Mono < r.readOnlyUntil() }

// isOutsideGroup reports whether r is known to be outside the group, so that its data does not count. It has been
// forgotten, an unrelated server has its address, or another group's Sentinels claim it.
func (c *Core) isOutsideGroup(r *replica) bool {
	if r.of.isForgotten(r.addr) || r.identity.IsReused {
		return true
	}
	return c.mustNotReconfigure(r) && r.identity.IsClaimed(c.now.Mono)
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
	if slices.ContainsFunc(m.peers, func(p *peer) bool { return p.addr.Same(at) }) {
		return false
	}
	// If the master is down and no peer is usable, this hello may be the only way to find the new master.
	return !m.sdown || c.usableSentinels(m) > 1
}

// noteReusedAddress checks whether an unrelated server runs at the address of a replaced one, which is assumed if the group
// has expected-replicas without r (isSurplus). Making it a replica would erase its data, so the result is saved and outlasts
// a later shortage of replicas.
func (c *Core) noteReusedAddress(r *replica) {
	hasOtherData := r.isStray() && !r.sharesGroupData() // stray: it is a master, or follows another server
	isUnrelated := hasOtherData && (r.role == replication.Master || c.sourceOf(&r.instance) == bestcopy.Outside)
	isReused := isUnrelated && (r.identity.IsReused || c.isSurplus(r))
	if isReused != r.identity.IsReused {
		r.identity.IsReused = isReused
		c.markMasterChanged(r.of)
	}
}
