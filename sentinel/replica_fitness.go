package sentinel

import (
	"slices"

	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/membership"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/supervised"
)

// This file has the evidence on whether a replica can replace its master without a loss, in every mode.
// A supervisor is the `gosentinel server` process that runs a server and reports its state to the Sentinels.

// currency returns whether r kept up with its master until the master failed. It is unknown while r is down. It is
// the evidence for promoting r sooner than a cluster or Redis Sentinel would.
//
// Rule: CL-47.
func (r *replica) currency() health.Currency {
	if r.sdown {
		return health.Unknown
	}
	m := r.of
	return health.Replica{
		Info: &r.info, InfoAt: r.infoAt, Lags: m.lags(r), MasterOffset: m.copies.last.Offset, MasterServedAt: m.copies.servedAt,
	}.Currency()
}

// rememberLag runs after each INFO reply of r. If r was behind when its master failed, it stores r's offset, so that
// hasFallenBehind stays true until r receives more data. The comparison that shows the lag is no longer possible once
// the master has restarted or r has been detached, and r could then pass for a current copy and be promoted.
func (r *replica) rememberLag() {
	if r.hasFallenBehind() {
		r.outdatedOffset = r.info.Offset
	}
}

// hasFallenBehind reports whether r was outdated when its master failed, and has received nothing since.
//
// Rule: CL-47.
func (r *replica) hasFallenBehind() bool {
	if r.outdatedOffset != 0 && r.outdatedOffset == r.info.Offset {
		return true
	}
	// A restarted master's replies and offsets say nothing about the time before its failure.
	servesAgain := r.of.copies.history.Pending != 0
	return r.of.sdown && !servesAgain && r.currency() == health.Outdated
}

// isCurrent reports whether r is known to have kept up with its master until that failed, so that it can replace the master.
func (r *replica) isCurrent() bool { return r.currency() == health.Current }

// hasOutdatedFiles reports whether r would lose its data in a power cut. After a full sync or a start from a snapshot, the
// append-only file lacks that data until its rewrite ends.
//
// Rule: M-73.
func (r *replica) hasOutdatedFiles() bool {
	if membership.Preparing(&r.info) {
		return true // this is known before its supervisor has registered
	}
	isReported := r.infoAt < r.process.FilesOutdatedUntil
	// A synchronous group infers it too, because its servers need no supervisor.
	return r.info.RewritingAOF && (isReported || r.process.doubt.fullSyncs.HasStaleFile())
}

// isReplacingFiles reports whether r has outdated files that its rewrite will repair. The supervisor of a synchronous master
// waits for such a replica before it stops the master, which would be futile if the rewrite cannot succeed.
func (c *Core) isReplacingFiles(r *replica) bool {
	return r.hasOutdatedFiles() && !c.cannotWriteFiles(r)
}

// mustMoveNow reports whether m's supervisor is stopping it, and has waited long enough for a replica's files. That is half
// of stop-timeout, and at most a minute. A switchover may then promote a replica with outdated files, because a failover
// after the stop would promote it too, and also lose the writes in flight.
func (c *Core) mustMoveNow(m *master) bool {
	return m.process.IsStopping && c.now.Mono >= m.process.StoppingSince+membership.FilesWait(m.final.StopTimeout)
}

// isFitForMove reports whether the Sentinels may choose r, or recommend it, in place of a working master. Failback and the
// placement of cluster masters use it. Such a move is optional, so any lag or disk problem rules it out.
func (c *Core) isFitForMove(r *replica) bool {
	if !r.isInSync() || r.hasOutdatedFiles() {
		return false
	}
	return !r.process.fsyncs.Delayed() && !c.cannotWriteFiles(r)
}

// cannotWriteFiles reports whether a save or rewrite on r has failed, or would fail.
func (c *Core) cannotWriteFiles(r *replica) bool {
	if r.process.cannotSave {
		return true
	}
	// A server that has just restarted on a full disk has not failed a write yet.
	return slices.ContainsFunc(r.of.conditions, func(condition supervised.Condition) bool {
		isAboutDisk := condition.Code == diagnose.CodeDiskFull || condition.Code == diagnose.CodeRewriteNeeded
		return isAboutDisk && condition.Addr.Same(r.addr) && c.conditionHolds(r.of, condition)
	})
}
