package sentinel

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// This file collects the evidence that an automatic promotion in a cluster loses no more than the replication lag:
// no slot of the shard is being migrated, and the replica holds the shard's data. A slot is open while it is being
// migrated. Each end lists it only on its own line of CLUSTER NODES, and Redis replicas do not inherit it.
// A sweep re-evaluates the failed shards, so it follows each report that a promotion may be waiting for.

// pollMigrations follows an INFO with the query that reveals slot migrations: CLUSTER NODES at a master, unless
// askedNodes says that it was just sent, and the count of imported keys at a replica.
//
// Rule: CL-41, CL-42.
func (c *Core) pollMigrations(i *instance, askedNodes bool) {
	rc, now, cn := i.of.shard.of, c.now.Mono, &i.link.cmd
	member := rc.Members.Writable(i.addr)
	// A promotion waits for a count from after the master's SDOWN, so that query ignores the rate limit.
	isAwaited := i.of.sdown && member.ImportsAt <= i.of.sdownSince
	if i.kind == kindReplica && (now-member.ImportsAt >= time.Second || isAwaited) {
		c.sendNow(cn, pending{kind: sendClusterImports, inst: i}, []string{i.link.commandName("INFO"), "commandstats"})
	}
	if askedNodes || i.kind != kindMaster && i.role != replication.Master {
		return
	}
	period := rc.PollPeriod(len(rc.shards))
	// PollPeriod limits the replies to 5000 lines a second. A master is exempt from that during a migration, and until
	// it has reported after an SDOWN or an import.
	if len(member.Open) > 0 || member.OpenReportedAt <= max(rc.lastDownAt, i.of.shard.importedAt) {
		period = min(period, 10*rc.sweepPeriod())
	}
	if now-member.OpenReportedAt >= period {
		c.sendNow(cn, pending{kind: sendClusterSelf, inst: i}, []string{i.link.commandName("CLUSTER"), "NODES"})
	}
}

// handleOwnLine handles a CLUSTER NODES reply that was requested for the node's own line. The other lines are read only if
// that line contradicts the view. If the node is the shard's owner, its data set is recorded, so that
// copiedOtherNode can recognize a replica that later copies a different node at this address.
func (c *Core) handleOwnLine(rc *redisCluster, i *instance, v resp.Value) {
	me, open, err := cluster.ParseSelf(v.Str)
	if n := rc.NodeAt(i.addr); err != nil || n == nil || n.ID != me.ID || !slices.Equal(n.Slots, me.Slots) {
		c.handleClusterNodes(rc, i, v)
		return
	}
	if me.ID == i.of.shard.Owner && !i.info.Loading {
		i.of.shard.OwnerData = replication.ProcessOf(&i.info)
	}
	c.noteOpenSlots(rc, i, open)
}

// noteOpenSlots records the migrations that a node has just reported.
func (c *Core) noteOpenSlots(rc *redisCluster, i *instance, open []cluster.Migration) {
	awaited := rc.Members.At(i.addr).OpenReportedAt <= rc.lastDownAt // promotions wait for the first report after a master's SDOWN
	changed := rc.RecordOpenSlots(i.addr, open, c.now.Mono)
	if rc.hasMasterDown() && (changed || awaited) {
		c.sweepFailedShards(rc)
	}
}

// handleImportCount handles a replica's INFO commandstats. If it has received migrated keys, its master is polled for the
// migration that they belong to.
//
// Rule: CL-42.
func (c *Core) handleImportCount(rc *redisCluster, i *instance, v resp.Value) {
	m, member := i.of, rc.Members.Writable(i.addr)
	awaited := member.ImportsAt <= m.sdownSince
	grew := member.RecordImports(v.Str, c.now.Mono)
	if grew {
		m.shard.importedAt = c.now.Mono
		c.requestInfoNow(&m.instance)
	}
	if m.sdown && (grew || awaited) {
		c.sweepFailedShards(rc)
	}
}

// eachOpenSlot calls f for every unfinished migration that a node has reported, with the owners of the affected shards.
// Valkey replicas mirror the migrations of their master; their reports count while that master is down, which is when
// they are polled.
//
// Rule: CL-41.
func (rc *redisCluster) eachOpenSlot(f func(at *instance, open cluster.Migration, owners []string)) {
	rc.eachNode(func(i *instance) {
		member, m := rc.Members.Find(i.addr), i.of
		if member == nil || len(member.Open) == 0 {
			return
		}
		n := rc.NodeAt(i.addr)
		if n == nil {
			return
		}
		reportsForMaster := m.sdown && !i.sdown
		if n.ID != m.shard.Owner && !reportsForMaster {
			return
		}
		for _, open := range member.Open {
			if owners := rc.View.Ends(n.ID, open); owners != nil {
				f(i, open, owners)
			}
		}
	})
}

// openSlots returns each slot that is being migrated, once, although both ends of a migration report it.
func (rc *redisCluster) openSlots() (slots []int) {
	rc.eachOpenSlot(func(_ *instance, open cluster.Migration, _ []string) { slots = append(slots, open.Slot) })
	slices.Sort(slots)
	return slices.Compact(slots)
}

