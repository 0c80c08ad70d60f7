package diagnose

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// A master's verdict is the first that applies of those of its Activity, of its Outage while it is ODOWN, of its
// Suspicion while it is SDOWN, and of its Readiness. The core gathers the facts of a later one only if it needs them.
//
// Rule: O-31.

// Electorate counts the Sentinels that monitor a master, including this one.
type Electorate struct {
	Voters int
	Usable int // voters that could vote now
	Quorum int
}

// Needed returns the number of votes that elect a leader.
func (e Electorate) Needed() int { return quorum.Need(e.Voters, e.Quorum) }

func (e Electorate) canElect() bool { return e.Usable >= e.Needed() }

func (e Electorate) shortfall() string {
	return fmt.Sprintf("%d of %s usable, %d needed", e.Usable, plural.Count(e.Voters, "Sentinel"), e.Needed())
}

// Phase is what this Sentinel is doing about a master.
type Phase uint8

// Every phase except PhaseIdle determines the verdict.
const (
	PhaseIdle Phase = iota
	PhaseTilt
	PhaseChangingMembers // an election that only changes the synchronous group
	PhaseReconfiguring
	PhasePromoting
	PhaseSelecting
	PhaseVoting
	PhaseDisputed
)

// Activity is a phase with the facts that its sentence needs.
type Activity struct {
	Phase Phase
	// Epoch is that of the failover attempt, or the config epoch in PhaseDisputed.
	Epoch quorum.Epoch
	// Elapsed is the time since TILT began, or since the promotion in PhaseReconfiguring.
	Elapsed, TiltPeriod time.Duration
	// Server is the address of the server that is being promoted or has been.
	Server                 string
	Reconfigured, Replicas int
	Votes, Voters, Quorum  int
}

// Verdict returns the verdict and its sentence. Both are empty in PhaseIdle.
func (a *Activity) Verdict() (status.Verdict, string) {
	switch a.Phase {
	case PhaseTilt:
		return status.VerdictTilt, fmt.Sprintf("TILT for %s of %s: failure detection and failover are suspended", status.Lasting(a.Elapsed), status.Lasting(a.TiltPeriod))
	case PhaseChangingMembers:
		return status.VerdictVoting, fmt.Sprintf("up; the Sentinels are agreeing on the members of the synchronous group in epoch %d", a.Epoch)
	case PhaseReconfiguring:
		return status.VerdictReconfiguring, fmt.Sprintf("%s has been the master for %s; %d of %s reconfigured",
			a.Server, status.Lasting(a.Elapsed), a.Reconfigured, plural.Count(a.Replicas, "replica"))
	case PhasePromoting:
		return status.VerdictPromoting, fmt.Sprintf("promoting %s in epoch %d", a.Server, a.Epoch)
	case PhaseSelecting:
		return status.VerdictPromoting, fmt.Sprintf("selecting a replica in epoch %d", a.Epoch)
	case PhaseVoting:
		return status.VerdictVoting, fmt.Sprintf("requesting votes in epoch %d: %d of %d, %d needed", a.Epoch, a.Votes, a.Voters, quorum.Need(a.Voters, a.Quorum))
	case PhaseDisputed:
		return status.VerdictDisputed, fmt.Sprintf("Sentinels announce different masters for config epoch %d", a.Epoch)
	}
	return "", ""
}

// Suspicion describes a master that is SDOWN but not ODOWN.
type Suspicion struct {
	Electorate
	DownFor  time.Duration
	Agreeing int // Sentinels that report it down, including this one
}

// Verdict returns the verdict and its sentence.
func (s Suspicion) Verdict() (status.Verdict, string) {
	return status.VerdictSuspected, fmt.Sprintf("SDOWN for %s; reported down by %d of %s, quorum is %d",
		status.Lasting(s.DownFor), s.Agreeing, plural.Count(s.Voters, "Sentinel"), s.Quorum)
}

// Outage describes a master that is ODOWN while this Sentinel has no failover attempt.
type Outage struct {
	Electorate
	DownFor time.Duration
	// Hold is what holds back the failover, or nil.
	Hold            refusal.Reason
	IsInMaintenance bool

	// VoteLockLeft is positive while a vote for another Sentinel keeps this one from starting an election.
	VoteLockLeft time.Duration
	VotedFor     string
	VoteEpoch    quorum.Epoch

	// NoCandidate is nil if a server can be promoted.
	NoCandidate *NoCandidate

	DiscoveryLeft time.Duration // positive while this Sentinel has only just started
	RetryIn       time.Duration // positive during the pause after a failed attempt
	Start         ElectionStart
	Ranks         int // by which the start is delayed
}

// NoCandidate says why no server can be promoted.
type NoCandidate struct {
	IsSynchronous bool
	// IsWaiting means that the failover waits for a better copy of the data.
	IsWaiting bool
	// Detail describes what the failover waits for, or else why each replica is rejected.
	Detail string
}

// Verdict returns the first reason why this Sentinel has not started an election.
func (o *Outage) Verdict() (status.Verdict, string) {
	verdict, cause := o.cause()
	return verdict, "ODOWN for " + status.Lasting(o.DownFor) + "; " + cause
}

func (o *Outage) cause() (status.Verdict, string) {
	switch {
	case o.IsInMaintenance:
		return status.VerdictMaintenance, refusal.Text(o.Hold)
	case o.Hold != nil:
		return status.VerdictHeld, "failover blocked: " + o.Hold.String()
	case !o.canElect():
		return status.VerdictNoMajority, o.shortfall()
	case o.VoteLockLeft > 0:
		return status.VerdictYielded, fmt.Sprintf("voted for %s in epoch %d, vote lock expires in %s", o.VotedFor, o.VoteEpoch, status.Lasting(o.VoteLockLeft))
	case o.NoCandidate != nil:
		return status.VerdictNoReplica, o.NoCandidate.String()
	case o.DiscoveryLeft > 0:
		return status.VerdictDiscovering, "this Sentinel has just started and can start an election in " + status.Lasting(o.DiscoveryLeft)
	case o.RetryIn > 0:
		return status.VerdictPaused, "the last attempt failed; retrying in " + status.Lasting(o.RetryIn)
	}
	return status.VerdictWaitingTurn, fmt.Sprintf("this Sentinel starts an election %s, delayed by %s", o.Start, plural.Count(o.Ranks, "rank"))
}

func (n *NoCandidate) String() string {
	switch {
	case n.IsSynchronous:
		return "synchronous mode blocks the failover: " + n.Detail
	case n.IsWaiting:
		return "waiting: " + n.Detail
	}
	return "no replica can be promoted: " + n.Detail
}

// ElectionStart is when this Sentinel starts its next election.
type ElectionStart struct {
	IsBlocked bool
	In        time.Duration
}

// String completes "this Sentinel starts an election".
func (s ElectionStart) String() string {
	switch {
	case s.IsBlocked:
		return "when it is no longer blocked"
	case s.In <= 0:
		return "now"
	}
	return "in " + status.Lasting(s.In)
}
