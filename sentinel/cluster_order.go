package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
)

// This file sends commands to the nodes of a cluster. A replica is ordered to start an election or to take over, and
// epochs are raised afterwards. The cluster itself assigns the slots and repoints the other nodes. An order is a
// CLUSTER FAILOVER. The epochs here are the cluster's, not the Sentinels': a slot belongs to the claimant with the highest.
//
// Rule: CL-21, CL-35.

// clusterElectionTimeout is how long the leader waits for an election in the cluster. The server aborts it after five seconds.
const clusterElectionTimeout = 5500 * time.Millisecond

// shardAttempt is the part of a failover that only a shard of a cluster has.
type shardAttempt struct {
	isTakeover        bool // the order was TAKEOVER, which needs no votes in the cluster (CL-35)
	isShardSwitchover bool // the order was a switchover, which the running master coordinates (CL-40)
}

// sendClusterFailover sends CLUSTER FAILOVER to the selected replica r, and reports whether it did. Otherwise it has aborted the
// attempt: the conditions are checked again here, because they may have changed during the Sentinels' election.
//
// Rule: CL-30, CL-35, CL-40.
func (c *Core) sendClusterFailover(m *master, r *replica) bool {
	f := &m.failover
	m.shard.of.sweep.DiscardDecider() // an order needs the current state
	var d cluster.Decision
	cmd := []string{m.commandName("CLUSTER"), "FAILOVER"}
	switch {
	// A switchover is the command without an option, for which d.Act stays Wait.
	case f.kind.IsManual() && (!m.sdown || f.manualOptions.lossless):
		// The migration may have begun since the poll by which the request was accepted.
		why := c.blockingMigration(m)
		if why != nil {
			c.abortUnelected(m, event.LogShardFailoverAborted, "Failover of '"+m.name+"' aborted: "+why.String())
			return false
		}
		d.Because = "manual switchover"
		f.isShardSwitchover = true
	case f.kind.IsManual():
		// The master is down, and the operator overrides any wait: FORCE if a majority of the masters is up, else TAKEOVER.
		d = cluster.DecideManually(c.outlook(m.shard.of).Majority(), c.shardDecision(m))
	default:
		if d = c.shardDecision(m); d.Act == cluster.Wait {
			c.logCoded(event.LevelNotice, event.Event{Code: event.LogShardFailoverAborted, Master: m.name}, "Failover of '"+m.name+"' aborted: "+d.Because)
			c.event(event.FailoverAbortNotElected, &m.instance, "")
			c.endAttempt(m)
			m.election.PauseBriefly(c.now.Mono) // no backoff, because the decision to wait already holds the next election
			return false
		}
	}
	if d.Act != cluster.Wait {
		cmd = append(cmd, d.Act.String())
	}
	c.assertLeadership(&r.instance)
	c.logLine(event.LevelWarning, "Shard '"+m.name+"': "+strings.TrimSpace("CLUSTER FAILOVER "+d.Act.String())+" to "+r.name+": "+d.Because)
	c.sendNow(&r.link.cmd, pending{kind: sendClusterOrder, inst: &r.instance}, cmd)
	if m.openReport != nil {
		m.openReport.ClusterFailoverSent(c.now.Mono, r.name, cmd[2:]...)
	}
	f.notePromotionSent() // r may become a master from now on, even if the attempt is aborted
	f.isTakeover = d.Act == cluster.TakeOver
	if f.isTakeover {
		m.shard.takeoverTarget, m.shard.takeoverSentAt = r.addr, c.now.Mono
	}
	return true
}

// withdrawOrder closes the connection if r has not replied to an order. A delayed order could otherwise arrive after
// another replica was promoted.
//
// Rule: CL-35.
func (c *Core) withdrawOrder(r *replica) {
	if slices.ContainsFunc(r.link.cmd.pending.All(), func(p pending) bool { return p.kind == sendClusterOrder }) {
		c.reconnectLink(r.link)
	}
}

// awaitsShardSwitchover reports whether a switchover of a shard is in progress. Meanwhile its master pauses PUBLISH, and with it
// every later command on the same connection. Hellos to it are therefore withheld, or they would block PING and INFO.
func (f *failover) awaitsShardSwitchover() bool {
	return f.isShardSwitchover && f.state == stateWaitPromotion
}

// shardSwitchoverRefusal returns why the running master m cannot switch over to r now, or nil. Besides a slot migration, a
// recent role change of r forbids it: Redis 7.0 reuses the votes of r's last election for four node timeouts, and masters
// do not vote for a node that they still list as a master. Writes would then be lost, or stall for five seconds.
//
// Rule: CL-40.
func (c *Core) shardSwitchoverRefusal(m *master, r *replica) refusal.Reason {
	if r == nil {
		return nil
	}
	why := c.blockingMigration(m)
	if why != nil {
		return refusal.Quoted("ERR " + why.String())
	}
	rc := m.shard.of
	member := rc.Members.At(r.addr)
	left := member.SwitchoverWait(c.outlook(rc).Timeout(), c.now.Mono)
	if left <= 0 {
		return nil
	}
	return refusal.RecentlyDemoted{Replica: r.name, Wait: left}
}

