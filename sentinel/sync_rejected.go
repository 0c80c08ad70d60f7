package sentinel

import (
	"slices"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// A replica acknowledges a replicated command even if it has rejected it, so its offset overstates its data. This
// file finds such replicas (see syncrep.Rejections) and repairs them with a forced full sync. A full sync discards
// the replica's data, so the Sentinels agree on one replica at a time, in the notices that they exchange every second.
// The record lists the members of a synchronous group: the master and the replicas that may confirm writes. A replica that
// is marked incomplete may lack commands, and cannot join before a full sync.
//
// Rule: SY-19, SY-29.

// infoCommand returns the INFO command that polls i. In synchronous mode, a server with modules must also return its
// command statistics, which distinguish harmless failures of module commands from rejections.
func (i *instance) infoCommand() []string {
	command := []string{i.link.commandName("INFO")}
	if !i.of.wantsSync() || !i.process.doubt.rejections.Failures.NeedsCommandStats() {
		return command
	}
	return append(command, replication.InfoWithCommandStats(i.process.Version)...)
}

// observeRejections checks a replica's latest INFO for newly rejected commands.
func (c *Core) observeRejections(r *replica) {
	memory := &r.process.doubt.rejections
	if memory.Observe(&r.info, r.infoText, c.isIncomplete(&r.instance)) {
		c.markRejecting(r)
	}
	// Errors from before the first INFO may predate the last full sync, so a member stays in the record.
	// Any other replica takes a full sync before it joins.
	if memory.IsUndated() && !r.of.sync.record.HasProcess(r.info.RunID) {
		c.setIncomplete(&r.instance, true)
	}
}

// observeMasterFailures records the failed commands in the master's latest INFO, and compares the replicas with them.
func (c *Core) observeMasterFailures(m *master) {
	if !m.wantsSync() || m.info.Loading || m.info.Role != replication.Master {
		return
	}
	m.process.doubt.rejections.Failures.Observe(&m.info, m.infoText)
	c.markLoneModuleFailures(m)
}

// markLoneModuleFailures marks as rejecting each replica on which a module command has failed although the master or a
// member executed it. A module may replicate a command that fails on every server, which is harmless, so only this
// comparison shows a loss. The last INFO of a server that is down still counts.
func (c *Core) markLoneModuleFailures(m *master) {
	witnesses := []*syncrep.Failures{&m.process.doubt.rejections.Failures}
	for _, r := range m.replicas {
		if m.sync.record.HasProcess(r.process.RunID) && !c.isIncomplete(&r.instance) {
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

// markRejecting records that r lacks a replicated command. A full sync that began earlier no longer counts as its
// repair.
func (c *Core) markRejecting(r *replica) {
	if !r.isRejecting() {
		c.logLine(event.LevelWarning, r.describe(c)+" "+syncrep.Rejecting.Describe()+", so it is not a valid copy until it has taken a full sync. Its log names the commands")
	}
	r.process.doubt.rejections.Mark()
	r.process.doubt.resyncedAt = 0
	c.setIncomplete(&r.instance, true)
}

func (r *replica) isRejecting() bool { return r.process.doubt.rejections.IsFound() }

// rejectingMember returns a member whose acknowledgements must not confirm writes, or nil. Proxies cannot tell, so no lease
// is granted to them while there is one.
func (m *master) rejectingMember() *replica {
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.isRejecting() && m.sync.isMember(r.addr) })
	if k < 0 {
		return nil
	}
	return m.replicas[k]
}

// repairRejecting selects the next repair, and starts it if this Sentinel leads it. It needs no
// deadline, because stepSync runs every syncrep.NoticePeriod. A backoff spaces the repairs of a replica that keeps rejecting.
func (c *Core) repairRejecting(m *master) {
	plan, now := &m.sync.repair, c.now.Mono
	r := c.planRepair(m)
	if r == nil {
		*plan = syncrep.RepairPlan{}
		return
	}
	plan.Select(r.info.RunID)
	backoff := &r.process.doubt.rejections.Backoff
	isDue := plan.Advance(c.leadsRepair(m), now) // true once it has led without interruption for a delay
	if !isDue || !backoff.Permits(now) || !c.ensureSafeToRepoint(m, r) {
		return
	}
	c.forceFullSync(r, syncrep.Rejecting.Describe()+". If it rejects more, the next one waits at least "+status.Lasting(backoff.Start(now)))
}

// planRepair returns the replica that should take a full sync, or nil. It also sets StoppedGroup on the rejecting
// replicas if too few others remain to acknowledge writes; that makes their repair due.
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

// leadsRepair reports whether this Sentinel performs the selected repair: enough Sentinels for an election have
// recently selected the same replica, and this one has the lowest run ID among them.
func (c *Core) leadsRepair(m *master) bool {
	var recent []syncrep.Notice
	for _, p := range m.peers {
		if p.countsAsVoter() && p.sync.HasReplySince(c.now.Mono-confirmationAge) {
			recent = append(recent, p.sync.Reply)
		}
	}
	own := c.notice(m)
	return own.LeadsRepair(recent, quorum.Need(m.voters(), m.options.Quorum))
}

// repairedReplicas lists the finished repairs for this Sentinel's notices. Peers may not detect them otherwise,
// because a short full sync falls between their polls and does not reset the replica's error counter.
func (m *master) repairedReplicas() (list []syncrep.Repaired) {
	for _, r := range m.replicas {
		memory := &r.process.doubt.rejections
		if memory.RepairedCount() > 0 {
			list = append(list, syncrep.Repaired{RunID: r.info.RunID, Rejected: memory.RepairedCount()})
		}
	}
	return list
}

// acceptRepairs applies the selected and the finished repairs in a peer's notice. A finished one clears r's marks,
// unless r has rejected another command since.
func (c *Core) acceptRepairs(m *master, n *syncrep.Notice) {
	for _, r := range m.replicas {
		// The peer's selection shows that r had stopped the group, which this Sentinel forgets in a restart.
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