// promotionRisks returns, for the shards whose master is down, why promoting a replica could lose or fork keys that
// the master still has. The result is nil for a shard without such a risk.
//
// Rule: CL-41 to CL-43.
func (c *Core) promotionRisks(rc *redisCluster, down []*master) map[*master]*cluster.Risk {
	if len(down) == 0 {
		return nil
	}
	migrating := map[string]*cluster.Risk{} // by owner
	rc.eachOpenSlot(func(at *instance, open cluster.Migration, owners []string) {
		for _, id := range owners {
			if migrating[id] == nil {
				migrating[id] = &cluster.Risk{Kind: cluster.RiskOpenSlot, Slot: open.Slot, Source: c.replicaName(at.addr)}
			}
		}
	})
	// A surviving end would report the migration. If both ends are down, only the imported keys show it.
	// A migration that is already known does not account for them, because a second one may have begun.
	var unseen *cluster.Risk
	for _, m := range down {
		if len(down) > 1 && unseen == nil && m.shard.importedAt > rc.Members.At(m.addr).OpenReportedAt {
			unseen = &cluster.Risk{Kind: cluster.RiskUnseenMigration, Source: m.name, Known: migrating[m.shard.Owner]}
		}
	}
	risks := map[*master]*cluster.Risk{}
	for _, m := range down {
		// m has lost data. Its replicas would copy that loss during a wait, so only the risk to other shards counts (CL-45).
		if c.respondsUnfit(m) {
			risks[m] = c.slotMismatch(m)
			continue
		}
		if risk := cmp.Or(migrating[m.shard.Owner], unseen, c.slotMismatch(m), c.staleReplicas(m)); risk != nil {
			risks[m] = risk
		}
	}
	return risks
}

// slotMismatch describes a replica of m that lists other slots for its master than the cluster does; nil if there is
// none. A promoted replica claims the slots in its own table, so it would undo a migration that it has missed.
//
// Rule: CL-41.
func (c *Core) slotMismatch(m *master) *cluster.Risk {
	for _, r := range m.replicas {
		// Only a recent report of a reachable replica counts.
		if !r.sdown && m.shard.ListsOutdatedSlots(r.addr, m.sdownSince) {
			return &cluster.Risk{Kind: cluster.RiskOutdatedSlots, Source: r.name}
		}
	}
	return nil
}

// staleReplicas describes why the replicas of m cannot be trusted with its data; nil if one can, or none is reachable.
// Such a risk holds the promotion, because the master may return with all its data.
//
// Rule: CL-43.
func (c *Core) staleReplicas(m *master) *cluster.Risk {
	var why *cluster.Risk
	d := c.automaticDecision(m)
	// With wait-for-best-copy, the operator accepts the best remaining copy after that time. Package bestcopy enforces
	// the wait only if it has rejected every replica itself, so it is checked here for a replica that it accepts.
	isWaitOver := d.Basis != bestcopy.Current || c.now.Mono-m.sdownSince >= m.bestCopyWait()
	if d.Action == bestcopy.Promote && m.options.WaitForBestCopy.Set && isWaitOver {
		return nil
	}
	limits := d.Limits
	for k, r := range m.replicas {
		if r.sdown || r.role != replication.Replica || m.shard.of.HasNoFailoverFlag(r.addr) {
			continue
		}
		candidate := d.replicas()[k].Candidate
		if candidate.Evidence == replication.Unreported {
			continue // the promotion waits separately for its report
		}
		// Other reasons to reject a replica, such as its priority, say nothing about its data.
		lacks := replication.Reject(replication.Candidate{
			Priority: 1, LinkDown: candidate.LinkDown, Offset: candidate.Offset, Lag: candidate.Lag,
			Foreign: candidate.Foreign, Unsynced: candidate.Unsynced, Evidence: candidate.Evidence,
		}, limits)
		if !lacks.Applies() && r.currency() == health.Outdated { // it did not keep up with the master until that failed
			lacks.Cause = replication.RejectedFellBehind
		}
		switch {
		case !lacks.Applies() && !replication.Reject(candidate, limits).Applies():
			return nil
		case lacks.Applies() && why == nil:
			why = &cluster.Risk{Kind: cluster.RiskStaleReplicas, Source: r.name, Lacks: lacks.String()}
		}
	}
	return why
}

// mayHoldOtherShard reports whether r's replication ID is, or could be, that of another shard. This exposes a moved
// replica to a Sentinel that has never seen r's master, and so has no ID of it to compare. Such a copy must not be promoted.
//
// Rule: CL-43.
func (s *shard) mayHoldOtherShard(r *replica) bool {
	foreignID := s.of.Members.At(r.addr).ForeignReplID // r's ID when it was found to have copied a node other than the owner
	if r.copiedOtherNode() || (foreignID != "" && foreignID == r.info.ReplID) {
		return true
	}
	if r.of.infoAt != never || r.record.SyncedID == r.info.ReplID {
		return false // the master's ID is known, or r is recorded as having synchronized under this one
	}
	return s.of.replIDs.MayBeForeign(r.info.ReplID, r.of)
}

// firstUnpolledNode names a reachable node that may know of a risk and has not reported since a master went down; "" if there
// is none. Any surviving master can be the other end of a migration that began after the last routine poll.
//
// Rule: CL-41, CL-42.
func (c *Core) firstUnpolledNode(rc *redisCluster, down []*master) string {
	if len(down) == 0 || rc.View == nil {
		return ""
	}
	since := never
	for _, m := range down {
		since = max(since, m.sdownSince)
		for _, r := range m.replicas {
			if r.isUpAndConnected() && (rc.Members.At(r.addr).ImportsAt <= m.sdownSince || !r.reportedOnThisConnection()) {
				return r.name
			}
		}
	}
	for _, m := range rc.shards {
		at := m.addr
		// The shard may have a new master that this Sentinel has not followed yet.
		mayHaveSwitched := m.sdown || m.role == replication.Replica
		if owner := rc.View.Node(m.shard.Owner); owner != nil && mayHaveSwitched && m.findReplica(owner.Addr) != nil {
			at = owner.Addr
		}
		if rc.Members.At(at).OpenReportedAt <= since && (!m.sdown || c.successor(m) != nil) {
			return c.replicaName(at)
		}
	}
	return ""
}
