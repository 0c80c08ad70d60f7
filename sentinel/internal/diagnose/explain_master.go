package diagnose

import (
	"fmt"
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file words the reasons of SENTINEL EXPLAIN that concern a master's configuration and its servers, and the
// names of Sentinels in all explanations.

// Ago formats the time from t to now. t is quorum.DistantPast for something that has never happened.
func Ago(now, t time.Duration) string {
	if t == quorum.DistantPast {
		return "never"
	}
	return status.Lasting(now-t) + " ago"
}

// ShortID returns the first 8 characters of a run ID, which identify a Sentinel in messages.
func ShortID(id string) string { return id[:min(8, len(id))] }

// PeerLabel returns a peer's address and short run ID, with a note if it is known not to be gosentinel.
func PeerLabel(address, runID string, isUpstream bool) string {
	if isUpstream {
		return address + " (" + ShortID(runID) + ", Redis or Valkey Sentinel)"
	}
	return address + " (" + ShortID(runID) + ")"
}

// WhyUnacknowledged names a peer and says why it has not acknowledged a forwarded command.
func WhyUnacknowledged(address, runID string, reason refusal.Unacknowledged) string {
	return "Sentinel " + ShortID(runID) + " at " + address + ": " + reason.String()
}

// CandidateName returns the name under which messages show a candidate that is not a known peer.
func CandidateName(id, self quorum.RunID) string {
	switch id {
	case self:
		return "itself"
	case "":
		return "an unknown Sentinel (only the epoch was saved)"
	}
	return ShortID(string(id))
}

// Configuration is a master's address and epochs, and its last switch.
type Configuration struct {
	Address                   string
	ConfigEpoch, CurrentEpoch quorum.Epoch
	// SwitchedAt is 0 if there has been no switch. SwitchedBy names the leader unless IsOwnSwitch is set.
	SwitchedAt  status.Moment
	IsOwnSwitch bool
	SwitchedBy  string
}

// Reason reports the configuration.
func (c Configuration) Reason() status.Reason {
	text := fmt.Sprintf("master %s, config epoch %d, current epoch %d", c.Address, c.ConfigEpoch, c.CurrentEpoch)
	switch {
	case c.SwitchedAt == 0:
	case c.IsOwnSwitch:
		text += fmt.Sprintf(", switched by this Sentinel at %s", c.SwitchedAt)
	default:
		text += fmt.Sprintf(", switched by %s at %s", c.SwitchedBy, c.SwitchedAt)
	}
	return status.Reason{Code: "config", OK: status.Neutral, Text: text, Rule: "B-432",
		Data: map[string]any{"config_epoch": uint64(c.ConfigEpoch), "current_epoch": uint64(c.CurrentEpoch)}}
}

// ExplainServerProblems returns a reason for each problem.
func ExplainServerProblems(problems []status.ServerProblem) (reasons []status.Reason) {
	for _, p := range problems {
		reasons = append(reasons, status.Reason{Code: "server", OK: status.Bad, Text: p.Sentence(),
			Data: map[string]any{"address": p.Address, "problem": string(p.Code)}})
	}
	return reasons
}

// ExplainStartFailures returns a reason for each server that its supervisor cannot start.
func ExplainStartFailures(conditions []Condition, isShard bool) (reasons []status.Reason) {
	for _, c := range conditions {
		if c.Code == CodeStartFailed {
			reasons = append(reasons, status.Reason{Code: "start_failed", OK: status.Bad, Rule: "M-26",
				Text: StartFailureText(c.Address, c.Text, isShard), Data: map[string]any{"address": c.Address}})
		}
	}
	return reasons
}

// Selection has the facts that explain which server would be promoted now.
type Selection struct {
	Replicas []SelectionEntry
	// HasChoice means that a server can be promoted, and RestoresMaster that it is the master itself.
	HasChoice, RestoresMaster bool
	// IsWaiting means that the choice is postponed for the reason WaitsFor, and for WaitLeft if HasDeadline is set.
	IsWaiting, HasDeadline bool
	WaitsFor               string
	WaitLeft               time.Duration
	IsMasterLoading        bool
}

// SelectionEntry is the verdict on one replica.
type SelectionEntry struct {
	status.Standing
	Rank     int   // its place in the order of preference
	LagBytes int64 // counts only if HasLag is set
	HasLag   bool
}

// Reason explains the selection, and gives the verdict on each replica.
func (s *Selection) Reason() status.Reason {
	r := status.Reason{Code: "replicas", OK: goodIf(s.HasChoice), Rule: "B-711"}
	switch {
	case s.IsWaiting:
		r.Text, r.Rule = "waiting: "+s.WaitsFor, "D-8"
	case s.RestoresMaster:
		r.Text = "the master itself has the best copy and can be restored"
	case s.HasChoice:
		r.Text = "a replica can be promoted"
	default:
		r.Text = fmt.Sprintf("no replica can be promoted (%d known)", len(s.Replicas))
	}
	if s.HasDeadline {
		r.Data = map[string]any{"left_ms": s.WaitLeft.Milliseconds()}
	}
	if s.IsMasterLoading {
		r.Text += "; replicas cannot connect to the master until it has loaded"
	}
	for k := range s.Replicas {
		r.Sub = append(r.Sub, s.Replicas[k].reason())
	}
	return r
}

func (e *SelectionEntry) reason() status.Reason {
	text := e.Replica + " " + e.Verdict
	if e.Because != "" {
		text += ": " + e.Because
	}
	data := map[string]any{
		"replica": e.Replica, "verdict": e.Verdict, "because": e.Because, "rank": e.Rank, "priority": e.Priority,
		"offset": e.Offset, "link_down_ms": e.LinkDownMS, "ping_age_ms": e.PingAgeMS, "foreign": e.Foreign,
	}
	if e.HasLag {
		data["lag_bytes"] = e.LagBytes
	}
	return status.Reason{Code: "replica", OK: status.Neutral, Text: text, Data: data}
}
