package sentinel

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// This file returns stray replicas to their master outside a failover. A replica is stray if it reports the master
// role or replicates from another server. SLAVEOF erases its data, so each step first rules out that this Sentinel
// is the one with the outdated configuration.

// isHealthyMaster reports whether m is a healthy master whose data replicas may safely copy.
//
// Rule: B-522.
func (c *Core) isHealthyMaster(m *master) bool {
	isWorkingMaster := m.role == replication.Master && !m.sdown && !m.odown
	// A replica would replace its data with that of a master that has restarted with less.
	mayLackData := m.copies.comparing || m.copies.unfit || m.process.Unchecked
	hasRecentInfo := c.now.Mono-m.infoAt <= 2*c.params.InfoPeriod
	return isWorkingMaster && !mayLackData && hasRecentInfo
}

// isStray reports whether r claims the master role, or replicates from a server other than its master. A replica that
// the master lists may know it by another address, and is not stray unless that address is a dead IP.
//
// Rule: R-24.
func (r *replica) isStray() bool {
	if r.infoAt == never {
		return false
	}
	if r.role != replication.Replica {
		return r.role == replication.Master
	}
	return !r.followsAddr(r.of.addr) && (!r.of.confirmsReplica(r) || r.followsDeadIP())
}

// isReplicationLinkDown reports whether r reports that its replication link is down. The downtime alone does not show that, because
// it is 0 s immediately after a change of master.
//
// Rule: B-502.
func (r *replica) isReplicationLinkDown() bool {
	return r.info.LinkDown != 0 || r.info.Role == replication.Replica && !r.info.LinkUp
}

// followsAddr reports whether r last reported a as its master, under any of the addresses that reportsToFollow accepts.
func (r *replica) followsAddr(a replication.Addr) bool { return r.reportsToFollow(a) }

// reportsToFollow reports whether the master in i's last INFO is a: by IP, by host name, or by an IP at which a peer
// reaches that server. A name can have a different IP on each host, and a replica that was given one of them is not stray.
func (i *instance) reportsToFollow(a replication.Addr) bool {
	in := &i.info
	if in.MasterPort != a.Port {
		return false
	}
	return a.HasIP(in.MasterHost) || equalFold(in.MasterHost, a.Host) || i.of.peerReachesAt(a, in.MasterHost)
}

// repointIfStray sends SLAVEOF to r if it is stray, so that it replicates from m again. It does nothing while that is
// unsafe or too early, and keeps no timer: it runs again after each INFO of r or m, and when a peer confirms the
// configuration. It also publishes the +convert-to-slave event that demoteStrayMaster has deferred.
//
// Rule: behaviour.md 5.3, B-523, B-524, W-12, W-14, E-53, E-57, G-64.
func (c *Core) repointIfStray(m *master, r *replica) {
	// r now confirms an earlier demotion. That makes it no longer stray, so the event must precede the checks below.
	if r.role == replication.Replica && r.demoting {
		r.demoting = false
		c.event(event.ConvertToSlave, &r.instance, "")
	}
	if !c.needsRepointing(r) || !c.mayReconfigure(m) {
		return
	}
	// In synchronous mode, r may hold the only copy of acknowledged writes after a promotion that this Sentinel has
	// missed. The peers must first confirm that there was none; the call requests that confirmation.
	if !c.ensureSafeToRepoint(m, r) {
		return
	}
	if r.role == replication.Master {
		c.demoteStrayMaster(m, r)
	} else {
		c.repointStrayReplica(m, r)
	}
}

// needsRepointing reports whether r does not follow its master, and nothing about r forbids sending it SLAVEOF now.
func (c *Core) needsRepointing(r *replica) bool {
	m := r.of
	switch {
	case !r.isStray(), !r.connected():
	case c.mustNotReconfigure(r): // it may belong to another group, whose data a full sync would erase
	case c.maintenanceForbidsRepoint(m, r): // an operator may have changed it on purpose
	case c.isNamedByNewerHello(&r.instance): // a failover that this Sentinel has missed may have made it so
	case r.promoted: // a failover is making it the master
	case r.isSameServerAs(&m.instance): // it is the master under another address, and would replicate from itself
	case r.isClusterNode(): // Redis Cluster assigns the roles of its nodes
	case r.awaitsRepoint: // the last failover still repoints it, within the limit of parallel-syncs
	case r.nameUnchecked(): // its host name may resolve to another server by now
	case c.now.Mono-r.demotedAt < repointInterval: // wait for the previous SLAVEOF to take effect
	default:
		return true
	}
	return false
}

// mayReconfigure reports whether this Sentinel is sure enough of m to point replicas to it outside a failover.
func (c *Core) mayReconfigure(m *master) bool {
	switch {
	case c.tilt: // after a stall, its observations may be outdated
	case c.disk.Blocking: // the command would wait for the disk, and could be outdated when it is sent
	case m.failover.state != stateNone: // the failover repoints the replicas itself
	case !c.isHealthyMaster(m): // the replica would copy a server that is down, is no master or has lost data
	case c.missesPeerHellos(m): // it may have missed a newer configuration
	case c.outvoted(m): // a majority announces another address in the same config epoch
	default:
		return true
	}
	return false
}

