package supervised

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// Rule: M-26.
func TestConditionHolds(t *testing.T) {
	started := Server{IsMonitored: true, HasStarted: true}
	for name, test := range map[string]struct {
		condition Condition
		now       time.Duration
		server    Server
		want      bool
	}{
		"full disk":       {Condition{Code: diagnose.CodeDiskFull}, ConditionTTL - 1, started, true},
		"expired":         {Condition{Code: diagnose.CodeDiskFull}, ConditionTTL, started, false},
		"removed server":  {Condition{Code: diagnose.CodeDiskFull, wasMonitored: true}, 0, Server{}, false},
		"never monitored": {Condition{Code: diagnose.CodeStartFailed}, 0, Server{}, true},
		"still loading":   {Condition{Code: diagnose.CodeStartFailed}, 0, Server{IsMonitored: true}, true},
		"started":         {Condition{Code: diagnose.CodeStartFailed}, 0, started, false},
	} {
		require.Equal(t, test.want, test.condition.Holds(test.now, test.server), name)
	}
}

// Rule: M-26.
func TestOnlyAFailedStartOutlastsARegistration(t *testing.T) {
	var all Conditions
	addr := replication.Addr{Host: "a", Port: 6379}
	all.Add(addr, map[string]string{membership.DiskFull: "full", membership.StartFailed: "old"}, true, 0)
	all.Add(addr, map[string]string{membership.StartFailed: "new"}, true, 1)
	require.Len(t, all, 2)
	all.Withdraw(addr)
	require.Equal(t, Conditions{{Addr: addr, Code: diagnose.CodeStartFailed, Text: "new", reportedAt: 1, wasMonitored: true}}, all)
}

// Rule: M-73.
func TestProcessRemembersWhenItsStopBegan(t *testing.T) {
	var p Process
	p.RecordReport(map[string]string{membership.StopRequested: "yes", membership.FilesOutdated: "why"}, 1)
	require.Equal(t, 1+filesReportTTL, p.FilesOutdatedUntil)
	p.RecordReport(map[string]string{membership.StopRequested: "yes", membership.LastBackup: "7"}, 2)
	require.Equal(t, Process{IsStopping: true, StoppingSince: 1, LastBackup: 7, HasBackupSchedule: true}, p)
}
