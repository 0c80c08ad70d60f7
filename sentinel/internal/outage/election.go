package outage

import (
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/sentinel/status"
)

// Down describes an SDOWN of the master.
type Down struct {
	Cause        string
	Evidence     string        // as in status.Report
	Unresponsive time.Duration // how long the master has not replied
}

// SDown records that this Sentinel has marked the master as down. Only the first SDOWN before a
// promotion starts the outage.
func (r *Report) SDown(now time.Duration, d Down) {
	if r.sdownAt == never && r.promotedAt == never {
		r.sdownAt = now
		r.report.Evidence = d.Evidence
		r.setPhase("detect_us", d.Unresponsive)
		delete(r.report.Phases, "elect_us") // an election before the outage is not one of its phases
	}
	r.mark(now, "sdown", self, "SDOWN: %s", d.Cause)
}

// ODown records that enough Sentinels agree that the master is down.
func (r *Report) ODown(now time.Duration, agreeing, voters, quorum int) {
	if r.odownAt == never && r.electedAt == never {
		r.odownAt = now
		r.setPhase("agree_us", now-r.outageStart())
	}
	r.mark(now, "odown", self, "ODOWN: reported down by %d of %s, quorum is %d", agreeing, plural.Count(voters, "Sentinel"), quorum)
}

// WaitingForCluster is the reason for a hold during which a Redis Cluster may fail over itself.
const WaitingForCluster = "waiting for the cluster to recover or elect a replica"

// IsHeld reports whether a hold has started and not ended.
func (r *Report) IsHeld() bool { return r.holdFrom != never }

// StartHold records that the automatic failover is deliberately delayed.
func (r *Report) StartHold(now, until time.Duration, reason string) {
	r.holdFrom, r.holdUntil = now, until
	r.mark(now, "held", self, "failover on hold: %s", reason)
}

// MoveHold changes the expected end of the current hold.
func (r *Report) MoveHold(until time.Duration) { r.holdUntil = until }

// EndHold adds the current hold, if any, to the total. A hold that has expired counts only until
// then, because the core notices the expiry only when it is this Sentinel's turn.
func (r *Report) EndHold(now time.Duration) {
	if !r.IsHeld() {
		return
	}
	lasted := min(now, r.holdUntil) - r.holdFrom
	r.held, r.holdFrom = r.held+lasted, never
	r.mark(now, "released", self, "the hold ended after %s", status.Lasting(lasted))
}

// AttemptStarted records whether this Sentinel's new attempt only changes the members of a
// synchronous group.
func (r *Report) AttemptStarted(changesMembers bool) {
	r.mayChangeMembers = r.mayChangeMembers && changesMembers
}

// VotedForSelf records that this Sentinel has started an election.
func (r *Report) VotedForSelf(now time.Duration, epoch uint64) {
	r.report.Role, r.report.Epoch = "leader", epoch
	r.mark(now, "stood", self, "started an election in epoch %d", epoch)
}

// VotedFor records this Sentinel's vote for a peer.
func (r *Report) VotedFor(now time.Duration, candidate string, epoch uint64) {
	r.report.Role, r.report.Epoch = "voter", epoch
	r.mark(now, "voted", self, "voted for %s in epoch %d", candidate, epoch)
}

// ClaimFirstStore reports whether the caller must store the report after a vote, and then counts it
// as stored. That leaves a record of the vote even if this Sentinel crashes.
func (r *Report) ClaimFirstStore() bool {
	if r.isStored || r.IsMemberChange() {
		return false
	}
	r.isStored = true
	return true
}

// VoteReply records a peer's reply to this Sentinel's vote request. It sets v.Answered.
func (r *Report) VoteReply(now time.Duration, v status.CountedVote) {
	if len(r.report.Votes) == maxVotes {
		return
	}
	v.Answered = (now - r.openedAt).Microseconds()
	r.report.Votes = append(r.report.Votes, v)
	r.mark(now, "answered", v.Peer, "vote reply from %s: %s", v.Peer, v.Voice)
}

// Elected records that this Sentinel has won an election.
//
// Rule: O-38.
func (r *Report) Elected(now time.Duration, votes, voters, needed int) {
	if r.promotedAt != never {
		r.forgetPromotion()
	}
	since := r.odownAt
	if since == never {
		since = r.outageStart()
	}
	r.electedAt, r.report.Loss = now, ""
	// Subtract the truncated hold, so that the two phases add up to the truncated total.
	r.report.Phases["elect_us"] = (now - since).Microseconds() - r.held.Microseconds()
	if r.held > 0 {
		r.setPhase(status.PhaseHeld, r.held)
	}
	r.mark(now, "elected", self, "elected with %d of %s, %d needed", votes, plural.Count(voters, "vote"), needed)
}

// forgetPromotion removes an earlier attempt's promotion, which another switch has overruled.
func (r *Report) forgetPromotion() {
	r.promotedAt, r.report.To = never, ""
	delete(r.report.Phases, status.PhaseFirstReplica)
	for _, phase := range status.Phases[3:] { // promote_us and later
		delete(r.report.Phases, phase)
	}
}

// Aborted records that this Sentinel's attempt has failed. The outage may continue, so the report
// stays unfinished until Close.
func (r *Report) Aborted(now time.Duration, epoch uint64, result Result) {
	r.report.Loss = ""
	r.mark(now, "gave_up", self, "this Sentinel's attempt in epoch %d ended: %s", epoch, result)
}

// MasterConfirmed records that an election has left the master in place.
//
// Rule: O-36, P-28.
func (r *Report) MasterConfirmed(now time.Duration, epoch uint64) {
	r.report.Epoch = epoch
	r.mark(now, "confirmed", self, "%s remains the master in epoch %d", r.report.From, epoch)
}
