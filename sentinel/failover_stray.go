package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/pacing"
)

// A stray replica claims the master role or follows another server than the monitored master. This file decides when to
// point one of the latter kind back. A detached replica was given a placeholder source by a Sentinel, to protect its data.

// following records whether and since when a replica follows the monitored master.
type following struct {
	follows    bool          // its last INFO as a replica named the monitored master
	joinedAt   time.Duration // when it last began to follow that master; never = it has not been seen to
	followedAs string        // its run ID when it last followed the master
	departures pacing.Departures
}

// repointTime is when r, which follows another server than m, may be pointed back. A replica that a failover left behind
// is corrected soon, unless the leader is alive and may still be pacing it with parallel-syncs. One that an operator
// or another Sentinel has moved is left for at least failover-timeout, as in Redis Sentinel.
//
// Rule: B-523, E-59, R-24, W-14.
func (c *Core) repointTime(m *master, r *replica) time.Duration {
	if c.joinsImmediately(m, r) || c.reattachesNow(m, r) {
		return r.upstreamSince // no delay: it has started without a role, or a Sentinel has detached it
	}
	since := max(r.upstreamSince, r.lastDown())
	if !m.leftBehind(r) {
		return since + r.repointDelay()
	}
	// Writes need replicas, and a later election may have ended the leader's reconfiguration (SY-13).
	if m.synchronous() && c.hasSyncSlot(m) {
		return since + syncrep.RetryPause
	}
	// If the leader is gone, its pacing need not be respected.
	if at, takesOver := c.repointTakeoverTime(m); takesOver {
		return at
	}
	wait := m.failoverTimeout
	paced := m.switched.by != "" && c.now.Mono-m.switched.at < m.failoverTimeout && m.isPeerUp(m.switched.by)
	// The candidate of an unfinished vote may be promoting this very replica.
	undecided := m.ballot.Unfinished(m.configEpoch)
	// An election that restores a restarted master never produces a new configuration, so the replicas
	// that restarted with it wait only while its leader is acting.
	if r.restartedWithOtherSource() {
		undecided = c.awaitsLeader(m)
	}
	if c.hasSyncSlot(m) && c.isConfirmedByMajority(m) && !paced && !undecided {
		wait = min(wait, 2*c.params.PublishPeriod)
	}
	return since + wait
}

// leftBehind reports whether a failover, rather than a deliberate change, explains why r follows another server. That
// requires that r has not been seen to follow m. Its source must be a former master, or a member of the group that is
// not a healthy replica; following a healthy one is a deliberate chain.
//
// Rule: R-24, W-14.
func (m *master) leftBehind(r *replica) bool {
	if r.followsDeadIP() {
		return true // the exception: it follows an IP that the master's name may have had, and cannot recover on its own
	}
	// Once it has followed the present master, only a start option can predate the failover.
	if r.joinedAt != never && !r.restartedWithOtherSource() {
		return false
	}
	if r.info.Detached() || slices.ContainsFunc(m.formerAddrs, r.followsAddr) {
		return true
	}
	source := m.sourceReplicaOf(r)
	return source != nil && (source.sdown || source.infoAt == never || source.isStray())
}

// restartedWithOtherSource reports whether r has neither followed the master nor had a link since it
// restarted. Its source then comes from its start options or from being detached, not from an operator.
func (r *replica) restartedWithOtherSource() bool {
	return r.process.Unchecked && r.info.LinkDown < 0 && r.runID != r.followedAs
}

// sourceReplicaOf is the other replica of m that r replicates from, or nil.
func (m *master) sourceReplicaOf(r *replica) *replica {
	for _, o := range m.replicas {
		if o != r && r.followsAddr(o.addr) {
			return o
		}
	}
	return nil
}

// noteMove records when r joins or leaves the master. A replica that has joined was not left behind by a failover. Repeated
// departures suggest that another group's Sentinels claim r too, so each doubles the wait before it is pointed back.
//
// Rule: R-24, B-523.
func (c *Core) noteMove(r *replica) {
	m := r.of
	follows := r.followsAddr(m.addr)
	if follows {
		r.followedAs = r.runID
	}
	switch {
	case follows == r.follows:
		return
	case follows:
		r.follows, r.joinedAt = true, c.now.Mono
		return
	}
	r.follows = false
	// A move within the group, or a detachment, does not suggest that another group claims it.
	if m.sourceReplicaOf(r) != nil || r.info.Detached() {
		return
	}
	r.departures.Add(c.now.Mono-r.joinedAt, m.failoverTimeout)
}

// repointDelay is how long r stays with a source that was set deliberately: failover-timeout, doubled for each repeated
// departure from the group.
//
// Rule: B-523, R-24.
func (r *replica) repointDelay() time.Duration {
	if r.of.sourceReplicaOf(r) != nil {
		return r.of.failoverTimeout
	}
	return r.departures.Wait(r.of.failoverTimeout)
}

// ensureMasterInfoSince reports whether m has sent INFO after since, when a replica was reconfigured, and requests it
// if not. The same client may have pointed m to that replica. Pointing the replica back would then make each follow
// the other, and leave the group without a master.
//
// Rule: B-522, R-24.
func (c *Core) ensureMasterInfoSince(m *master, since time.Duration) bool {
	if m.infoAt > since {
		return true
	}
	if !m.infoPoll.isAwaited {
		m.infoPoll.request()
		c.touch(&m.instance)
	}
	return false
}

