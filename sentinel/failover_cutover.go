package sentinel

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// During a migration, the configured master (the seed) replicates from a server outside the group (its source). If the seed
// has no replicas, that looks like a configuration file from before a failover, so the Sentinels adopt the source as the
// master. If an operator then promotes the seed (the cutover), they return to it and forget the source. Redis Sentinel would
// have monitored only the seed all along.
//
// Rule: D-18.

// leftSeed is the configured server whose source has been adopted. The next switch clears it.
type leftSeed struct {
	addr replication.Addr
	// isWitnessed says that this Sentinel voted in the adoption. One that only received the result
	// may have joined after an ordinary failover, and starts no return.
	isWitnessed bool
	// promotedAt is when the server was seen to be promoted outside any election, or 0.
	promotedAt time.Duration
}

// adoptedFromFormat begins the saved word, which continues with the server's address.
const adoptedFromFormat = "1;"

// seedLeftFor returns what to remember when the Sentinels switch from m to addr. That is nothing unless m may be the
// target of a migration: a single server that has never been seen as the master of a group.
func (c *Core) seedLeftFor(m *master, addr replication.Addr) leftSeed {
	switch {
	case m.copies.history.Known(), m.belongsToCluster(), m.wantsSync(), c.expectsSupervisors(m):
		return leftSeed{}
	case len(m.replicas) > 0, addr.Same(m.addr), !bestcopy.MayBeSingleTarget(&m.info):
		return leftSeed{} // such a target is a replica without the second replication ID that a planned failover leaves
	}
	return leftSeed{addr: m.addr, isWitnessed: m.ballot.Epoch == m.configEpoch}
}

// isWitnessedSeed reports whether r is the configured server, and this Sentinel voted to adopt its source instead. Only such
// a Sentinel watches r for a cutover.
func (r *replica) isWitnessedSeed() bool {
	return r.of.left.isWitnessed && r.addr.Same(r.of.left.addr)
}

// detectCutOver records when an operator has promoted the configured server. It runs after each INFO of r.
func (c *Core) detectCutOver(m *master, r *replica) {
	if !r.isWitnessedSeed() {
		return
	}
	switch {
	// A server that has restarted as a master may have old data.
	case r.role != replication.Master, !r.process.WasReplica, !m.copies.history.Recent(r.info.ReplID2):
		m.left.promotedAt = 0
	case m.left.promotedAt != 0: // already recorded
	// A leader's promotion is an ordinary failover, which must demote the old master.
	case m.failover.state != stateNone, c.awaitsLeader(m), r.tried, r.unconfirmedPromotion:
	default:
		m.left.promotedAt = c.now.Mono
	}
}

// cutOverTarget returns the configured server if an operator has promoted it, or nil.
func (m *master) cutOverTarget() *replica {
	if m.left.promotedAt == 0 {
		return nil
	}
	r := m.findReplica(m.left.addr)
	if r == nil || r.sdown {
		return nil
	}
	return r
}

// cutOverSince is from when an election is needed to return to the promoted configured server, or never. The delay gives a
// leader that has promoted it time to announce that.
func (m *master) cutOverSince() time.Duration {
	if m.cutOverTarget() == nil {
		return never
	}
	return m.left.promotedAt + adoptAfter
}

// followCutOver makes r, the promoted seed, the master again once INFO from after the election confirms its role. No server
// is sent a command, because r is a master already and the source belongs to another deployment.
func (c *Core) followCutOver(m *master, r *replica) {
	f := &m.failover
	if r.infoAt <= f.electedAt {
		if c.now.Mono >= c.selectEnd(m) {
			c.abortWithoutReplica(m)
		}
		return
	}
	if !c.confirmLeadOrAbort(m) {
		return
	}
	c.logLine(event.LevelWarning, fmt.Sprintf("An operator has promoted %s, which the configuration of '%s' named: monitoring it again, and leaving %s unchanged",
		r.name, m.name, c.replicaName(m.addr)))
	c.adoptMaster(m, r.addr)
}

// endsMigration reports whether a switch to addr is a return to the configured server. A peer does not
// learn the leader's reason, but an automatic failover needs a master that is down. After a manual one,
// the new master's INFO lists the other servers again.
func (m *master) endsMigration(addr replication.Addr, isLeader bool) bool {
	switch {
	case m.left.addr.Port == 0, !addr.Same(m.left.addr):
		return false
	case isLeader:
		return m.failover.promoted == nil // followCutOver promotes no replica, unlike an ordinary failover
	}
	return m.left.promotedAt != 0 || !m.sdown
}

// forgetSource removes the adopted master and its replicas, which a switch has just turned into replicas of m. They belong
// to the deployment that was migrated from, and would otherwise be pointed to m.
func (c *Core) forgetSource(m *master) {
	for len(m.replicas) > 0 {
		c.removeReplica(m, m.replicas[0])
	}
	m.formerAddrs = nil
}

// savedAdoptedFrom returns the value of adopted-from for the state file, so that a restarted Sentinel does not demote
// the configured server after a cutover. It is "" once another switch has begun.
func (c *Core) savedAdoptedFrom(m *master) string {
	if !m.left.isWitnessed || !m.announcedAddr().Same(m.addr) {
		return ""
	}
	return adoptedFromFormat + c.replicaName(m.left.addr)
}

// loadAdoptedFrom restores what savedAdoptedFrom has saved. It ignores an unknown format.
func (c *Core) loadAdoptedFrom(m *master) {
	name, isKnownFormat := strings.CutPrefix(m.options.AdoptedFrom, adoptedFromFormat)
	if !isKnownFormat {
		return
	}
	for _, e := range conf.AddressList(name).Endpoints() {
		addr, ok := c.addressOrLookup(e.Host, e.Port)
		if ok && !addr.Same(m.addr) {
			m.left = leftSeed{addr: addr, isWitnessed: true}
		}
	}
}
