package survey

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

// Outages without an election are distinguished by time.
//
// Rule: O-37.
func TestFile(t *testing.T) {
	var all []Outage
	at := func(master string, epoch uint64, began status.Moment) {
		all = file(all, Account{Report: status.Report{Master: master, Epoch: epoch, Began: began}})
	}
	at("a", 0, 10_000)
	at("a", 0, 10_000+sameOutage)
	at("a", 0, 10_001+sameOutage)
	at("b", 0, 10_000)
	at("a", 4, 10_000)
	at("a", 4, 90_000)
	require.Len(t, all, 4)
	require.Len(t, all[0].Told, 2)
	require.Len(t, all[3].Told, 2)
}

// A Sentinel that was down during a failover reports it in the epoch that is current when it returns.
// sentinel/testdata/sync-late-report.txt shows such reports.
//
// Rule: O-37.
func TestLateReportIsNoSecondFailover(t *testing.T) {
	switched := func(by, role string, epoch uint64, to string) Account {
		return Account{Sentinel: by, Report: status.Report{Master: "mm", Role: role, Result: "switched", Epoch: epoch, To: to}}
	}
	led, late := switched("s1", "leader", 2, "b"), switched("s3", "observer", 3, "b")
	ofOther := late
	ofOther.Master = "other"
	confirmed := Account{Sentinel: "s1", Report: status.Report{Master: "mm", Role: "leader", Result: "confirmed", Epoch: 3}}
	for name, tc := range map[string]struct {
		accounts []Account
		want     []string // the epoch, result and number of reports of each entry
	}{
		"late":                       {[]Account{late, led}, []string{"2 switched 2"}},
		"two late":                   {[]Account{switched("s4", "voter", 5, "b"), led, late}, []string{"2 switched 3"}},
		"after a confirmation":       {[]Account{late, led, confirmed}, []string{"2 switched 2", "3 confirmed 1"}},
		"another new master":         {[]Account{led, switched("s3", "observer", 3, "c")}, []string{"2 switched 1", "3 switched 1"}},
		"another group":              {[]Account{led, ofOther}, []string{"2 switched 1", "3 switched 1"}},
		"it has a leader":            {[]Account{led, late, switched("s2", "leader", 3, "b")}, []string{"2 switched 1", "3 switched 2"}},
		"one Sentinel saw both":      {[]Account{led, late, switched("s1", "observer", 3, "b")}, []string{"2 switched 1", "3 switched 2"}},
		"away and back":              {[]Account{led, switched("s1", "leader", 3, "c"), switched("s3", "observer", 4, "b")}, []string{"2 switched 1", "3 switched 1", "4 switched 1"}},
		"the others are not queried": {[]Account{late}, []string{"3 switched 1"}},
	} {
		var all []Outage
		for _, a := range tc.accounts {
			all = file(all, a)
		}
		var got []string
		for _, o := range mergeLateReports(all) {
			got = append(got, fmt.Sprint(o.Epoch, " ", o.Result, " ", len(o.Told)))
		}
		require.Equal(t, tc.want, got, name)
	}
}

// Rule: O-144.
func TestHistoryHidesOnlyRoutineEntries(t *testing.T) {
	down := map[string]int64{"detect_us": 1}
	starting := status.Report{Startup: true, Result: "recovered", Phases: down}
	recovered := status.Report{Result: "recovered", Phases: down}
	for _, tc := range []struct {
		reports   []status.Report
		isRoutine bool
	}{
		{[]status.Report{starting, starting}, true},
		{[]status.Report{{Startup: true, Role: "leader", Result: "recovered"}, recovered}, true},
		{[]status.Report{{Result: "confirmed"}}, true},
		{[]status.Report{starting, recovered}, false},
		{[]status.Report{{Result: "confirmed", Phases: down}}, false},
		{[]status.Report{{Result: "switched"}}, false},
		{[]status.Report{{Startup: true, Result: "unfinished"}}, false},
		{[]status.Report{{Startup: true, Result: "switched", Loss: status.LossBestCopy}}, false},
	} {
		var all []Outage
		for _, r := range tc.reports {
			all = file(all, Account{Report: r})
		}
		require.Equal(t, tc.isRoutine, all[0].IsRoutine(), tc.reports)
	}
}

// Rule: O-37.
func TestLateReportDoesNotDateTheFailover(t *testing.T) {
	switched := func(role string, began status.Moment) Account {
		return Account{Report: status.Report{Master: "mm", Role: role, Result: "switched", Epoch: 2, To: "b", Began: began}}
	}
	late, voter, leader := switched("observer", 90_000), switched("voter", 1000), switched("leader", 1200)
	require.Equal(t, voter.Report, MergeReports([]Account{late, voter})[0].Report)
	require.Equal(t, voter.Report, MergeReports([]Account{voter, late})[0].Report)
	require.Equal(t, leader.Report, MergeReports([]Account{late, leader, voter})[0].Report)
}
