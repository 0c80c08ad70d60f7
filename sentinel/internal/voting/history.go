package voting

import (
	"time"

	"gosentinel/quorum"
)

// History is what a Sentinel remembers between its attempts to lead a failover of one master.
//
// Rule: election.md section 2.
type History struct {
	Attempts    int                   // started in this outage
	LastAttempt time.Duration         // the start of the latest attempt; DistantPast = none
	Hurried     int                   // consecutive attempts that closely followed the previous one
	Lost        int                   // consecutive lost elections, which lengthen the backoff
	Expired     int                   // elections that timed out in this outage
	Failed      map[quorum.RunID]bool // candidates whose attempt failed; they rank last

	HasNoProspect     bool          // no server could be promoted at the last evaluation
	ProspectChangedAt time.Duration // when that last changed; DistantPast = it has not

	PauseUntil        time.Duration // no attempt starts before this time; DistantPast = no pause
	PauseAfterFailure bool          // the pause follows a failed attempt, not a lost election
	Shortened         int           // how often a newly eligible server has shortened a pause
	loggedPauseUntil  time.Duration // the PauseUntil that was last logged

	hadEnoughReplicas   bool // min-good-replicas was met at the last evaluation
	wasMasterRestorable bool // the master itself was the server to promote at the last evaluation

	recoveryAborts      int           // attempts aborted since recoveryAbortsSince because the master recovered
	recoveryAbortsSince time.Duration // the first of those aborts; never = none
}

// NewHistory returns a history without attempts.
func NewHistory() History {
	return History{LastAttempt: never, ProspectChangedAt: never, PauseUntil: never, loggedPauseUntil: never, recoveryAbortsSince: never}
}

// NoteAttempt records the start of an attempt.
//
// Rule: E-16.
func (h *History) NoteAttempt(now time.Duration) {
	h.Attempts++
	if quorum.Hurried(now-h.LastAttempt, h.Hurried) {
		h.Hurried++
	} else {
		h.Hurried = 0
	}
	h.LastAttempt = now
}

// NoteWon ends a series of lost elections.
func (h *History) NoteWon() { h.Lost = 0 }

// NoteLost counts an election that could not be won.
func (h *History) NoteLost() { h.Lost++ }

// NoteExpired counts an election that timed out.
func (h *History) NoteExpired() { h.Expired++ }

// NoteProspect records whether an election could succeed, and when that changed.
func (h *History) NoteProspect(now time.Duration, prospect quorum.Prospect) {
	if isHopeless := prospect != quorum.CanSucceed; isHopeless != h.HasNoProspect {
		h.HasNoProspect, h.ProspectChangedAt = isHopeless, now
	}
}

// NoteRecovery counts an attempt that was aborted because the master responded again. Such aborts are limited per
// period, so that a flapping master is failed over eventually.
func (h *History) NoteRecovery(now, period time.Duration) {
	if now > h.recoveryAbortsSince+period {
		h.recoveryAborts, h.recoveryAbortsSince = 0, now
	}
	h.recoveryAborts++
	h.ResetBackoff()
}

// Recoveries returns the count of NoteRecovery in the current period.
func (h *History) Recoveries(now, period time.Duration) int {
	if now > h.recoveryAbortsSince+period {
		return 0
	}
	return h.recoveryAborts
}

// ResetBackoff clears the attempt counters and the pause, so that the next outage starts without a backoff.
func (h *History) ResetBackoff() {
	h.Attempts, h.Lost, h.Expired, h.PauseUntil, h.PauseAfterFailure = 0, 0, 0, never, false
}

// ExpireBackoff discards the backoff if its pause is over and no attempt has started for the given time. A master that
// flaps keeps its backoff, because that limits the rate of elections.
//
// Rule: E-19.
func (h *History) ExpireBackoff(now, quiet time.Duration) {
	if now <= max(h.PauseUntil, h.LastAttempt+quiet) {
		return
	}
	h.ResetBackoff()
	h.Shortened = 0
}

// PauseBriefly delays the next election without the backoff that follows a failed attempt. Such a pause is too short
// to be logged or shortened.
func (h *History) PauseBriefly(until time.Duration) { h.PauseUntil, h.PauseAfterFailure = until, false }

// BackOff delays the next election after a failed attempt.
func (h *History) BackOff(until time.Duration) { h.PauseUntil, h.PauseAfterFailure = until, true }

// IsBackingOff reports whether the pause after a failed attempt is in force.
func (h *History) IsBackingOff(now time.Duration) bool {
	return h.PauseAfterFailure && h.PauseUntil > now
}

// MarkPauseLogged reports whether the pause after a failed attempt has yet to be logged, and records that it now is.
func (h *History) MarkPauseLogged(now time.Duration) (isNew bool) {
	isNew = h.IsBackingOff(now) && h.loggedPauseUntil != h.PauseUntil
	if isNew {
		h.loggedPauseUntil = h.PauseUntil
	}
	return isNew
}

// ObserveGroup records whether min-good-replicas is met and whether the master itself is the server to promote. It
// reports whether either has become true since the last call.
func (h *History) ObserveGroup(hasEnoughReplicas, isMasterRestorable bool) (hasImproved bool) {
	hasImproved = hasEnoughReplicas && !h.hadEnoughReplicas || isMasterRestorable && !h.wasMasterRestorable
	h.hadEnoughReplicas, h.wasMasterRestorable = hasEnoughReplicas, isMasterRestorable
	return hasImproved
}

// ShortenPause ends the pause early. The remaining pause doubles each time, so that a flapping replica cannot cause a
// stream of elections.
//
// Rule: E-58.
func (h *History) ShortenPause(now time.Duration) {
	h.PauseUntil = min(h.PauseUntil, now+time.Second<<min(h.Shortened, 10))
	h.Shortened++
}

// MarkFailed records that an attempt of a candidate has failed.
func (h *History) MarkFailed(id quorum.RunID) {
	if h.Failed == nil {
		h.Failed = map[quorum.RunID]bool{}
	}
	h.Failed[id] = true
}

// ForgetCandidate discards the failed attempts of a peer that is removed.
func (h *History) ForgetCandidate(id quorum.RunID) { delete(h.Failed, id) }

// RanksBefore reports whether Sentinel a starts an election before Sentinel b. Sentinels whose last attempt failed go
// after all others, so that one that cannot succeed does not block the rest. Within each group, the lower run ID goes
// first.
//
// Rule: E-12.
func (h *History) RanksBefore(a, b quorum.RunID) bool {
	if h.Failed[a] != h.Failed[b] {
		return h.Failed[b]
	}
	return a < b
}