// blockingMigration returns the migration that forbids a switchover of m now, or nil. Redis replicas do not
// inherit open slots, so the new master would not know of the migration.
//
// Rule: CL-40.
func (c *Core) blockingMigration(m *master) (why *cluster.SwitchoverRefusal) {
	m.shard.of.eachOpenSlot(func(at *instance, open cluster.Migration, owners []string) {
		if why == nil && slices.Contains(owners, m.shard.Owner) {
			why = &cluster.SwitchoverRefusal{Slot: open.Slot, Reporter: c.replicaName(at.addr)}
		}
	})
	return why
}

// handleNodeRoleChange handles a node's new role. It records an election for shardSwitchoverRefusal, and polls the node because the
// owner of the slots may have changed.
func (c *Core) handleNodeRoleChange(i *instance, role replication.Role) {
	// A master that is seen for the first time may have been elected long ago.
	if member := i.of.shard.of.Members.Writable(i.addr); role == replication.Master && (i.kind == kindReplica || member.MasterAt != never) {
		member.ElectedAt = c.now.Mono
	}
	c.requestInfoNow(i)
	c.sweepClusterOf(i.of)
}

// bumpUnprovenOwners raises the epoch of each node that has taken over without a higher epoch than its failed master's.
// The other nodes would otherwise reject its claim permanently. Redis 7.0 can elect a node that way, with old votes.
//
// Rule: CL-35. docs/spec/redis/cluster-facts.md, 3.1.
func (c *Core) bumpUnprovenOwners(rc *redisCluster) {
	if rc.template.options.ClusterFailover == "watch" {
		return
	}
	for _, m := range rc.shards {
		// One Sentinel is enough: the one that runs the failover, or else the best-ranked one.
		if !m.sdown || m.failover.state == stateNone && c.rank(m) > 0 {
			continue
		}
		for _, r := range m.replicas {
			if !m.hasUnprovenOwner(r) || c.now.Mono-rc.Members.At(r.addr).BumpedAt < time.Second {
				continue
			}
			rc.Members.Writable(r.addr).BumpedAt = c.now.Mono
			c.bumpUnprovenOwner(m, r, rc.NodeAt(r.addr).Epoch)
			// r already accepts writes, which another candidate would discard, so the attempt waits longer for it.
			if f := &m.failover; m.hasSentTakeover(r) && f.promoted == r && c.now.Mono-m.shard.takeoverSentAt < cluster.EpochSpreadTimeout {
				f.restartPromotionWait(c.now.Mono)
				c.touch(&m.node)
			}
		}
	}
}

// hasUnprovenOwner reports whether the reachable node r has taken over from m with an epoch that is too low for the
// other nodes to accept its claim.
//
// Rule: CL-35.
func (m *master) hasUnprovenOwner(r *replica) bool {
	if !m.sdown || r.role != replication.Master || !r.isUpAndConnected() {
		return false
	}
	// A node that was not m's replica when m failed is a former master with old data, and must not win the slots.
	mayTakeOver := m.hasSentTakeover(r) || r.followedAtSDown
	return mayTakeOver && m.shard.HasUnprovenClaim(r.addr, m.addr)
}

// hasSentTakeover reports whether this Sentinel has sent r a TAKEOVER during the current outage of m. r may have complied
// even if it did not reply.
func (m *master) hasSentTakeover(r *replica) bool {
	return r.addr.Same(m.shard.takeoverTarget) && m.shard.takeoverSentAt > m.sdownSince
}

// bumpUnprovenOwner sends one CLUSTER BUMPEPOCH toward raising r above epoch, its present one. That command has an effect
// only on a node that knows of a higher epoch than its own, so another node may have to be raised first. That must be
// a replica, which claims nothing, or a master whose slots are undisputed. They take turns, because r may be unable
// to reach some of them.
func (c *Core) bumpUnprovenOwner(m *master, r *replica, epoch uint64) {
	rc, at := m.shard.of, &r.instance
	if rc.Members.At(r.addr).State.CurrentEpoch <= epoch {
		rc.eachNode(func(i *instance) {
			n := rc.NodeAt(i.addr)
			if n == nil || !i.isUpAndConnected() || i == &r.instance {
				return
			}
			if i.role != replication.Replica && !rc.View.Owns(n.ID) {
				return // a higher epoch could give it the slots of another node
			}
			last, other := rc.Members.At(i.addr).BumpedAt, rc.Members.At(at.addr).BumpedAt
			if last < other || last == other && i.role == replication.Replica {
				at = i
			}
		})
		rc.Members.Writable(at.addr).BumpedAt = c.now.Mono
	}
	c.requestInfoNow(&r.instance) // to learn which epoch it knows afterwards
	c.logLine(event.LevelWarning, "Shard '"+m.name+"': CLUSTER BUMPEPOCH to "+c.replicaName(at.addr)+": "+r.name+" took over with an outdated epoch")
	c.sendNow(&at.link.cmd, pending{kind: sendClusterBumpEpoch, inst: at}, []string{at.link.commandName("CLUSTER"), "BUMPEPOCH"})
}

