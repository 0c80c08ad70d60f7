package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
)

// A replica's offset can overstate its data in two ways that only its history shows.
//
// A replica with an older version than its master skips the commands that it does not know. After its upgrade it
// continues with a partial sync and looks complete. It is therefore marked incomplete, and must take a full sync
// before it can become a member of the synchronous group. The record lists the members, which confirm writes.
//
// After a full sync, the append-only file has the previous data until its rewrite ends.
//
// Rule: SY-15, SY-16.

const (
	// resyncStagger separates the Sentinels, so that one full sync is enough.
	resyncStagger = 3 * time.Second
	// resyncRetry is the pause after a server has refused the commands.
	resyncRetry = 30 * time.Second
)

// copyIntegrity is what a Sentinel remembers about one replica process for these rules.
type copyIntegrity struct {
	resyncAt   time.Duration // when this Sentinel forces a full sync; 0 = not scheduled
	resyncedAt time.Duration // when a full sync from the master began; 0 = none is in progress

	fullSyncs syncrep.FullSyncs

	// stayedOut means that the replica has been outside the group since this Sentinel's settings began to exclude
	// it. If it is a member again, a peer has other settings, and the two would remove and add it indefinitely.
	stayedOut bool

	rejections syncrep.Rejections
	cleanStop  membership.CleanStop // its supervisor's claim
}

// isIncomplete reports whether i is marked as possibly lacking commands. The mark is saved by address, so it survives
// restarts of the server and of this Sentinel.
func (c *Core) isIncomplete(i *instance) bool {
	incomplete := i.of.copies.history.Incomplete
	return len(incomplete) > 0 && slices.Contains(incomplete, c.replicaName(i.addr))
}

// setIncomplete sets or clears i's saved mark. A complete copy also ends the suspicion that i has rejected a command.
func (c *Core) setIncomplete(i *instance, incomplete bool) {
	if !incomplete {
		i.process.doubt.rejections.Clear()
	}
	if i.of.copies.history.SetIncomplete(c.replicaName(i.addr), incomplete) {
		c.markMasterChanged(i.of)
	}
}

// observeCopyIntegrity checks a replica's latest INFO for signs that it lacks commands, and for a full sync that repairs it.
// It also updates stayedOut, which keeps Sentinels with different settings from removing and adding a member in turn.
func (c *Core) observeCopyIntegrity(r *replica) {
	m, in, doubt := r.of, &r.info, &r.process.doubt
	if m.wantsSync() {
		c.observeRejections(r)
		isOut := doubt.stayedOut || (m.synchronous() && !m.sync.record.HasProcess(in.RunID))
		doubt.stayedOut = isOut && c.candidateSetting(r) == names.CandidateNever
	}
	if !m.wantsSync() || in.Role != replication.Replica {
		return
	}
	hasResynced := doubt.fullSyncs.Observe(in, r.infoText) // INFO shows a full sync, so earlier errors no longer count
	doubt.rejections.ObserveLink(c.now.Mono, in.LinkUp, hasResynced, c.isIncomplete(&r.instance))
	c.markLoneModuleFailures(m)
	if !m.synchronous() {
		return
	}

	source := m.sourceReplicaOf(r)
	follows := r.followsAddr(m.addr) || in.ReplID == m.sync.record.ReplID
	skips := follows && !in.Version.CanFollow(m.process.Version)                  // its version lacks some of the master's commands
	copiesGaps := in.Syncing && source != nil && c.isIncomplete(&source.instance) // a full sync from an incomplete replica
	switch {
	case skips || copiesGaps:
		c.setIncomplete(&r.instance, true)
	case in.Syncing && r.followsAddr(m.addr): // a full sync that no Sentinel had to force
		doubt.resyncedAt = c.now.Mono
	case doubt.resyncedAt != 0 && r.infoSentAt >= doubt.resyncedAt && in.LinkUp: // the full sync that began then has finished
		c.acceptFullSync(r)
	}
}

