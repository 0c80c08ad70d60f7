package diagnose

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file words the reasons of SENTINEL EXPLAIN that concern elections.
//
// Rule: O-30.

// Vote is this Sentinel's latest vote for a master.
type Vote struct {
	Epoch quorum.Epoch
	For   quorum.RunID
	Name  string // of the candidate
	// HasLock means that the vote went to a peer whose election has produced no configuration yet.
	HasLock  bool
	LockLeft time.Duration
}

// Reason names the candidate, and says for how long the vote prevents another one.
func (v *Vote) Reason() status.Reason {
	r := status.Reason{Code: "vote", OK: status.Neutral, Rule: "E-20", Data: map[string]any{"epoch": uint64(v.Epoch), "for": string(v.For)},
		Text: fmt.Sprintf("this Sentinel last voted in epoch %d, for %s", v.Epoch, v.Name)}
	if v.HasLock {
		text := "the vote lock has expired"
		if v.LockLeft > 0 {
			text = "the vote lock expires in " + status.Lasting(v.LockLeft)
		}
		r.Sub = append(r.Sub, status.Reason{Code: "bind", OK: goodIf(v.LockLeft <= 0), Text: text, Rule: "E-11"})
	}
	return r
}

// ActiveHold is a hold of a quorum.Schedule that has not ended.
type ActiveHold struct {
	Name         quorum.HoldName
	Left         time.Duration
	IsIndefinite bool
}

// PendingElection is an election that this Sentinel has yet to start.
type PendingElection struct {
	IsTilted      bool
	Start         ElectionStart
	Rank, Penalty int
	Slot          time.Duration
	Holds         []ActiveHold
	// Failed names the candidates whose attempts have failed in this outage.
	Failed []string

	// The remaining fields are details of individual holds.
	Policy        refusal.Reason
	IsDiskFailing bool
	VotedFor      string
	// WhyDiscovering is why discovery is open, or nil if it is closed.
	WhyDiscovering         refusal.Reason
	Attempts, Lost, Queued int
}

// Reason says when the election starts and what delays it.
func (p *PendingElection) Reason() status.Reason {
	if p.IsTilted {
		return status.Reason{Code: "tilt", OK: status.Bad, Text: "no election starts during TILT", Rule: "B-803"}
	}
	r := status.Reason{Code: "place", OK: status.Neutral, Rule: "E-12",
		Data: map[string]any{"rank": p.Rank, "penalty": p.Penalty, "slot_ms": p.Slot.Milliseconds()},
		Text: fmt.Sprintf("this Sentinel starts an election %s: %s, %s (slow disk or no eligible replica), %s delay per rank",
			p.Start, plural.Count(p.Rank, "higher-ranked peer"), plural.Count(p.Penalty, "penalty rank"), status.Lasting(p.Slot))}
	for _, hold := range p.Holds {
		why, rule := p.describeHold(hold.Name)
		sub := status.Reason{Code: string(hold.Name), OK: status.Bad, Text: "blocked: " + why, Rule: rule}
		if !hold.IsIndefinite {
			sub.Text = "blocked for " + status.Lasting(hold.Left) + ": " + why
			sub.Data = map[string]any{"left_ms": hold.Left.Milliseconds()}
		}
		r.Sub = append(r.Sub, sub)
	}
	if len(p.Failed) > 0 {
		text := "failed attempts in this outage, by candidate: " + strings.Join(p.Failed, ", ")
		r.Sub = append(r.Sub, status.Reason{Code: "failed", OK: status.Bad, Text: text, Rule: "E-58"})
	}
	return r
}

