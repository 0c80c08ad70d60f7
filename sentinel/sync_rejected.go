package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// A replica acknowledges a replicated command even if it rejects it, for example because it has
// fewer databases than its master, lacks a module or has renamed the command. Only the counter
// unexpected_error_replies shows that. It also counts module commands that have failed on the master
// too, which syncrep.Failures excludes.
//
// Rule: SY-19, SY-29.

const (
	// repairDelay is how long a Sentinel must have led a repair before it starts it. A peer with a lower
	// run ID needs one INFO period to select the same replica, and one noticePeriod to report that.
	repairDelay = 3 * time.Second
	// maxWitnessGap is the longest time between two INFO replies in which a replica is taken to have had no unseen full sync.
	maxWitnessGap = 3 * time.Second
)

// repairPlan is this Sentinel's part in the next repair.
type repairPlan struct {
	runID   string        // of the replica that it selects; "" = none
	startAt time.Duration // 0 = it does not lead that repair
}

// rejections is what a Sentinel remembers about that counter on one process.
type rejections struct {
	known      bool
	count      int64
	undated    bool  // it had errors when it was first seen
	found      bool  // it has rejected a command since its last full sync
	foundCount int64 // the counter when the latest such command was found
	// repairedCount is the counter when a full sync ended. It is 0 unless that followed the latest rejection.
	repairedCount int64
	stoppedGroup  bool // see syncrep.Server
	backoff       syncrep.RepairBackoff

	failures syncrep.Failures
	// These describe its previous INFO as a replica.
	seenAt time.Duration
	linkUp bool
}

// infoCommand returns the poll of i. Synchronous mode needs the command statistics of a server with modules.
func (i *instance) infoCommand() []string {
	command := []string{i.link.word("INFO")}
	if !i.of.wantsSync() || !i.process.doubt.rejections.failures.NeedsCommandStats() {
		return command
	}
	return append(command, replication.InfoWithCommandStats(i.process.version)...)
}

// observeRejections takes a replica's latest INFO.
func (c *Core) observeRejections(r *replica) {
	in, memory := &r.info, &r.process.doubt.rejections
	wasKnown, isUnexplained := memory.known, memory.failures.Observe(in, r.infoText)
	if in.RejectedCommands < memory.count {
		memory.foundCount, memory.repairedCount = in.RejectedCommands, 0 // the statistics have been reset
	}
	memory.known, memory.count = true, in.RejectedCommands
	switch {
	case in.Role == replication.Replica && !wasKnown && in.RejectedCommands > 0 && c.isIncomplete(&r.instance):
		// This Sentinel had found that before its restart. During a repair, the replica reports that it never had a link.
		c.markRejecting(r)
	case in.Role != replication.Replica, in.LinkDown < 0:
		// The counter also includes errors in its append-only file, and those sent to its own replicas.
	case isUnexplained:
		c.markRejecting(r)
	case wasKnown, in.RejectedCommands == 0:
	default:
		memory.undated = true
	}
	// A full sync may have repaired those errors, so a member stays. Any other replica takes one before it joins.
	if memory.undated && !r.of.sync.record.HasProcess(in.RunID) {
		c.setIncomplete(&r.instance, true)
	}
}

// compareFailures follows observeRejections. resynced says that r's INFO shows a full sync.
func (c *Core) compareFailures(r *replica, resynced bool) {
	memory := &r.process.doubt.rejections
	// A short full sync can fall between two polls.
	mayHaveResynced := (r.info.LinkUp && !memory.linkUp) || c.now.Mono-memory.seenAt > maxWitnessGap
	memory.seenAt, memory.linkUp = c.now.Mono, r.info.LinkUp
	if resynced || mayHaveResynced || c.isIncomplete(&r.instance) {
		memory.failures.Interrupt()
	}
	if resynced {
		memory.failures.ForgetErrors()
	}
	c.findLoneFailures(r.of)
}

// observeMasterFailures takes the latest INFO of the server that m's configuration names.
func (c *Core) observeMasterFailures(m *master) {
	if !m.wantsSync() || m.info.Loading || m.info.Role != replication.Master {
		return
	}
	m.process.doubt.rejections.failures.Observe(&m.info, m.infoText)
	c.findLoneFailures(m)
}

// findLoneFailures marks each replica on which a module command has failed that the master or a
// member has executed. The last INFO of a server that is down still counts.
func (c *Core) findLoneFailures(m *master) {
	witnesses := []*syncrep.Failures{&m.process.doubt.rejections.failures}
	for _, r := range m.replicas {
		if m.sync.record.HasProcess(r.process.runID) && !c.isIncomplete(&r.instance) {
			witnesses = append(witnesses, &r.process.doubt.rejections.failures)
		}
	}
	for _, r := range m.replicas {
		failures := &r.process.doubt.rejections.failures
		// Without modules, observeRejections finds every error. Without a link, errors come from its own file.
		if !failures.NeedsCommandStats() || r.info.LinkDown < 0 {
			continue
		}
		if failures.FailedAlone(witnesses) {
			c.markRejecting(r)
		}
	}
}

