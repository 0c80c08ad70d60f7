package replies

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/resptable"
)

// Maintenance is the reply to SENTINEL MAINTENANCE without an action.
//
// Rule: G-80, B-443.
type Maintenance struct {
	IsOn, IsEffective bool
	Left              time.Duration // negative once it has ended
	By                string        // the run ID of the Sentinel that set the state
	// SinceMS is the age of the state, and Acknowledged the number of voters that have it. They count only if IsOn.
	SinceMS      int64
	Acknowledged int
	// Sentinels counts those that are connected and support maintenance. Like the other numbers, it includes this one.
	Sentinels, Voters int
	// Unacknowledged has the reason for each peer that lacks the state.
	Unacknowledged    []string
	RestartErasesData bool
}

// Reply returns the fields as a map.
func (m Maintenance) Reply() resp.Value {
	if !m.IsOn {
		m.SinceMS, m.Acknowledged = 0, 0
	}
	var t resptable.Table
	addFlag := func(key string, isSet bool) {
		word := "no"
		if isSet {
			word = "yes"
		}
		t.Str(key, word)
	}
	t.StartRow()
	addFlag("maintenance", m.IsOn)
	t.Int("remaining-ms", max(0, m.Left.Milliseconds()))
	t.Int("since-ms", max(0, m.SinceMS))
	t.Str("by", m.By)
	t.Int("sentinels", int64(m.Sentinels))
	t.Int("voters", int64(m.Voters))
	addFlag("effective", m.IsEffective)
	t.Int("acknowledged", int64(m.Acknowledged))
	t.Str("unacknowledged", strings.Join(m.Unacknowledged, ". "))
	if m.RestartErasesData {
		t.Str("restart-erases-data", "yes")
	}
	t.EndRow()
	return t.Maps()[0]
}
