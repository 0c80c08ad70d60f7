package timeline

import (
	"encoding/json"
	"slices"
)

// SummaryField is the field of SENTINEL MASTER and SENTINEL REPLICAS in which the Sentinels relay a Summary.
const SummaryField = "gosentinel-journal"

// maxExactSpans keeps a Summary with a problem within the size of a condition.
const maxExactSpans = 24

// Summary is what the other hosts know about a journal.
//
// Rule: M-85.
type Summary struct {
	// Exact has the first and last second of the newest exact spans.
	Exact     [][2]Second `json:"exact,omitempty"`
	Bytes     int64       `json:"bytes"`
	LimitedBy Cause       `json:"limited_by,omitempty"`
	// Problem says why nothing is being recorded. Unsupported is set if the cause is the server's version.
	Problem     string `json:"problem,omitempty"`
	Unsupported bool   `json:"unsupported,omitempty"`
}

// Summarize fills in the times.
func Summarize(periods []Period) (s Summary) {
	for _, span := range Spans(periods) {
		if span.Quality == Exact {
			s.Exact = append(s.Exact, [2]Second{span.First, span.Last})
		}
	}
	s.Exact = s.Exact[max(0, len(s.Exact)-maxExactSpans):]
	return s
}

// ParseSummary reverses String. A server without a journal has no summary.
func ParseSummary(text string) (s Summary, found bool) {
	err := json.Unmarshal([]byte(text), &s)
	return s, err == nil
}

func (s Summary) String() string {
	text, _ := json.Marshal(s) // it has only strings and numbers
	return string(text)
}

// IsExactAt reports whether that host was the confirmed master.
func (s Summary) IsExactAt(at Second) bool {
	return slices.ContainsFunc(s.Exact, func(span [2]Second) bool { return span[0] <= at && at <= span[1] })
}
