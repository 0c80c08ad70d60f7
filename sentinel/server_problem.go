package sentinel

import (
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/health"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// resources returns the memory and persistence figures of i, or nil if it has sent no INFO on the current connection,
// because older figures may be those of another process.
func (i *instance) resources() *status.ServerResources {
	if !i.reportedOnThisConnection() {
		return nil
	}
	r := health.ReadResources(i.infoText)
	if r != nil {
		r.LastBackup = i.process.LastBackup
	}
	return r
}

// lastBackup returns the value of status.Overview.LastBackup. Every host takes its own backups, whatever its server's role.
//
// Rule: M-46.
func (m *master) lastBackup() *int64 {
	var newest int64
	isScheduled := false
	m.eachServer(func(i *instance) {
		newest, isScheduled = max(newest, i.process.LastBackup), isScheduled || i.process.HasBackupSchedule
	})
	if !isScheduled {
		return nil
	}
	return new(newest)
}

// serverProblems returns the memory, persistence and replication problems of m's servers.
//
// Rule: M-53.
func (c *Core) serverProblems(m *master) (problems []status.ServerProblem) {
	m.eachServer(func(i *instance) {
		problems = append(problems, diagnose.ResourceProblems(c.subject(i), i.resources(), i == m.announcedInstance())...)
	})
	return append(problems, c.replicationProblems(m)...)
}

// observeStreams records, from the INFO of a master that has loaded its data, the rejected writes, an offset against
// which lag is measured, and each replica's full syncs and restarts, which reveal a loop of full syncs and its cause.
//
// Rule: SY-21, SY-22.
func (c *Core) observeStreams(m *master) {
	m.process.rejections.Observe(m.infoText)
	m.checkpoints.Observe(m.info.ReplID, m.info.MasterOffset, c.now.Mono)
	for _, r := range m.replicas {
		// A stopped replica did not cause another one's full syncs.
		if !r.sdown && r.followsAddr(m.addr) {
			r.resyncs.Observe(m.info.RunID, m.infoText, r.info.LinkUp, c.now.Mono)
			r.resyncs.ObserveReplica(r.info.RunID)
		}
	}
}

// lags reports whether r lacks writes that m had at least 2 s ago. Under load, any replica trails the latest offset.
func (m *master) lags(r *replica) bool {
	return m.checkpoints.Lags(r.info.Offset, m.infoEntryOf(r), m.infoText)
}

// replicationProblems returns an import in progress, or else the replicas that lag or repeat full syncs. Those are measured
// against the master's INFO, so there are none without a working master. In an import, the master itself replicates from a
// server outside the group, to migrate its data.
func (c *Core) replicationProblems(m *master) (problems []status.ServerProblem) {
	if c.isImporting(m) {
		return []status.ServerProblem{{Address: c.replicaName(m.addr), Code: status.ProblemImporting, Text: health.ImportProgress(&m.info, m.infoText)}}
	}
	if m.sdown || m.role != replication.Master {
		return nil
	}
	for _, r := range m.replicas {
		switch {
		case r.sdown:
		case r.resyncs.IsLoop(): // repeated full syncs explain any lag
			text := advice.Sentences(r.resyncs.Problem(r.infoText, m.infoText, ""))
			problems = append(problems, status.ServerProblem{Address: r.name, Code: status.ProblemSyncLoop, Text: text})
		case r.info.LinkUp && m.lags(r):
			problems = append(problems, diagnose.LagProblem(r.name))
		}
	}
	return problems
}
