package admin

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/survey"
)

// Values of Result.Result.
const (
	Changed    = "changed"
	Unchanged  = "unchanged" // it was already in the requested state
	Planned    = "planned"   // a dry run would change it
	Skipped    = "skipped"   // it does not support the change
	NotApplied = "failed"
)

// Result is what a command did on one Sentinel.
type Result struct {
	Address string `json:"address"`
	Result  string `json:"result"`
	Detail  string `json:"detail,omitempty"`
	Partly  bool   `json:"-"` // it failed or was skipped, but part of the change was applied
	// Unrelated means that it does not monitor the master, so its result is neither a success nor a failure.
	Unrelated bool `json:"-"`
}

// Report is the outcome of a command that changes the group.
//
// Rule: O-110.
type Report struct {
	Result    string   `json:"result"` // ok, partial or failed
	Sentinels []Result `json:"sentinels"`
	Notes     []string `json:"notes,omitempty"`

	// Err is nil if every Sentinel is in the requested state.
	Err error `json:"-"`
}

// NewReport summarizes the results, and omits empty notes.
func NewReport(results []Result, notes ...string) *Report {
	r := &Report{Result: "ok", Sentinels: results, Notes: slices.DeleteFunc(notes, func(n string) bool { return n == "" })}
	var missed []string
	applied := false
	for _, x := range results {
		isMissed := x.Result == Skipped || x.Result == NotApplied
		if isMissed {
			missed = append(missed, x.Address)
		}
		applied = applied || x.Partly || !isMissed && !x.Unrelated
	}
	switch {
	case len(missed) > 0 && applied:
		r.Result = "partial"
		r.Err = Errorf(Partial, "incomplete on %d of %s: %s. It is safe to repeat the command",
			len(missed), plural.Count(len(results), "Sentinel"), strings.Join(missed, ", "))
	case len(missed) > 0:
		r.Result = "failed"
		r.Err = Errorf(Failed, "failed on every Sentinel: %s", strings.Join(missed, ", "))
	}
	return r
}

// Unread is a Sentinel that a read-only command could not query.
type Unread struct {
	Address string `json:"address"`
	Error   string `json:"error"`
}

// IncompleteRead returns the error of a read-only command that missed Sentinels.
func IncompleteRead(missed []Unread, total int) error {
	if len(missed) == 0 {
		return nil
	}
	reasons := make([]string, len(missed))
	for i, m := range missed {
		reasons[i] = m.Address + " (" + m.Error + ")"
	}
	kind := Partial
	if len(missed) == total {
		kind = Unreachable
	}
	return Errorf(kind, "could not query %d of %s: %s", len(missed), plural.Count(total, "Sentinel"), strings.Join(reasons, ", "))
}

// SendFailure describes the error of a command that changes something.
func SendFailure(err error) string {
	if survey.Code(err) == "" {
		return "no reply, so the outcome is unknown: " + survey.Reason(err)
	}
	return WithForceFlag(survey.Reason(err))
}

// WithForceFlag turns a Sentinel's advice about FORCE into advice for this command line.
func WithForceFlag(reply string) string {
	return strings.Replace(strings.TrimPrefix(reply, "ERR "), "Add FORCE", "Add --force", 1)
}

// ShortDuration formats d without zero components: 30m instead of 30m0s.
func ShortDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
