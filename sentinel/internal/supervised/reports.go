package supervised

import (
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/timeline"
	"gosentinel/sentinel/status"
)

// revisionTTL covers several registrations, even if an unreachable Sentinel delays each of them.
const revisionTTL = 15 * time.Second

// Revision is the configuration revision that a supervisor has last reported. The zero value has expired.
//
// Revisions show which servers `apply` has left out. No decision depends on them, because a rollout needs
// readiness and switchovers while the revisions differ.
//
// Rule: M-55.
type Revision struct {
	Own     int64
	Relayed int64 // the newest revision according to any Sentinel, or 0
	expires time.Duration
}

// RevisionOf reads the conditions of a registration at now. It returns the zero value if they have no revision.
func RevisionOf(conditions map[string]string, now time.Duration) Revision {
	own, reported := membership.ParseRevision(conditions[membership.Revision])
	if !reported {
		return Revision{}
	}
	relayed, _ := membership.ParseRevision(conditions[membership.NewestRevision])
	return Revision{Own: own, Relayed: relayed, expires: now + revisionTTL}
}

// IsCurrent reports whether the report has not expired at now.
func (r Revision) IsCurrent(now time.Duration) bool { return now < r.expires }

// JournalReach returns the earliest and the latest second that any of the journal summaries covers exactly,
// or zero if there is none. The range between them may have gaps.
//
// Rule: M-85.
func JournalReach(summaries []string) status.JournalReach {
	var seconds []timeline.Second
	for _, text := range summaries {
		summary, _ := timeline.ParseSummary(text)
		for _, span := range summary.Exact {
			seconds = append(seconds, span[:]...)
		}
	}
	if len(seconds) == 0 {
		return status.JournalReach{}
	}
	return status.JournalReach{Oldest: int64(slices.Min(seconds)), Newest: int64(slices.Max(seconds))}
}