// acceptFullSync clears the incomplete mark of a replica that has finished a full sync.
func (c *Core) acceptFullSync(r *replica) {
	doubt := &r.process.doubt
	if r.isRejecting() {
		doubt.rejections.NoteRepair()
		c.logLine(event.LevelNotice, r.describe(c)+" has taken a full sync, so it is a valid copy again")
		c.rescheduleAfterSyncChange(r.of)
	}
	doubt.resyncAt, doubt.resyncedAt = 0, 0
	c.setIncomplete(&r.instance, false)
}

// acceptJoined clears the incomplete mark of each process that joins with the next record. The Sentinel that proposed
// the record admits a replica only after its full sync, which this Sentinel may have missed.
func (c *Core) acceptJoined(m *master, next *syncrep.Record) {
	for _, member := range next.Members {
		i := m.instanceAt(m.sync.addrOf(member))
		if i != nil && !m.sync.record.HasProcess(member.RunID) {
			c.setIncomplete(i, false)
		}
	}
}

// resyncUpgraded forces a full sync of each incomplete replica that could otherwise join. The Sentinels act
// resyncStagger apart in the order of their run IDs, so normally only the first one has to.
func (c *Core) resyncUpgraded(m *master) {
	for _, r := range m.replicas {
		doubt := &r.process.doubt
		switch {
		case !c.needsResync(r):
			doubt.resyncAt = 0
		case doubt.resyncAt == 0:
			rank := m.countPeersThat(func(p *peer) bool { return p.runID < c.myID && c.isResponsivePeer(p) })
			doubt.resyncAt = c.now.Mono + time.Duration(rank)*resyncStagger
		}
		if doubt.resyncAt == 0 || c.now.Mono < doubt.resyncAt || !c.ensureSafeToRepoint(m, r) {
			continue
		}
		doubt.resyncAt = c.now.Mono + resyncRetry
		c.forceFullSync(r, "may have skipped commands of its master")
	}
}

// forceFullSync makes r discard its data and copy the master's. The caller must have checked ensureSafeToRepoint. why
// completes the log line's sentence about r.
func (c *Core) forceFullSync(r *replica, why string) {
	m := r.of
	c.logLine(event.LevelNotice, "Forcing a full sync of "+r.describe(c)+", which "+why)
	c.sendGated(&r.link.cmd, pending{kind: sendResync, inst: &r.instance}, replication.Resync(m.commandName, c.replicaofHost(&r.instance, m.addr), m.addr.Port)...)
}

// mayForceFullSync reports whether neither a failover nor an operator is changing m's servers.
func (c *Core) mayForceFullSync(m *master) bool {
	return c.hasSteadyMaster(m) && !c.inMaintenance(m)
}

// hasSteadyMaster reports whether no failover is in progress or likely. A full sync discards a copy that one could need.
func (c *Core) hasSteadyMaster(m *master) bool {
	return m.failover.state == stateNone && !m.sdown && !c.tilt
}

// needsResync reports whether only the incomplete mark keeps r from joining, so that a full sync is worth its cost.
func (c *Core) needsResync(r *replica) bool {
	m, in := r.of, &r.info
	if !m.synchronous() || !c.isIncomplete(&r.instance) || !r.reportedOnThisConnection() {
		return false
	}
	if r.isRejecting() {
		return false // it may reject the same commands again, so repairRejecting decides
	}
	inSync := in.LinkUp && in.ReplID == m.sync.record.ReplID && !in.RewritingAOF
	wouldJoin := in.Version.CanFollow(m.process.Version) && c.mayJoin(&r.instance) && !m.sync.record.HasProcess(in.RunID)
	// Maintenance is no obstacle: r already follows the record's master, and cannot rejoin without this sync.
	return inSync && wouldJoin && c.hasSteadyMaster(m) && !c.mustNotReconfigure(r)
}

// resyncReply handles the reply to forceFullSync. On success it records the time, so that observeCopyIntegrity accepts only
// later INFO as proof that the full sync has finished.
func (c *Core) resyncReply(i *instance, v resp.Value) {
	refused := roleChangeError(v)
	if refused != "" {
		c.logRoleChangeError(i, "refused the commands for a full sync", refused)
		return
	}
	i.process.doubt.resyncedAt = c.now.Mono
	c.requestInfoAfterCommand(i)
}
