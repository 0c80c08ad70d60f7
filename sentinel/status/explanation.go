package status

import (
	"fmt"
	"strings"
	"time"
)

// Moment is a wall-clock time in Unix milliseconds, or 0 if it is unknown. As text and in JSON it
// is RFC 3339 in UTC, with milliseconds.
//
// Rule: O-26.
type Moment int64

const momentLayout = "2006-01-02T15:04:05.000Z07:00"

// String returns the RFC 3339 form.
func (m Moment) String() string { return time.UnixMilli(int64(m)).UTC().Format(momentLayout) }

// MarshalText returns the RFC 3339 form.
func (m Moment) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText parses the RFC 3339 form.
func (m *Moment) UnmarshalText(text []byte) error {
	t, err := time.Parse(time.RFC3339Nano, string(text))
	if err != nil {
		return fmt.Errorf("parse time: %w", err)
	}
	*m = Moment(t.UnixMilli())
	return nil
}

// Explanation says why a master is in its current state, as one Sentinel sees it. It is complete,
// so the command line and the dashboard display it without deriving anything.
//
// Rule: O-2, O-30.
type Explanation struct {
	Master       string   `json:"master"`
	Address      string   `json:"address"` // host:port that clients receive
	ConfigEpoch  uint64   `json:"config_epoch"`
	CurrentEpoch uint64   `json:"current_epoch"`
	Sentinel     string   `json:"sentinel"` // this Sentinel's run ID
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

// Verdict is the code of the most important fact about a master: what prevents a failover, what is
// in progress, or what would happen.
//
// Rule: O-31.
type Verdict string

// The verdicts. The first that applies is reported.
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

// Bearing says whether a reason is favorable.
type Bearing string

// A reason indicates health, a problem, or neither.
const (
	Good    Bearing = "yes"
	Bad     Bearing = "no"
	Neutral Bearing = "neutral"
)

// Reason is one line of an explanation. Code and Data are the machine-readable form of Text.
//
// Rule: O-30.
type Reason struct {
	Code string         `json:"code"`
	OK   Bearing        `json:"ok"`
	Text string         `json:"text"`
	Rule string         `json:"rule,omitempty"` // a rule in docs/spec
	Data map[string]any `json:"data,omitempty"` // a key that ends in _ms has a duration in milliseconds
	Sub  []Reason       `json:"sub,omitempty"`
}

// Standing is how a replica ranks in the selection of a new master.
//
// Rule: O-33.
type Standing struct {
	Replica    string `json:"replica"` // host:port
	RunID      string `json:"run_id,omitempty"`
	Verdict    string `json:"verdict"`           // chosen, carried on, would be promoted, eligible or rejected
	Because    string `json:"because,omitempty"` // the limit that a rejected replica broke, or else the first criterion in which it differs from its rival
	By         string `json:"by,omitempty"`      // that criterion: synced, data_set, preference, priority, zone, offset, run_id or synchronous_mode
	Priority   int    `json:"priority"`
	Offset     int64  `json:"offset"`
	LinkDownMS int64  `json:"link_down_ms"` // how long its link to the master has been down
	InfoAgeMS  *int64 `json:"info_age_ms,omitempty"`
	PingAgeMS  int64  `json:"ping_age_ms"`
	Foreign    bool   `json:"foreign,omitempty"` // it holds another data set
}

// bullets start the lines of Explanation.Text.
var bullets = map[Bearing]string{Good: "+ ", Bad: "- ", Neutral: ". "}

// Text returns the sentence and then a line for each reason, indented by depth.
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
		b.WriteString(strings.Repeat("  ", depth) + bullets[r.OK] + r.Text + "\n")
		writeReasons(b, r.Sub, depth+1)
	}
}

// Lasting formats a duration with about three digits and a unit.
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
