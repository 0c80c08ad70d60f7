package timeline

import (
	"cmp"
	"slices"
)

// Period is a time in which one server process had one role, and appended to one generation of files.
type Period struct {
	Master bool    `json:"master"`
	From   Instant `json:"from"`
	Until  Instant `json:"until"`
	// Confirmed is the latest instant after which a majority of the Sentinels still named this master.
	Confirmed Instant `json:"confirmed"`
	// Unstamped says that the clock had been set back. A server writes no timestamp until the clock has caught up.
	Unstamped bool `json:"unstamped,omitempty"`
}

// Quality says how a host's files relate to the group's data.
type Quality string

// The qualities. Only Exact is restored by default.
const (
	Exact       Quality = "exact"
	Replica     Quality = "replica"     // it may have stamped writes late
	Unconfirmed Quality = "unconfirmed" // it may have been deposed
	Ambiguous   Quality = "ambiguous"   // the clock has shown this time twice
	Missing     Quality = "missing"
)

// Locate returns the index of the period that has a second, unless that is Missing or Ambiguous.
//
// Rule: M-82.
func Locate(periods []Period, at Second) (index int, quality Quality) {
	covers := func(p Period) bool { return p.From < at.End() && at.End() <= p.Until }
	index = slices.IndexFunc(periods, covers)
	if index < 0 {
		return 0, Missing
	}
	p := periods[index]
	switch {
	case p.Unstamped, slices.ContainsFunc(periods[index+1:], covers):
		return 0, Ambiguous
	case !p.Master:
		return index, Replica
	case p.Confirmed < at.End():
		return index, Unconfirmed
	}
	return index, Exact
}

// Span is a range of seconds of one quality, with both ends.
type Span struct {
	First, Last Second
	Quality     Quality
}

// Spans returns the result of Locate for all seconds that are not Missing, oldest first.
func Spans(periods []Period) (spans []Span) {
	var edges []Second
	for _, p := range periods {
		edges = append(edges, p.From.Second(), p.Until.Second(), cmp.Or(p.Confirmed, p.Until).Second())
	}
	slices.Sort(edges)
	edges = slices.Compact(edges)
	previous := Missing
	for k := 1; k < len(edges); k++ {
		_, quality := Locate(periods, edges[k-1])
		switch quality {
		case Missing:
		case previous:
			spans[len(spans)-1].Last = edges[k] - 1
		default:
			spans = append(spans, Span{edges[k-1], edges[k] - 1, quality})
		}
		previous = quality
	}
	return spans
}
