package outage

import (
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/status"
)

var attemptCauses = [...]string{
	attempt.Automatic: CauseDown, attempt.Manual: CauseManual, attempt.Coordinated: CauseCoordinated,
	attempt.Dispute: CauseRepair, attempt.Adoption: CauseRepair,
}

// CauseOf returns the report's cause for a kind of failover.
func CauseOf(kind attempt.Kind) string { return attemptCauses[kind] }

var abortResults = map[event.Type]Result{
	event.FailoverAbortNotElected: NotElected, event.FailoverAbortNoGoodSlave: NoGoodReplica, event.FailoverAbortSlaveTimeout: PromotionTimeout,
}

// ResultOf returns the result of an attempt that an event aborts, or "" for another event.
func ResultOf(t event.Type) Result { return abortResults[t] }

var losses = map[event.LogCode]string{
	event.LogSyncLossAccepted: status.LossAccepted, event.LogSyncColdStart: status.LossColdStart, event.LogBestCopyPromoted: status.LossBestCopy,
}

// LossOf returns the report's Loss for a log line that says that a promotion may lose data, and false for another line.
func LossOf(code event.LogCode) (loss string, isLoss bool) {
	loss, isLoss = losses[code]
	return loss, isLoss
}

// CountsAsFailure reports whether this Sentinel's aborted attempt is a failed failover rather than routine.
//
// Rule: O-24b.
func (r *Report) CountsAsFailure(kind attempt.Kind, result Result, isMasterDown bool) bool {
	// Candidates compete during an outage, and to record a switch that the servers have made themselves.
	// They routinely lose an election, and one of them then leads.
	lostToPeer := result == NotElected && (isMasterDown || !kind.IsManual())
	// The Sentinels of a new group can hold their first election before its servers have started.
	isStartup := r.IsStartup() && !kind.IsManual()
	return !lostToPeer && !isStartup && !r.IsMemberChange()
}
