package diagnose

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/disk"
	"gosentinel/sentinel/status"
)

// This file words the reasons of SENTINEL EXPLAIN that concern failure detection. Each field whose name ends in
// Ago holds a phrase such as "2 s ago" or "never".
//
// Rule: O-30.

// PingState has the facts that decide whether this Sentinel considers a master SDOWN.
type PingState struct {
	Silence, DownAfter time.Duration
	Connection         string // the state of the command connection
	LastReplyAgo       string

	NeverReplied, HasConnectionError, IsLoading bool

	IsDown    bool
	DownFor   time.Duration
	DownCause string

	// StalledAgo is when this Sentinel stalled, or "" if the master has replied since.
	StalledAgo string
	// IsReplica means that the master reports role:slave, which counts as down after ReplicaLimit.
	IsReplica                bool
	ReplicaFor, ReplicaLimit time.Duration
	// RebootedAgo is when the master restarted, or "" if it has replied to PING since.
	RebootedAgo string
}

// Reason explains why the master is SDOWN or not.
func (p *PingState) Reason() status.Reason {
	r := status.Reason{Code: "ping", OK: goodIf(!p.IsDown && !p.NeverReplied && !p.HasConnectionError), Rule: "B-311", Text: p.text(),
		Data: map[string]any{"silent_ms": p.Silence.Milliseconds(), "down_after_ms": p.DownAfter.Milliseconds(), "connection": p.Connection}}
	if p.StalledAgo != "" {
		text := "this Sentinel stalled " + p.StalledAgo + " and restarted its PING timers"
		r.Sub = append(r.Sub, status.Reason{Code: "own_stall", OK: status.Neutral, Text: text, Rule: "R-18"})
	}
	if p.IsReplica {
		text := fmt.Sprintf("it has reported role:slave for %s; after %s that counts as down", status.Lasting(p.ReplicaFor), status.Lasting(p.ReplicaLimit))
		r.Sub = append(r.Sub, status.Reason{Code: "reports_slave", OK: status.Bad, Text: text, Rule: "B-311"})
	}
	if p.RebootedAgo != "" {
		text := "it restarted " + p.RebootedAgo + " and has not replied to PING since"
		r.Sub = append(r.Sub, status.Reason{Code: "rebooted", OK: status.Bad, Text: text, Rule: "B-313"})
	}
	return r
}

func (p *PingState) text() string {
	if p.IsDown {
		return fmt.Sprintf("SDOWN for %s: %s, connection is %s", status.Lasting(p.DownFor), p.DownCause, p.Connection)
	}
	text := "up: last valid PING reply " + p.LastReplyAgo
	switch {
	case p.NeverReplied:
		text = "not SDOWN yet: no valid PING reply since monitoring began"
	case p.HasConnectionError:
		text = "not SDOWN yet: last valid PING reply " + p.LastReplyAgo
	}
	text += ", down-after is " + status.Lasting(p.DownAfter)
	if p.IsLoading {
		text += "; LOADING is a valid reply, so it causes no failover"
	}
	return text
}

// PeerState has the facts about one peer of a master.
type PeerState struct {
	Name string

	// HasNoVote means that another process replies at the peer's address.
	HasNoVote, IsDown, IsConnected bool
	DownFor                        time.Duration

	// ReportsDown means that the peer counts toward ODOWN. ReportedDown stays set after that report has expired.
	ReportsDown, ReportedDown, HasRepliedSinceSDown bool
	// LastReplyAgo is when the peer last replied about the master, or "" if it never has.
	LastReplyAgo string

	// Vote describes its reply to this Sentinel's vote request.
	Vote       string
	HasGranted bool
}

// Agreement has the facts that decide whether a master is ODOWN.
type Agreement struct {
	Electorate
	Agreeing         int
	IsSDown, IsODown bool
	ODownFor         time.Duration
	Peers            []PeerState
}

