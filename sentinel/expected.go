package sentinel

import (
	"cmp"
	"time"

	"gosentinel/internal/rules/roster"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/census"
	"gosentinel/sentinel/internal/identity"
)

// This file gathers the facts for package roster, which applies expected-sentinels and expected-replicas. With these counts,
// a dead member is removed automatically once it has been replaced. IsReused marks a replica's address at which an
// unrelated server now runs. Such a server is not reconfigured, because making it a replica would erase its data.
//
// Rule: E-71, E-72, E-73.

// expectedSentinels returns the configured number of Sentinels, or 0 if there is none. Synchronous mode ignores the
// setting, because it keeps its own membership.
func (m *master) expectedSentinels() int {
	if m.options.ExpectedSentinels == 0 || m.wantsSync() {
		return 0
	}
	return m.options.ExpectedSentinels
}

// forgetAfter returns how long an instance must be down before it is removed. The default is applied here because an
// embedding program may not derive its options from conf.DefaultOptions.
func (m *master) forgetAfter() time.Duration {
	return cmp.Or(m.options.ForgetAfter, roster.DefaultForgetAfter)
}

// requestRoster requests p's peer list after each hello if expected-sentinels is set. A peer that is down here stays while a
// healthy peer lists it as up, so that two Sentinels that are partitioned only from each other do not remove each other.
func (c *Core) requestRoster(p *peer) {
	if p.of.expectedSentinels() == 0 || !p.connected() || p.link.isFull() {
		return
	}
	if cn := &p.link.cmd; p.roster.ClaimRequest(census.Conn(cn.id)) {
		c.sendNow(cn, pending{kind: sendRosterQuery, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
	}
}

// rosterReply stores p's reply to requestRoster, and has the master evaluated again, because a peer may now be removable.
func (c *Core) rosterReply(p *peer, v resp.Value, askedAt time.Duration) {
	if p.roster.Receive(v, census.Conn(p.link.cmd.id), askedAt) {
		c.touch(&p.of.node)
	}
}

// rosterPeer collects the facts about p that decide whether it, or another peer, may be removed. A displaced peer is one at
// whose address another process replies. It need not become SDOWN, so only its last hello shows how long it has been dead.
// Reaches holds the Sentinels that p lists as up; see requestRoster.
func (c *Core) rosterPeer(p *peer) roster.Peer {
	now := c.now.Mono
	facts := roster.Peer{
		ID: p.runID, IsDisplaced: p.isDisplaced(), Reaches: p.roster.Reaches,
		IsHealthy:      p.connected() && c.confirmsConfiguration(p),
		HasCurrentList: p.roster.IsCurrent(census.Conn(p.link.cmd.id), now),
	}
	switch {
	case p.isDisplaced():
		facts.DeadFor = now - p.helloReceivedAt
	case p.sdown:
		facts.DeadFor = now - max(p.helloReceivedAt, p.sdownSince)
	}
	return facts
}

// doubtsExpectedSentinels reports whether expected-sentinels may be a typo: fewer Sentinels are known, and no majority of that
// number is reachable. Such a Sentinel reports only the known voters to proxies, so that the typo does not stop them.
// It also grants no lease, which keeps the lower number safe if the setting is right and this Sentinel is in a minority.
//
// Rule: E-73.
func (c *Core) doubtsExpectedSentinels(m *master) bool {
	return m.knownVoters() < m.expectedSentinels() && c.usableSentinels(m) < quorum.Majority(m.expectedSentinels())
}

// isReplacedPeer reports whether p is dead and the expected number of other Sentinels is healthy, so that p may be
// removed. The master need not be up, because its failover may be waiting for the smaller majority.
func (c *Core) isReplacedPeer(p *peer) bool {
	m := p.of
	if (!p.sdown && !p.isDisplaced()) || c.inMaintenance(m) {
		return false
	}
	g := roster.Group{Expected: m.expectedSentinels(), ForgetAfter: m.forgetAfter()}
	for _, other := range m.peers {
		g.Peers = append(g.Peers, c.rosterPeer(other))
	}
	return g.MayForget(c.rosterPeer(p))
}

// isSurplus reports whether the group has the expected replicas without r, which is not in sync. r may then be removed if it
// stays down, or marked IsReused if it has unrelated data.
func (c *Core) isSurplus(r *replica) bool {
	m := r.of
	// A declared server would be added again immediately.
	isDeclared := m.options.Servers != "" && !c.isUndeclared(m.options.Servers, r.addr)
	return m.options.ExpectedReplicas > 0 && !isDeclared && !m.wantsSync() && m.replicasInSync() >= m.options.ExpectedReplicas
}

// mayBeFormerMaster reports whether r looks unrelated to the group but may be a former master that has restarted, and
// so shares no ID with the group either. Only an operator can distinguish the two, and it accepts writes meanwhile.
// Any known address counts, because a restarted Sentinel does not know which of them has been the master's.
func (r *replica) mayBeFormerMaster() bool {
	return r.identity.IsReused && r.info.Role != replication.Replica
}

// isAnnounced reports whether clients may be sent to r: its replica-announced setting allows it, and it belongs to the group.
func (r *replica) isAnnounced() bool { return r.info.Announced && !r.identity.IsReused }

// savedFormerMasters returns the value of the former-masters setting for the configuration file. These servers get no
// known-replica line, because a restarted Sentinel could then make them replicas.
func (m *master) savedFormerMasters() string {
	var names []string
	for _, r := range m.replicas {
		if r.mayBeFormerMaster() {
			names = append(names, r.name)
		}
	}
	return identity.FormatFormerMasters(names)
}

// loadFormerMasters resumes monitoring the saved former masters, marked as unrelated so that they are not
// reconfigured.
func (c *Core) loadFormerMasters(m *master) {
	for _, e := range identity.ParseFormerMasters(m.options.FormerMasters) {
		addr, ok := c.addressOrLookup(e.Host, e.Port)
		if ok && !addr.Same(m.addr) && m.findReplica(addr) == nil && len(m.replicas) < maxReplicas {
			c.newReplica(m, addr).identity.MarkReused()
		}
	}
}

// mayForgetReplicas reports whether replicas may be removed automatically. They may not during maintenance, when
// servers are down on purpose, or while another Sentinel may be leading a failover that promotes one of them.
func (c *Core) mayForgetReplicas(m *master) bool {
	peerMayLead := m.ballot.Unfinished(m.configEpoch) && c.now.Mono < m.ballot.CastAt()+m.failoverTimeout
	return !peerMayLead && !c.inMaintenance(m)
}

// isInSync reports whether r replicates from the master and keeps up. INFO from an earlier connection does not count,
// because it may describe another process.
func (r *replica) isInSync() bool {
	hasCurrentInfo := !r.sdown && r.reportedOnThisConnection()
	return hasCurrentInfo && r.role == replication.Replica && r.info.LinkUp && !r.isStray() && !r.of.lags(r)
}

// replicasInSync returns how many replicas count toward expected-replicas.
func (m *master) replicasInSync() (n int) {
	for _, r := range m.replicas {
		if r.isInSync() {
			n++
		}
	}
	return n
}