func (c *Core) markRejecting(r *replica) {
	if !r.isRejecting() {
		c.logLine(event.LevelWarning, r.describe(c)+" "+syncrep.Rejecting.Describe()+", so it is not a valid copy until it has taken a full sync. Its log names the commands")
	}
	memory := &r.process.doubt.rejections
	memory.found, memory.foundCount, memory.repairedCount, memory.stoppedGroup = true, memory.count, 0, false
	r.process.doubt.resyncedAt = 0
	c.setIncomplete(&r.instance, true)
}

func (r *replica) isRejecting() bool { return r.process.doubt.rejections.found }

// rejectingMember returns a member whose acknowledgements must not confirm writes, or nil.
func (m *master) rejectingMember() *replica {
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.isRejecting() && m.sync.isMember(r.addr) })
	if k < 0 {
		return nil
	}
	return m.replicas[k]
}

// repairRejecting selects the next repair, and starts it if this Sentinel leads it. It needs no
// deadline, because stepSync runs every noticePeriod.
func (c *Core) repairRejecting(m *master) {
	plan, now := &m.sync.repair, c.now.Mono
	r := c.planRepair(m)
	if r == nil {
		*plan = repairPlan{}
		return
	}
	if plan.runID != r.info.RunID {
		*plan = repairPlan{runID: r.info.RunID}
	}
	if !c.leadsRepair(m) {
		plan.startAt = 0
		return
	}
	if plan.startAt == 0 {
		plan.startAt = now + repairDelay
	}
	backoff := &r.process.doubt.rejections.backoff
	if now < plan.startAt || !backoff.Permits(now) || !c.ensureSafeToRepoint(m, r) {
		return
	}
	c.forceFullSync(r, syncrep.Rejecting.Describe()+". If it rejects more, the next one waits at least "+status.Lasting(backoff.Start(now)))
}

// planRepair returns the replica that should take a full sync, or nil. It also notes which replicas have stopped the group.
func (c *Core) planRepair(m *master) *replica {
	if !slices.ContainsFunc(m.replicas, (*replica).isRejecting) || !c.mayForceFullSync(m) {
		return nil
	}
	record, servers := &m.sync.record, c.syncServers(m, c.now.Mono-confirmationAge)
	for k, r := range m.replicas {
		servers[k+1].ModuleFailures = r.process.doubt.rejections.failures.Total()
	}
	if record.IsStoppedByRejections(servers) {
		for _, r := range m.replicas {
			r.process.doubt.rejections.stoppedGroup = r.isRejecting()
		}
	}
	k := record.NextRepair(servers)
	if k < 0 {
		return nil
	}
	return m.replicas[k-1]
}

func (c *Core) leadsRepair(m *master) bool {
	var recent []syncrep.Notice
	for _, p := range m.peers {
		if p.counts() && p.sync.askedAt >= c.now.Mono-confirmationAge {
			recent = append(recent, p.sync.reply)
		}
	}
	own := c.notice(m)
	return own.LeadsRepair(recent, quorum.Need(m.voters(), m.options.Quorum))
}

// repairedReplicas lists the repairs for the peers. A short full sync falls between their polls,
// and it does not reset the counter.
func (m *master) repairedReplicas() (list []syncrep.Repaired) {
	for _, r := range m.replicas {
		memory := &r.process.doubt.rejections
		if memory.repairedCount > 0 {
			list = append(list, syncrep.Repaired{RunID: r.info.RunID, Rejected: memory.repairedCount})
		}
	}
	return list
}

// acceptRepairs takes what a peer knows about repairs. An entry of its list is outdated if the replica has
// rejected a command since, or if its counter has been reset.
func (c *Core) acceptRepairs(m *master, n *syncrep.Notice) {
	for _, r := range m.replicas {
		// After a restart, this Sentinel no longer knows which replicas had stopped the group.
		if r.isRejecting() && n.Repair == r.info.RunID {
			r.process.doubt.rejections.stoppedGroup = true
		}
		memory := &r.process.doubt.rejections
		for _, entry := range n.Repaired {
			isCurrent := memory.foundCount <= entry.Rejected && entry.Rejected <= memory.count
			if r.isRejecting() && entry.RunID == r.info.RunID && isCurrent {
				c.acceptFullSync(r)
				memory.repairedCount = entry.Rejected
			}
		}
	}
}
