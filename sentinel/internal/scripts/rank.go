package scripts

import "gosentinel/sentinel/event"

// RankOf returns the priority of an event's notification script in a full queue.
//
// Rule: B-923.
func RankOf(t event.Type) Rank {
	switch {
	case t.IsSwitch():
		return MasterSwitch
	case t.IsFailoverStep():
		return FailoverStep
	}
	return Observation
}
