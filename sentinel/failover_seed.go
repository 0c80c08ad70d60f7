package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
)

// A seed is a master that is known only from the configuration file. This file collects the facts of a bestcopy.Seed.
// They show whether that file predates a failover. If so, the seed is now a replica of the real master, and the
// election that adopts that master need not wait for the usual timeout.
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

// seedAdvice returns the operator's next step for a seed that may be migrating, or "". Such a seed has replicas of its own
// and replicates from outside the group. The Sentinels may then wait, because only an operator can end a migration.
func (c *Core) seedAdvice(m *master) string {
	if !m.isLinkedSeed() || len(m.info.Replicas) == 0 || c.sourceOf(&m.instance) != bestcopy.Outside {
		return ""
	}
	return bestcopy.StepForMigration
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
	seed := c.seedFacts(m)
	mayFollow := seed != nil && m.options.AdoptHandover && !c.inMaintenance(m)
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
