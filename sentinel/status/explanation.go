package status

import (
	"fmt"
	"strings"
	"time"
)

// Moment is a time of the wall clock in Unix milliseconds; 0 is unknown. As text
// and in JSON it is RFC 3339 in UTC, with milliseconds.
//
// Rule: O-26.
type Moment int64

const momentForm = "2006-01-02T15:04:05.000Z07:00"

// String is the RFC 3339 form.
func (m Moment) String() string { return time.UnixMilli(int64(m)).UTC().Format(momentForm) }

// MarshalText gives the RFC 3339 form.
func (m Moment) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText reads what MarshalText has given.
func (m *Moment) UnmarshalText(text []byte) error {
	t, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return fmt.Errorf("parse time: %w", err)
	}
	*m = Moment(t.UnixMilli())
	return nil
}

// Explanation tells why things stand as they do for one master now, as one
// Sentinel sees them. Whoever shows it, in whatever form, works nothing out
// itself.
//
// Rule: O-2, O-30.
type Explanation struct {
	Master       string   `json:"master"`
	Address      string   `json:"address"` // host:port that clients are given
	ConfigEpoch  uint64   `json:"config_epoch"`
	CurrentEpoch uint64   `json:"current_epoch"`
	Sentinel     string   `json:"sentinel"` // our run id
	At           Moment   `json:"at"`
	Verdict      Verdict  `json:"verdict"`
	Sentence     string   `json:"sentence"`
	Ready        bool     `json:"ready"`                   // a failover could succeed now (O-32)
	WouldPromote string   `json:"would_promote,omitempty"` // host:port of the replica that it would promote
	Reasons      []Reason `json:"reasons"`
	// NeverReplied is set until the master's first valid PING reply to this Sentinel.
	NeverReplied bool `json:"never_replied,omitempty"`
	// ConnectionErrors are those of the master, the replicas and the peers, in that order.
	ConnectionErrors []ConnectionError `json:"connection_errors,omitempty"`
	// ServerProblems are those of the servers that respond.
	ServerProblems []ServerProblem `json:"server_problems,omitempty"`
	// Group is the name under which the master is configured: its cluster's for a shard, and otherwise
	// its own, which may contain a slash too.
	Group string `json:"group,omitempty"`
	// Deployment selects the commands that steps suggest.
	Deployment Deployment `json:"deployment,omitempty"`
	// Supervised says that a server of the group runs under `gosentinel server`.
	Supervised bool `json:"supervised,omitempty"`
	// UnreachableAfterMS is the setting unreachable-after.
	UnreachableAfterMS int64 `json:"unreachable_after_ms,omitempty"`
	// Service is nil in an explanation that the CLI has derived.
	Service *Service `json:"service,omitempty"`
	// Sync is nil while synchronous mode is off.
	Sync *SyncStatus `json:"sync,omitempty"`
}

// Verdict is the code of the first thing that is to be said of a master: of why
// there is no failover, what is happening, or what would happen.
//
// Rule: O-31.
type Verdict string

// The verdicts; the first that applies counts.
const (
	VerdictTilt          Verdict = "tilt"
	VerdictReconfiguring Verdict = "reconfiguring"
	VerdictPromoting     Verdict = "promoting"
	VerdictVoting        Verdict = "voting"
	VerdictDisputed      Verdict = "disputed"
	VerdictMaintenance   Verdict = "maintenance"
	VerdictHeld          Verdict = "held"
	VerdictNoMajority    Verdict = "no_majority"
	VerdictYielded       Verdict = "yielded"
	VerdictNoReplica     Verdict = "no_replica"
	VerdictPaused        Verdict = "paused"
	VerdictDiscovering   Verdict = "discovering"
	VerdictWaitingTurn   Verdict = "waiting_turn"
	VerdictSuspected     Verdict = "suspected"
	VerdictNotReady      Verdict = "not_ready"
	VerdictReady         Verdict = "ready"
)

// Bearing is what a reason speaks for.
type Bearing string

// A reason speaks for health, against it, or for neither.
const (
	Good    Bearing = "yes"
	Bad     Bearing = "no"
	Neutral Bearing = "neutral"
)

// Reason is one thing that explains: its code and data say what Text says.
//
// Rule: O-30.
type Reason struct {
	Code string         `json:"code"`
	OK   Bearing        `json:"ok"`
	Text string         `json:"text"`
	Rule string         `json:"rule,omitempty"` // of the pages in docs/spec
	Data map[string]any `json:"data,omitempty"` // durations in ms, by keys that end in _ms
	Sub  []Reason       `json:"sub,omitempty"`
}

// Standing is how a replica does in the choice of a new master.
//
// Rule: O-33.
type Standing struct {
	Replica    string `json:"replica"` // host:port
	RunID      string `json:"run_id,omitempty"`
	Verdict    string `json:"verdict"`           // chosen, carried on, would be promoted, eligible or rejected
	Because    string `json:"because,omitempty"` // for a rejected one the limit it broke, else the first key in which it differs from its rival
	By         string `json:"by,omitempty"`      // that key: synced, data_set, preference, priority, zone, offset, run_id or synchronous_mode
	Priority   int    `json:"priority"`
	Offset     int64  `json:"offset"`
	LinkDownMS int64  `json:"link_down_ms"` // its link to the master
	InfoAgeMS  *int64 `json:"info_age_ms,omitempty"`
	PingAgeMS  int64  `json:"ping_age_ms"`
	Foreign    bool   `json:"foreign,omitempty"` // it holds another data set
}

// marks lead the lines of a text.
var marks = map[Bearing]string{Good: "+ ", Bad: "- ", Neutral: ". "}

// Text is the explanation for people: the sentence, then a line for each reason,
// indented by depth.
//
// Rule: O-35.
func (e *Explanation) Text() string {
	var b strings.Builder
	b.WriteString(e.Master + ": " + e.Sentence + "\n")
	writeReasons(&b, e.Reasons, 1)
	return b.String()
}

func writeReasons(b *strings.Builder, reasons []Reason, depth int) {
	for i := range reasons {
		r := &reasons[i]
		b.WriteString(strings.Repeat("  ", depth) + marks[r.OK] + r.Text + "\n")
		writeReasons(b, r.Sub, depth+1)
	}
}

// Lasting is a span for people: three digits and a unit.
func Lasting(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
	case d < time.Second:
		return fmt.Sprintf("%d ms", d/time.Millisecond)
	case d < 10*time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}
