package survey

import (
	"cmp"
	"slices"

	"gosentinel/sentinel/status"
)

// Outage is the outcome of one outage or change of a master. It has the most complete report, which is
// the leader's if there is one, and the reports of all Sentinels.
type Outage struct {
	status.Report
	Told []Account `json:"told"`
}

// Account is the report of one Sentinel.
type Account struct {
	Sentinel string `json:"sentinel"` // its address
	status.Report
	Clock, ClockError int64 `json:"-"` // ms by which its clock is ahead of the local one, and the uncertainty
}

// LocalBegan is when it began by our clock, in Unix milliseconds.
func (a *Account) LocalBegan() int64 { return int64(a.Began) - a.Clock }

// WonElection reports whether the Sentinel led the failover, or recorded one that a cluster made.
func WonElection(r *status.Report) bool {
	_, promoted := r.Phases["promote_us"]
	return r.Role == "leader" || r.Cause == "cluster" && promoted
}

// IsRoutine reports whether the entry is the start of a new group, or an election that kept a working master.
//
// Rule: O-144.
func (o Outage) IsRoutine() bool {
	if o.Loss != "" || o.Result == "unfinished" {
		return false
	}
	// A Sentinel that joins during a real outage also reports a startup.
	allStarting := !slices.ContainsFunc(o.Told, func(a Account) bool { return !a.Startup })
	if allStarting || (o.Startup && WonElection(&o.Report)) {
		return true
	}
	return !slices.ContainsFunc(o.Told, func(a Account) bool {
		_, wasDown := a.Phases["detect_us"]
		return wasDown || a.Result != "confirmed"
	})
}

// MergeReports groups the Sentinels' reports by outage, newest first.
//
// Rule: O-37.
func MergeReports(accounts []Account) []Outage {
	var all []Outage
	for _, a := range accounts {
		all = file(all, a)
	}
	all = mergeLateReports(all)
	slices.SortStableFunc(all, func(a, b Outage) int { return cmp.Compare(b.Began, a.Began) })
	return all
}

// sameOutage is how far apart two Sentinels may see the beginning of an outage without an election.
const sameOutage = 2000 // ms

// file adds an account to the outage that it is of. Epochs tell them apart: there is one
// failover in each.
//
// Rule: O-37.
func file(all []Outage, a Account) []Outage {
	for i := range all {
		o := &all[i]
		apart := a.LocalBegan() - o.Told[0].LocalBegan()
		if o.Master != a.Master || o.Epoch != a.Epoch || a.Epoch == 0 && max(apart, -apart) > sameOutage {
			continue
		}
		if a.knowsMoreThan(&o.Report) {
			o.Report = a.Report
		}
		o.Told = append(o.Told, a)
		return all
	}
	return append(all, Outage{a.Report, []Account{a}})
}

// knowsMoreThan prefers the leader's report. Without one it prefers the earliest report of the
// switch, because a Sentinel that was down records the time at which it returned.
func (a *Account) knowsMoreThan(r *status.Report) bool {
	switch {
	case a.Loss != "":
		return true
	case r.Loss != "", WonElection(r):
		return false
	case WonElection(&a.Report):
		return true
	}
	return a.isSwitch() && (r.Result != "switched" || a.Began < r.Began)
}

// mergeLateReports moves the reports of Sentinels that missed a failover to its entry, and sorts the
// entries by epoch. Such a Sentinel reports the epoch that is current when it returns, and an election
// that keeps the master, such as one that removes a member, may have raised that.
//
// Rule: O-37.
func mergeLateReports(all []Outage) []Outage {
	slices.SortStableFunc(all, func(a, b Outage) int { return cmp.Compare(a.Epoch, b.Epoch) })
	merged := make([]Outage, 0, len(all))
	lastSwitch := map[string]int{} // by master, an index into merged
	for _, o := range all {
		if i, ok := lastSwitch[o.Master]; ok && o.repeats(&merged[i]) {
			var rest []Outage // at most one, because the epoch is the same
			for _, a := range o.Told {
				if a.isSwitch() {
					merged[i].Told = append(merged[i].Told, a)
				} else {
					rest = file(rest, a)
				}
			}
			merged = append(merged, rest...)
			continue
		}
		if o.Epoch > 0 && slices.ContainsFunc(o.Told, Account.isSwitch) {
			lastSwitch[o.Master] = len(merged)
		}
		merged = append(merged, o)
	}
	return merged
}

func (a Account) isSwitch() bool { return a.Result == "switched" }

// repeats reports whether o has no switch other than the previous one: none that a Sentinel led, that
// names another master, or that a Sentinel saw in addition to the previous one.
func (o Outage) repeats(previous *Outage) bool {
	return !slices.ContainsFunc(o.Told, func(a Account) bool {
		sawBoth := slices.ContainsFunc(previous.Told, func(b Account) bool { return b.isSwitch() && b.Sentinel == a.Sentinel })
		sameMaster := slices.ContainsFunc(previous.Told, func(b Account) bool { return b.isSwitch() && b.To == a.To })
		return a.Loss != "" || (a.isSwitch() && (WonElection(&a.Report) || sawBoth || !sameMaster))
	})
}
