package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/hello"
)

// A seed is a master that is known only from the configuration file. This file collects the facts of a bestcopy.Seed.
// They show whether that file predates a failover. If so, the seed is now a replica of the real master, and the
// election that adopts that master need not wait for the usual timeout. The servers alone cannot show that, because a
// migration or a staging copy looks the same, so the seed's source must also be listed as a member.
//
// Rule: D-12, E-81.

// seedEvidence is what is known about a master that only the configuration file vouches for.
type seedEvidence struct {
	claims     bestcopy.SeedClaims
	isReplaced bool
}

// isSeed reports whether no Sentinel is known to have seen or elected m as a master.
func (m *master) isSeed() bool {
	return m.configEpoch == 0 && !m.copies.history.Known() && !m.belongsToCluster()
}

// isLinkedSeed reports whether m is a seed and a working replica. Reports use it to explain why m accepts no writes.
func (m *master) isLinkedSeed() bool {
	return m.isSeed() && m.role == replication.Replica && m.info.LinkUp
}

// seedAdvice returns the operator's next step if the Sentinels neither follow the source of m nor promote a replica, or "".
func (c *Core) seedAdvice(m *master) string {
	if m.role != replication.Replica {
		return ""
	}
	return failovertext.OperatorStep(m.name, c.automaticDecision(m).Reason)
}

// sourceListing returns what names the server that m replicates from as a member, apart from the known replicas. The
// remembered members count only if they include m, because the configuration may name another group by now.
func (c *Core) sourceListing(m *master) bestcopy.Listing {
	if m.copies.history.Known() || m.role != replication.Replica {
		return bestcopy.Unlisted
	}
	source, _ := c.cachedAddress(m.info.MasterHost, m.info.MasterPort)
	isSource := func(e conf.Endpoint) bool {
		addr, known := c.cachedAddress(e.Host, e.Port)
		return m.reportsToFollow(replication.Addr{Host: e.Host, Port: e.Port}) || known && addr.Same(source)
	}
	isMaster := func(e conf.Endpoint) bool {
		addr, known := c.cachedAddress(e.Host, e.Port)
		return known && addr.Same(m.addr)
	}
	switch {
	case slices.ContainsFunc(m.options.AdoptSource.Endpoints(), isSource):
		return bestcopy.Permitted
	case slices.ContainsFunc(m.copies.remembered, isMaster) && slices.ContainsFunc(m.copies.remembered, isSource):
		return bestcopy.Remembered
	}
	return bestcopy.Unlisted
}

// resolveListings starts the lookups that sourceListing needs, because a file and INFO can spell an address differently.
func (c *Core) resolveListings(m *master) {
	if m.copies.history.Known() || m.role != replication.Replica || m.info.Detached() {
		return
	}
	c.addressOrLookup(m.info.MasterHost, m.info.MasterPort)
	for _, e := range slices.Concat(m.options.AdoptSource.Endpoints(), m.copies.remembered) {
		c.addressOrLookup(e.Host, e.Port)
	}
}

// savedMembers returns the servers to remember beyond a rewritten configuration file. Until this Sentinel has seen the
// group's master, it knows no better than its earlier list.
//
// Rule: D-19.
func (c *Core) savedMembers(m *master) []conf.Endpoint {
	if !m.copies.history.Known() {
		return m.copies.remembered
	}
	members := []conf.Endpoint{c.endpoint(m.addr)}
	for _, r := range m.replicas {
		if !r.identity.IsReused {
			members = append(members, c.endpoint(r.addr))
		}
	}
	return members
}

// seedFacts returns what bestcopy needs to know about a seed, or nil if m is not one. Only recent claims of other
// groups count.
func (c *Core) seedFacts(m *master) *bestcopy.Seed {
	if !m.isSeed() {
		return nil
	}
	seed := &bestcopy.Seed{Info: &m.info, HelloPeriod: c.params.PublishPeriod}
	if !m.disconnected() {
		seed.Listened = c.now.Mono - max(m.upstreamSince, m.link.cmd.dialedAt)
	}
	seed.Claimants = m.seed.claims.CountSince(c.now.Mono - discoveryPeriods*c.params.PublishPeriod)
	return seed
}

// recordSeedClaim notes a hello on a seed's channel that announces the master of another group: one with another name, or
// one that has never failed over and so cannot have replaced the seed. Such a claim suggests that the seed's source belongs
// to that group, and must not be adopted as this group's master.
func (c *Core) recordSeedClaim(h *hello.Message, from *instance) {
	if from == nil || from.kind != kindMaster || !from.of.isSeed() {
		return
	}
	m := from.of
	if h.Master == m.name && h.ConfigEpoch > 0 {
		return // a newer configuration of this group
	}
	if announced, known := c.cachedAddress(h.MasterIP, h.MasterPort); known && announced.Same(m.addr) {
		return
	}
	m.seed.claims.Record(h.RunID, c.now.Mono)
}

// detectReplacedSeed checks whether a failover has replaced the seed m, by querying the server that m replicates from. It
// runs after each INFO of m, which is every second while m is a replica.
func (c *Core) detectReplacedSeed(m *master) {
	c.resolveListings(m)
	seed := c.seedFacts(m)
	mayFollow := seed != nil && m.options.AdoptHandover && !c.inMaintenance(m) && c.sourceListing(m) != bestcopy.Unlisted
	if !mayFollow || !seed.MayBeFormerMaster() || c.sourceOf(&m.instance) != bestcopy.Outside {
		m.seed.isReplaced = false
		return
	}
	if m.sdown || m.failover.state != stateNone {
		return // the leader queries the source again
	}
	round := 0
	if g := m.upstreamProbe; g != nil && m.reportsToFollow(g.addr) {
		if !g.isDone {
			return
		}
		if g.sentAt >= m.upstreamSince && seed.IsReplacedBy(&g.info, g.listsMaster) {
			m.seed.isReplaced = true
			c.logLine(event.LevelWarning, fmt.Sprintf("%s is a replica of %s, which has replaced it: the configuration file is outdated. "+
				"If a tool manages that file, set `sentinel state-config-file`", m.describe(c), c.replicaName(g.addr)))
			return
		}
		round = g.round + 1
	}
	source, valid := c.addressOrLookup(m.info.MasterHost, m.info.MasterPort)
	if valid && source.IP != "" && !c.mayBeUnresolvedService(m, source) {
		c.probeUpstream(m, c.names.Rotate(source, round), round)
	}
}

// replacedSeedTime is when m counts as down because a failover has replaced it: never, which lies in the past and so
// means immediately, or else farAway.
func (m *master) replacedSeedTime() time.Duration {
	if m.seed.isReplaced {
		return never
	}
	return farAway
}