// shardRetryPause caps the pause after a failed attempt. A master votes for the replicas of a failed master only once in two
// node timeouts, so a new attempt can win after that time, but not before.
func (c *Core) shardRetryPause(rc *redisCluster) time.Duration {
	return 2*c.outlook(rc).Timeout() + time.Second
}

// scheduleEpochBumps schedules the epoch bumps if r was promoted by TAKEOVER. That picks an epoch without a vote, so the
// former master could return with an equal or higher one and reclaim its slots with old data. Bumps that are in progress
// start over, so that r is included.
func (c *Core) scheduleEpochBumps(m *master, r *replica) {
	if m.shard == nil || !m.failover.isTakeover {
		return
	}
	m.shard.of.bumps.Add(r.addr)
	c.touch(m.shard.of)
}

// bumpNextEpoch sends CLUSTER BUMPEPOCH to the next node, when that is due. It waits while any shard can still be failed
// over, because a new epoch would restart the cluster's elections. The promoted nodes go last, so they get the highest epochs.
func (c *Core) bumpNextEpoch(rc *redisCluster) {
	bumps := &rc.bumps
	awaitsFailover := func(m *master) bool { return m.failover.state != stateNone || m.odown && c.hasEligibleReplica(m) }
	if !bumps.IsPending() || slices.ContainsFunc(rc.shards, awaitsFailover) {
		return
	}
	if !bumps.IsPlanned() {
		bumps.Plan(rc.otherNodesToBump(c), c.now.Mono)
		// The first node must know the epochs of the takeovers, or it would only draw level with them.
		for _, a := range bumps.Promoted() {
			if n := rc.NodeAt(a); n != nil {
				bumps.Require(n.Epoch)
			}
		}
	}
	next, found := bumps.Next()
	if !found {
		*bumps = cluster.Bumps{}
		return
	}
	i := rc.instanceAt(next)
	if i == nil || !i.isUpAndConnected() {
		bumps.Skip()
		return
	}
	if !bumps.TryRaise(rc.Members.At(i.addr).State.CurrentEpoch, c.now.Mono) { // it gets some time to learn the previous node's epoch
		c.requestInfoNow(i)
		return
	}
	c.sendNow(&i.link.cmd, pending{kind: sendClusterBumpEpoch, inst: i}, []string{i.link.commandName("CLUSTER"), "BUMPEPOCH"})
}

// otherNodesToBump lists the nodes whose epochs are to be raised before those of the promoted nodes. BUMPEPOCH has no
// effect on the node with the highest epoch, so another must go first. Every reachable master is included, because a node
// behind a partition may have been elected for its slots, and would win them with a higher epoch when the partition heals.
func (rc *redisCluster) otherNodesToBump(c *Core) (todo []replication.Addr) {
	for _, m := range rc.shards {
		a := m.announcedAddr()
		// OwnsAt excludes a master that was reset, although other nodes still list it as an owner. With a new epoch it would
		// take the slots from the real one.
		if rc.OwnsAt(a) && c.nodeLiveness(m.announcedInstance()) == cluster.Up && !slices.ContainsFunc(rc.bumps.Promoted(), a.Same) {
			todo = append(todo, a)
		}
	}
	// Without another master, one replica serves the purpose: it raises the current epoch and claims nothing.
	rc.eachNode(func(i *instance) {
		if len(todo) == 0 && i.kind == kindReplica && i.isUpAndConnected() && i.role == replication.Replica {
			todo = append(todo, i.addr)
		}
	})
	return todo
}

// instanceAt returns the monitored node at an address, or nil if no shard has one there.
func (rc *redisCluster) instanceAt(a replication.Addr) (found *instance) {
	rc.eachNode(func(i *instance) {
		if i.addr.Same(a) {
			found = i
		}
	})
	return found
}

// handleBumpReply handles the reply to CLUSTER BUMPEPOCH. The next node must learn the reported epoch before its own bump, or
// it would only draw level with this one.
func (c *Core) handleBumpReply(rc *redisCluster, v resp.Value) {
	epoch, ok := cluster.ParseBumpReply(v.Str)
	if !ok {
		c.logLine(event.LevelWarning, "Cluster '"+rc.name+"': CLUSTER BUMPEPOCH was refused: "+problems.Printable(v.Str))
		return
	}
	rc.bumps.Require(epoch)
}