// demoteStrayMaster makes r, which reports the master role, a replica of m once its waiting time has passed.
func (c *Core) demoteStrayMaster(m *master, r *replica) {
	if c.now.Mono < c.demotionTime(m, r) {
		return
	}
	// A server that has been a replica may just have swapped roles with m (G-30), so m must confirm its role
	// first. A former master that returns is demoted without that delay, because it accepts writes (B-522).
	mayHaveSwapped := r.hasBeenReplica || !c.mayDemoteImmediately(m, r)
	if mayHaveSwapped && !c.ensureMasterInfoSince(m, r.roleSince) {
		return
	}
	c.repointReplica(r, m.addr)
	r.demotedAt = c.now.Mono
	if c.mayDemoteImmediately(m, r) {
		// The server can reject the command, so the event waits until it reports the replica role (E-57).
		r.demoting = true
		return
	}
	c.event(event.ConvertToSlave, &r.instance, "")
}

// repointStrayReplica points r, which replicates from another server, to m once its waiting time has passed.
func (c *Core) repointStrayReplica(m *master, r *replica) {
	if c.now.Mono < c.repointTime(m, r) {
		return
	}
	// Unless a failover has missed r, a client has repointed it, and may have changed the role of m too.
	if !m.leftBehind(r) && !c.ensureMasterInfoSince(m, r.upstreamSince) {
		return
	}
	if c.followsAlias(m, r) {
		return // it already replicates from m, under another address
	}
	c.repointReplica(r, m.addr)
	r.demotedAt = c.now.Mono
	c.event(event.FixSlaveConfig, &r.instance, "")
}

// repointInterval is the minimum interval between two SLAVEOF commands to one stray replica.
const repointInterval = time.Second

// mayDemoteImmediately reports whether r, which reports the master role, may be demoted without the usual wait. That holds
// for a former master that has returned and for a replica whose promotion failed: no newer configuration names them,
// and clients lose what they write to them. A majority must confirm the current configuration, and this Sentinel must
// have no vote with an unknown outcome, because that election may have promoted r.
//
// Rule: W-12, E-44, E-53, E-57.
func (c *Core) mayDemoteImmediately(m *master, r *replica) bool {
	if m.ballot.Unfinished(m.configEpoch) || !c.isConfirmedByMajority(m) {
		return false
	}
	return (!r.hasBeenReplica || r.unconfirmedPromotion) && c.mayDemote(&r.instance)
}

// demotionTime returns when r, which reports the master role, may be demoted. The wait starts at its role change or its
// last SDOWN, and gives a hello that announces r as the new master time to arrive.
func (c *Core) demotionTime(m *master, r *replica) time.Duration {
	if c.mayDemoteImmediately(m, r) {
		return c.now.Mono
	}
	return max(r.roleSince, r.lastDown(), never) + c.demotionWait()
}

// repointReplica sends the transaction that makes r a replica of a, and requests INFO to see the result.
//
// Rule: B-713, E-40.
func (c *Core) repointReplica(r *replica, a replication.Addr) {
	c.sendOrder(&r.instance, a)
	r.infoPoll.request()
	c.touch(&r.instance)
}

// missesPeerHellos reports whether m has healthy peers, but none of their hellos has arrived for three publish periods. Hellos
// carry new configurations, so this Sentinel's may then be outdated.
//
// Rule: G-98, R-24.
func (c *Core) missesPeerHellos(m *master) bool {
	hasHealthyPeer := false
	for _, p := range m.peers {
		if p.sdown || p.isDisplaced() || !p.connected() {
			continue
		}
		if c.now.Mono-p.helloReceivedAt <= 3*c.params.PublishPeriod {
			return false
		}
		hasHealthyPeer = true
	}
	return hasHealthyPeer
}

// demotionWait is how long an unexpected master is left alone, as in Redis Sentinel, so that a hello that announces it
// can arrive.
func (c *Core) demotionWait() time.Duration { return 4 * c.params.PublishPeriod }

// mayDemote reports whether i, which unexpectedly reports the master role, may be demoted or detached.
// Otherwise it may be the master that the peers have just promoted. The wait of four publish periods for their hellos
// is skipped only if a majority announces this Sentinel's configuration.
//
// Rule: B-525.
func (c *Core) mayDemote(i *instance) bool {
	m := i.of
	if c.isNamedByNewerHello(i) {
		return false
	}
	if c.now.Mono >= i.roleSince+c.demotionWait() {
		return true
	}
	if !c.isConfirmedByMajority(m) {
		return false
	}
	// A leader requests the vote of every running Sentinel, but may not have reached one that is starting.
	starting := i.roleSince < m.monitoredSince+c.demotionWait()
	return !starting || c.peersShowNoElection(m, i.roleSince)
}

// peersShowNoElection reports whether the hellos received since a time rule out an unannounced promotion
// before that time. The announced address does not, because a leader changes it only afterwards.
func (c *Core) peersShowNoElection(m *master, since time.Duration) bool {
	// An election raises the current epoch of its voters first, and their hellos raise this Sentinel's.
	if c.epoch > m.configEpoch {
		return false
	}
	if c.now.Mono < c.discoveryEnd(m) {
		return false
	}
	confirmations := 1 // this Sentinel
	for _, p := range m.peers {
		switch {
		case c.hasCurrentHello(p) && p.helloReceivedAt > since:
			confirmations++
		case !p.sdown && !p.isDisplaced() && !p.dead():
			return false // it may be forcing a failover without votes
		}
	}
	return confirmations >= quorum.Majority(m.voters())
}
