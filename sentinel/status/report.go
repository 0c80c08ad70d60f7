package status

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/escape"
)

// Report describes one outage or one change of a master, as one Sentinel saw it. It records what
// was known at each decision, not what was learned later. Another Sentinel's report of the same
// outage has the same master and epoch.
//
// Rule: O-36 to O-39.
type Report struct {
	ID     string `json:"id"`     // <began in ms>-<8 digits of this Sentinel's run ID>
	Master string `json:"master"` // its name
	Cause  string `json:"cause"`  // down, manual, coordinated, failback, repair, learnt or cluster
	Role   string `json:"role"`   // this Sentinel's: leader, voter or observer
	// Result is unfinished until the end, then switched, recovered, confirmed, not_elected,
	// no_good_replica, promotion_timeout, superseded, abandoned or removed.
	Result     string           `json:"result"`
	From       string           `json:"from"`         // host:port of the old master
	To         string           `json:"to,omitempty"` // host:port of the new master
	Epoch      uint64           `json:"epoch,omitempty"`
	Began      Moment           `json:"began"`
	Ended      Moment           `json:"ended,omitzero"`
	Phases     map[string]int64 `json:"phases,omitempty"` // microseconds, by the names in Phases and the Phase constants
	Marks      []Mark           `json:"marks"`
	Votes      []CountedVote    `json:"votes,omitempty"`
	Candidates []Standing       `json:"candidates,omitempty"` // as of the last selection
	Dropped    int              `json:"dropped,omitempty"`    // marks beyond the limit
	// Synchronous says that synchronous mode was on when it began.
	Synchronous bool `json:"synchronous,omitempty"`
	// Loss is one of the Loss constants if the promoted server may lack data. Only the leader knows it.
	Loss string `json:"loss,omitempty"`
	// Startup says that it began before this Sentinel had ever known a master of a supervised group.
	Startup bool `json:"startup,omitempty"`
	// Evidence is "refused" or "unreachable" if refused-after or unreachable-after marked the master as down.
	Evidence string `json:"evidence,omitempty"`
}

// The values of Report.Loss.
//
// Rule: O-122.
const (
	LossAccepted  = "accepted"   // SENTINEL FAILOVER with FORCE
	LossColdStart = "cold_start" // more than k members had restarted
	LossBestCopy  = "best_copy"  // no server was known to have the master's data (D-8)
)

// LossText describes Loss, or returns "".
func (r *Report) LossText() string {
	return map[string]string{
		LossAccepted:  "FORCE accepted the loss of acknowledged writes",
		LossColdStart: "cold start: writes that no responding member had are lost",
		LossBestCopy:  "the best available copy was promoted, and data may be lost",
	}[r.Loss]
}

// Phases are the phases of a failover, in order, as Report.Phases and the metrics name them.
// writable_us lasts from this Sentinel's SDOWN until the new master is known to accept writes.
//
// Rule: O-38.
var Phases = [...]string{"detect_us", "agree_us", "elect_us", "promote_us", "announce_us", "reconfigure_us", "writable_us"}

// Waits that only some failovers have. They count toward writable_us and no other phase.
//
// Rule: O-38.
const (
	PhaseHeld         = "held_us"          // before the election: a deliberate delay, such as maintenance
	PhaseFirstReplica = "first_replica_us" // after the promotion: until min-replicas-to-write had a replica
)

// Mark is an entry in a report's timeline. At is in microseconds since the report began.
type Mark struct {
	At   int64  `json:"at_us"`
	Code string `json:"code"`
	Who  string `json:"who"` // "us", or host:port
	Text string `json:"text"`
}

// CountedVote is a peer's reply to this Sentinel's vote request.
type CountedVote struct {
	Peer     string `json:"peer"` // host:port
	RunID    string `json:"run_id"`
	Kind     string `json:"kind"` // gosentinel or original
	Answered int64  `json:"answered_us"`
	Voice    string `json:"voice"` // granted, withheld, or denied
	Epoch    uint64 `json:"epoch"`
}

// JSON returns the report as one line of JSON. Bytes that are not UTF-8 appear as `\xNN`.
//
// Rule: O-26a.
func (r *Report) JSON() string {
	text, _ := escape.Marshal(r) // every field can be encoded
	return string(text)
}

// Headline summarizes the report in one line.
//
// Rule: O-40.
func (r *Report) Headline() string {
	text := r.Master + ": "
	lasted := Lasting(time.Duration(r.Ended-r.Began) * time.Millisecond)
	switch r.Result {
	case "switched":
		text += "switched from " + r.From + " to " + r.To
		if writable, ok := r.Phases["writable_us"]; ok {
			text += " in " + Lasting(time.Duration(writable)*time.Microsecond)
		}
		if held, ok := r.Phases[PhaseHeld]; ok && r.Cause != CauseCluster {
			text += " (on hold for " + Lasting(time.Duration(held)*time.Microsecond) + ")"
		}
		if r.Cause == CauseCluster {
			text += ", promoted by the cluster"
		}
	case "confirmed":
		text += r.From + " was confirmed as the master"
	case "recovered":
		text += r.From + " recovered after " + lasted
	case "unfinished":
		text += "the outage or failover of " + r.From + " is unfinished"
	default:
		text += "no failover from " + r.From + " (" + strings.ReplaceAll(r.Result, "_", " ") + ") in " + lasted
	}
	if r.Loss != "" {
		text += " (" + r.LossText() + ")"
	}
	if r.Epoch > 0 {
		text += ", epoch " + strconv.FormatUint(r.Epoch, 10)
	}
	return text + ", " + map[string]string{"leader": "led by this Sentinel", "voter": "with this Sentinel's vote", "observer": "observed by this Sentinel"}[r.Role]
}

// Text returns the headline and then a line for each mark, with the time since the report began.
//
// Rule: O-36.
func (r *Report) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %s, %s\n", r.Headline(), r.Began, r.ID)
	line := func(at int64, text string) {
		since := "0"
		if at != 0 {
			since = Lasting(time.Duration(max(at, -at)) * time.Microsecond)
		}
		if at < 0 {
			since = "-" + since
		}
		fmt.Fprintf(&b, "%10s  %s\n", since, text)
	}
	if unresponsive, ok := r.Phases["detect_us"]; ok {
		line(-unresponsive, "last valid PING reply")
	}
	for _, m := range r.Marks {
		line(m.At, m.Text)
		if m.Code != "selected" {
			continue
		}
		for _, s := range r.Candidates {
			if s.Verdict != "chosen" {
				fmt.Fprintf(&b, "%10s  %s is %s: %s\n", "", s.Replica, s.Verdict, s.Because)
			}
		}
	}
	if r.Dropped > 0 {
		fmt.Fprintf(&b, "%10s  and %d more\n", "", r.Dropped)
	}
	return b.String()
}

// CauseCluster is the cause of a switch that a Redis Cluster made without a command from
// a Sentinel. The Sentinels still hold an election, but only to record the new master.
//
// Rule: O-36.
const CauseCluster = "cluster"
