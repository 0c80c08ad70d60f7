package sentinel

import (
	"slices"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// loading reports whether the master replies, but only with LOADING. That counts as
// up for failure detection. Its last INFO may predate the restart, so a LOADING reply
// to PING counts too. Explanations and findings use this to show that such a master does not serve clients.
func (m *master) loading() bool {
	return !m.sdown && (m.info.Loading || m.link.openProblems.IsActive(problems.State, "LOADING"))
}

// rejectsWrites reports whether the master replies NOREPLICAS to writes. INFO does not
// give the value of min-replicas-to-write, so only a count of zero proves it.
func (m *master) rejectsWrites() bool {
	in := &m.info
	if m.role != replication.Master || !in.MinReplicas || in.GoodReplicas > 0 {
		return false
	}
	if slices.ContainsFunc(in.Replicas, func(r replication.Reported) bool { return r.Online }) {
		return true // they are connected, and lag too much
	}
	// A new master's INFO can predate its replicas' connections and is not repeated for ten seconds,
	// so a replica that has reported a link since then overrides it.
	return !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.info.LinkUp && r.infoAt >= m.infoAt })
}

// hasRejectedWrites reports whether the master has recently replied NOREPLICAS. Unlike rejectsWrites, it detects a
// master that has some good replicas but too few. It may be one INFO period out of date.
func (m *master) hasRejectedWrites() bool {
	return m.info.MinReplicas && m.process.rejections.AreCurrent
}

// impairment returns why a master rejects clients' commands although it replies to PING, or nil if no such reason is
// known: it is loading its data, has too few replicas for min-replicas-to-write, or is a linked seed. That is a server
// which only the configuration file names as the master, and which replicates from another. Explanations and findings
// use this so that they do not present such a master as healthy. It has no effect on failure detection.
func (m *master) impairment() refusal.Reason {
	switch {
	case m.loading():
		return refusal.Loading
	case m.rejectsWrites():
		return refusal.NoReplicas
	case m.isLinkedSeed():
		return refusal.SeedIsReplica{Source: replication.Join(m.info.MasterHost, m.info.MasterPort)}
	}
	return nil
}

// hasTLSFailure reports whether a TLS error currently prevents connections to i, which verdicts and findings then name as the cause.
func (i *instance) hasTLSFailure() bool {
	return i.link.openProblems.IsActive(problems.Connect, connerr.TLSWord) && i.link.failure.Fault == status.FaultTLS
}

// tlsFailures lists the servers and peers of m that are unreachable because of a TLS error.
func (c *Core) tlsFailures(m *master) (failures []diagnose.TLSFailure) {
	m.eachInstance(func(i *instance) {
		if i.hasTLSFailure() {
			failures = append(failures, diagnose.TLSFailure{Address: c.replicaName(i.addr), Cause: i.link.failure.Text, IsMaster: i == m.announcedInstance()})
		}
	})
	return failures
}

// downCause describes why m is SDOWN, for operators. A master that replies can be SDOWN too: for example, it is a linked seed
// (see impairment), has restarted in synchronous mode, or is unfit because it has lost its data or its role in a restart.
func (c *Core) downCause(m *master) string {
	d := diagnose.DownMaster{
		Silence: m.link.silence(c), DownAfter: m.downAfter, NeverReplied: m.link.pings.NeverReplied(),
		IsReplaced: m.seed.isReplaced, HasOtherNode: m.shard != nil && m.shard.HasOtherNode(m.addr),
		IsShutdownOverdue: m.shutdownDownTime() <= c.now.Mono, ShuttingDownFor: c.now.Mono - m.link.shutdown.SeenAt,
		IsReplica: m.isLinkedSeed(), MasterHost: m.info.MasterHost, MasterPort: m.info.MasterPort,
		MayHaveRestarted: m.syncDownTime() != farAway, IsSynchronous: m.synchronous(), HasCurrentInfo: m.reportedOnThisConnection(),
	}
	if m.copies.unfit {
		d.IsUnfit, d.DataLoss = true, diagnose.UnfitMaster(m.role == replication.Replica, m.copies.restart.LossText())
	}
	code, evidence := c.hostEvidence(m)
	d.IsHostFailing, d.HostEvidence = code != "", evidence
	return d.Cause()
}