// Reason lists the Sentinels that count toward ODOWN.
func (a *Agreement) Reason() status.Reason {
	r := status.Reason{Code: "agreement", OK: goodIf(!a.IsODown), Rule: "B-323",
		Data: map[string]any{"agree": a.Agreeing, "voters": a.Voters, "quorum": a.Quorum},
		Text: fmt.Sprintf("reported down by %d of %s, quorum is %d", a.Agreeing, plural.Count(a.Voters, "Sentinel"), a.Quorum)}
	if a.IsODown {
		r.Text += ": ODOWN for " + status.Lasting(a.ODownFor)
	}
	for _, p := range a.Peers {
		opinion := "reports it up"
		switch {
		case p.ReportsDown:
			opinion = "reports it down"
		case !a.IsSDown:
			continue // peers are queried only during SDOWN, so an expired report describes an earlier outage
		case p.ReportedDown:
			opinion = "reported it down, but the report has expired"
		case !p.HasRepliedSinceSDown:
			opinion = "has not replied since SDOWN"
		}
		if p.LastReplyAgo != "" {
			opinion += ", last reply: " + p.LastReplyAgo
		}
		r.Sub = append(r.Sub, status.Reason{Code: "opinion", OK: status.Neutral, Text: p.Name + " " + opinion})
	}
	return r
}

// ExplainUsable reports whether enough Sentinels could elect a leader, and lists the peers that could not vote.
func ExplainUsable(e Electorate, peers []PeerState) status.Reason {
	need := quorum.Need(e.Voters, e.Quorum)
	r := status.Reason{Code: "usable", OK: goodIf(e.Usable >= need), Rule: "E-16",
		Data: map[string]any{"usable": e.Usable, "known": e.Voters, "needed": need},
		Text: fmt.Sprintf("%d of %s usable, %d needed", e.Usable, plural.Count(e.Voters, "Sentinel"), need)}
	for _, p := range peers {
		var why string
		switch {
		case p.HasNoVote:
			why = "has no vote: another process replies at its address"
		case p.IsDown:
			why = "has been down for " + status.Lasting(p.DownFor)
		case !p.IsConnected:
			why = "is not connected"
		default:
			continue
		}
		r.Sub = append(r.Sub, status.Reason{Code: "peer_down", OK: status.Bad, Text: p.Name + " " + why})
	}
	return r
}

// ExplainConnections returns a reason for each connection error, with its fix. undiscovered lists the consequences
// of an error of the master.
func ExplainConnections(failures []status.ConnectionError, undiscovered []string) (reasons []status.Reason) {
	for k := range failures {
		f := &failures[k]
		r := status.Reason{Code: "connection", OK: status.Bad, Text: f.Summary(), Rule: "O-31a",
			Data: map[string]any{"address": f.Address, "fault": string(f.Fault)}}
		if f.Role == "master" {
			for _, effect := range undiscovered {
				r.Sub = append(r.Sub, status.Reason{Code: "consequence", OK: status.Bad, Text: "as a result, " + effect})
			}
		}
		r.Sub = append(r.Sub, status.Reason{Code: "advice", OK: status.Neutral, Text: f.Advice})
		reasons = append(reasons, r)
	}
	return reasons
}

// ExplainBrokenLink returns the reason for a replica that responds but does not replicate from a working master.
func ExplainBrokenLink(replica string) status.Reason {
	text := "replica " + replica + " is not replicating: its link to the master was down in its last INFO reply"
	return status.Reason{Code: "replica_link", OK: status.Bad, Text: text, Rule: "O-31a", Data: map[string]any{"address": replica}}
}

// ExplainDisk returns the worst problem with writes of the configuration file, or nil.
func ExplainDisk(isStalled bool, problem disk.Problem, isSlow bool) []status.Reason {
	r := status.Reason{Code: "save", OK: status.Bad, Rule: "R-8"}
	switch {
	case isStalled:
		r.Text = "a configuration file write has stalled"
	case problem.Exists():
		r.Text = "the configuration file cannot be written: " + problem.String()
	case isSlow:
		r.OK, r.Rule = status.Neutral, "E-14"
		r.Text = "the last configuration file write was slow, so other Sentinels start an election first"
	default:
		return nil
	}
	return []status.Reason{r}
}