// confirmsReplica reports whether m has listed r as its replica since r last changed its source. If so, r follows m, even if
// it uses another address for it.
//
// Rule: R-24.
func (m *master) confirmsReplica(r *replica) bool {
	// An older list may describe r before the change.
	if m.infoAt <= r.upstreamSince || m.role != replication.Master {
		return false
	}
	// The master lists a crashed replica until that connection times out.
	return m.infoEntryOf(r) != nil && !m.awaitsRole(&r.info)
}

// infoEntryOf is r's entry in m's INFO, or nil.
func (m *master) infoEntryOf(r *replica) *replication.Reported { return m.info.EntryOf(r.addr) }

// streamsTo reports whether m lists r as online, which the FAILOVER command requires of its target.
func (m *master) streamsTo(r *replica) bool {
	rep := m.infoEntryOf(r)
	return rep != nil && rep.Online
}

// followsAlias reports whether r follows m's own process under another address. Repointing it would interrupt
// replication needlessly.
//
// Rule: R-24.
func (c *Core) followsAlias(m *master, r *replica) bool {
	if m.runID == "" {
		return false
	}
	if o := m.sourceReplicaOf(r); o != nil && o.runID == m.runID {
		return true
	}
	// The address may be monitored in another group. The run ID identifies one process under both names.
	at := replication.Addr{Host: r.info.MasterHost, Port: r.info.MasterPort}
	if names.IsIP(at.Host) {
		at.IP = at.Host
	}
	o := c.byAddr.Find(at)
	return o != nil && o.runID == m.runID
}

// outvoted reports whether a majority of the voters announces another master in this Sentinel's config epoch. This
// Sentinel must then not repoint replicas, because its own address is the likelier one to be wrong.
//
// Rule: R-24, E-80.
func (c *Core) outvoted(m *master) bool {
	others := m.countPeersThat(func(p *peer) bool {
		return c.hasCurrentHello(p) && p.announcedConfig.epoch == m.configEpoch && p.announcedConfig.addr.Host != "" && !p.announcedConfig.addr.Same(m.addr)
	})
	return others >= quorum.Majority(m.voters())
}

// maxFormerAddrs is how many former addresses of a master are remembered.
const maxFormerAddrs = 8

// noteFormer remembers a former address of m, so that leftBehind recognizes replicas that still follow it.
//
// Rule: R-24.
func (m *master) noteFormer(a replication.Addr) {
	if len(m.formerAddrs) == maxFormerAddrs {
		m.formerAddrs = append(m.formerAddrs[:0], m.formerAddrs[1:]...)
	}
	m.formerAddrs = append(m.formerAddrs, a)
}

// repointTakeoverDelay is how long after a failed leader's last hello another Sentinel finishes its repointing (E-59).
const repointTakeoverDelay = 2 * time.Second

// repointTakeoverTime reports whether this Sentinel must finish the repointing, because the leader that announced the current
// configuration is gone, and from when.
//
// Rule: E-59.
func (c *Core) repointTakeoverTime(m *master) (at time.Duration, takesOver bool) {
	p := m.findPeer(m.switched.by)
	if p == nil || c.now.Mono-m.switched.at >= m.failoverTimeout {
		return 0, false
	}
	// Only the best-ranked Sentinel takes over, so that together they do not exceed parallel-syncs.
	if leaderIsGone := p.sdown || p.dead(); !leaderIsGone || c.rank(m) > 0 {
		return 0, false
	}
	if !c.hasSyncSlot(m) {
		// The INFO that frees a slot causes another check.
		return farAway, true
	}
	return p.helloReceivedAt + repointTakeoverDelay, true
}

// hasSyncSlot reports whether parallel-syncs allows repointing another replica. A file may set it below 1
// which must not leave replicas on the old master permanently.
func (c *Core) hasSyncSlot(m *master) bool {
	return c.countSyncingReplicas(m) < max(m.options.ParallelSyncs, 1)
}

// countSyncingReplicas counts the replicas that occupy a parallel-syncs slot outside this Sentinel's own failover: those that are
// synchronizing with m, or were pointed to it recently and may begin to.
//
// Rule: E-56, E-59.
func (c *Core) countSyncingReplicas(m *master) int {
	n := 0
	for _, r := range m.replicas {
		follows := r.role == replication.Replica && r.followsAddr(m.addr)
		changedAt := max(r.demotedAt, r.upstreamSince)
		switch {
		case r.sdown || follows && r.info.LinkUp:
		case c.now.Mono-r.demotedAt < repointInterval:
			n++ // its INFO does not show the command yet
		case follows && (r.info.Syncing || c.now.Mono-changedAt <= c.params.SlaveReconfTimeout):
			n++
		}
	}
	return n
}

// isPeerUp reports whether the peer with this run ID is known and not SDOWN.
func (m *master) isPeerUp(runID string) bool {
	p := m.findPeer(runID)
	return p != nil && !p.sdown
}
