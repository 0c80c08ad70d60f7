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

// This file finds the replicas that have rejected replicated commands (see syncrep.Rejections), and repairs them.
//
// Rule: SY-19, SY-29.

// repairDelay is how long a Sentinel must have led a repair before it starts it. A peer with a lower
// run ID needs one INFO period to select the same replica, and one noticePeriod to report that.
const repairDelay = 3 * time.Second

// repairPlan is this Sentinel's part in the next repair.
type repairPlan struct {
	runID   string        // of the replica that it selects; "" = none
	startAt time.Duration // 0 = it does not lead that repair
}

// infoCommand returns the poll of i. Synchronous mode needs the command statistics of a server with modules.
func (i *instance) infoCommand() []string {
	command := []string{i.link.word("INFO")}
	if !i.of.wantsSync() || !i.process.doubt.rejections.Failures.NeedsCommandStats() {
		return command
	}
	return append(command, replication.InfoWithCommandStats(i.process.version)...)
}

// observeRejections takes a replica's latest INFO.
func (c *Core) observeRejections(r *replica) {
	memory := &r.process.doubt.rejections
	if memory.Observe(&r.info, r.infoText, c.isIncomplete(&r.instance)) {
		c.markRejecting(r)
	}
	// A full sync may have repaired undated errors, so a member stays. Any other replica takes one before it joins.
	if memory.IsUndated() && !r.of.sync.record.HasProcess(r.info.RunID) {
		c.setIncomplete(&r.instance, true)
	}
}

// observeMasterFailures takes the latest INFO of the server that m's configuration names.
func (c *Core) observeMasterFailures(m *master) {
	if !m.wantsSync() || m.info.Loading || m.info.Role != replication.Master {
		return
	}
	m.process.doubt.rejections.Failures.Observe(&m.info, m.infoText)
	c.findLoneFailures(m)
}

// findLoneFailures marks each replica on which a module command has failed that the master or a
// member has executed. The last INFO of a server that is down still counts.
func (c *Core) findLoneFailures(m *master) {
	witnesses := []*syncrep.Failures{&m.process.doubt.rejections.Failures}
	for _, r := range m.replicas {
		if m.sync.record.HasProcess(r.process.runID) && !c.isIncomplete(&r.instance) {
			witnesses = append(witnesses, &r.process.doubt.rejections.Failures)
		}
	}
	for _, r := range m.replicas {
		failures := &r.process.doubt.rejections.Failures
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
	r.process.doubt.rejections.Mark()
	r.process.doubt.resyncedAt = 0
	c.setIncomplete(&r.instance, true)
}

func (r *replica) isRejecting() bool { return r.process.doubt.rejections.IsFound() }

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
	backoff := &r.process.doubt.rejections.Backoff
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
		servers[k+1].ModuleFailures = r.process.doubt.rejections.Failures.Total()
	}
	if record.IsStoppedByRejections(servers) {
		for _, r := range m.replicas {
			r.process.doubt.rejections.StoppedGroup = r.isRejecting()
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
		if memory.RepairedCount() > 0 {
			list = append(list, syncrep.Repaired{RunID: r.info.RunID, Rejected: memory.RepairedCount()})
		}
	}
	return list
}

// acceptRepairs takes what a peer knows about repairs.
func (c *Core) acceptRepairs(m *master, n *syncrep.Notice) {
	for _, r := range m.replicas {
		// After a restart, this Sentinel no longer knows which replicas had stopped the group.
		if r.isRejecting() && n.Repair == r.info.RunID {
			r.process.doubt.rejections.StoppedGroup = true
		}
		memory := &r.process.doubt.rejections
		for _, entry := range n.Repaired {
			if entry.RunID == r.info.RunID && memory.IsRepairedBy(entry.Rejected) {
				c.acceptFullSync(r)
				memory.NotePeerRepair(entry.Rejected)
			}
		}
	}
}