func (p *PendingElection) describeHold(name quorum.HoldName) (why, rule string) {
	switch name {
	case quorum.HoldDisk:
		return "a write to disk has stalled", "E-14"
	case quorum.HoldEpochs:
		return "the current epoch is at its maximum", "E-15"
	case quorum.HoldPolicy:
		return refusal.Text(p.Policy), "G-81"
	case quorum.HoldBestCopy:
		return "another server may have a better copy", "D-8"
	case quorum.HoldMembers:
		return "no member of the synchronous group can be promoted", "SY-5"
	case quorum.HoldLock:
		if p.IsDiskFailing {
			return "the state cannot be saved", "R-8"
		}
		return "this Sentinel voted for " + p.VotedFor, "E-11"
	case quorum.HoldNoReplica:
		return "no replica can be promoted, and another Sentinel has just tried", "E-58"
	case quorum.HoldRedisSentinel:
		return "no replica can be promoted, so a Redis Sentinel tries first", "E-58"
	case quorum.HoldGap:
		return "minimum interval between attempts", "E-16"
	case quorum.HoldMinority:
		return "too few Sentinels are up to win an election", "E-16"
	case quorum.HoldSuspended:
		return "the configuration file could not be written at startup", "E-45"
	case quorum.HoldPause:
		return fmt.Sprintf("backoff after %s, %d lost in a row", plural.Count(p.Attempts, "attempt"), p.Lost), "E-37"
	case quorum.HoldDiscovery:
		if p.WhyDiscovering != nil {
			return "peer discovery is in progress: " + p.WhyDiscovering.String(), "E-18"
		}
		return "peer discovery is in progress", "E-18"
	case quorum.HoldLeases:
		return "proxies hold leases on the master", "P-23"
	case quorum.HoldWithheld:
		return "a peer is waiting for this Sentinel's vote", "E-10"
	case quorum.HoldPeerRequest:
		return "a vote request of a higher-ranked peer may be waiting for this Sentinel's disk", "E-10"
	case quorum.HoldPeersBusy:
		return fmt.Sprintf("this election is queued until the peers have replied to earlier ones (%d queued)", p.Queued), "E-19"
	}
	return string(name), "E-10"
}

// RunningAttempt is this Sentinel's failover in progress.
type RunningAttempt struct {
	Kind, State              string
	ChangesMembers, IsForced bool
	Epoch                    quorum.Epoch
	StartedAgo               string
	InStateFor               time.Duration

	Votes, Voters, Quorum int
	OwnVoteCounts         bool
	Peers                 []PeerState

	// PromotionSentAgo is when the promotion was sent, or "" if it has not been.
	PromotionSentAgo string
	IsShard          bool
}

// Reason describes the attempt's state and each Sentinel's vote.
func (a *RunningAttempt) Reason() status.Reason {
	kind := a.Kind
	if a.ChangesMembers {
		kind = "change of members"
	}
	if a.IsForced {
		kind += ", forced"
	}
	need := quorum.Need(a.Voters, a.Quorum)
	r := status.Reason{Code: "attempt", OK: status.Neutral, Rule: "E-30",
		Data: map[string]any{"epoch": uint64(a.Epoch), "state": a.State, "votes": a.Votes, "needed": need},
		Text: fmt.Sprintf("this Sentinel's failover (%s) in epoch %d started %s and has been in state %s for %s: %d of %s, %d needed",
			kind, a.Epoch, a.StartedAgo, a.State, status.Lasting(a.InStateFor), a.Votes, plural.Count(a.Voters, "vote"), need)}
	if !a.OwnVoteCounts {
		text := "this Sentinel's own vote does not count yet: it is being written to disk, or proxies hold leases"
		r.Sub = append(r.Sub, status.Reason{Code: "own_vote", OK: status.Bad, Text: text, Rule: "E-31"})
	}
	for _, p := range a.Peers {
		r.Sub = append(r.Sub, status.Reason{Code: "voter", OK: goodIf(p.HasGranted), Text: p.Name + ": " + p.Vote})
	}
	if a.PromotionSentAgo != "" {
		command, rule := "SLAVEOF NO ONE", "E-52"
		if a.IsShard {
			command, rule = "CLUSTER FAILOVER", "CL-35" // the log names the command's option
		}
		r.Sub = append(r.Sub, status.Reason{Code: "order", OK: status.Neutral, Text: command + " was sent " + a.PromotionSentAgo, Rule: rule})
	}
	return r
}
