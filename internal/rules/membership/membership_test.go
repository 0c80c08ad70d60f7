package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: M-3.
func TestRefusal(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Applicant)
		want   string
	}{
		"empty":             {func(*Applicant) {}, "^$"},
		"own snapshot":      {func(a *Applicant) { a.Info.Empty, a.SharesHistory = false, true }, "^$"},
		"already following": {func(a *Applicant) { a.Info.Empty, a.Info.MasterPort, a.FollowsMaster = false, 6379, true }, "^$"},
		"unreachable":       {func(a *Applicant) { a.Info = &replication.Info{} }, "cannot read INFO"},
		"another process":   {func(a *Applicant) { a.Info.RunID = "b" }, "another process"},
		"another master":    {func(a *Applicant) { a.Info.Role = replication.Master }, "another group"},
		"another replica":   {func(a *Applicant) { a.Info.MasterPort = 6379 }, "another group"},
		"loading":           {func(a *Applicant) { a.Info.Loading = true }, "loading"},
		"unknown data":      {func(a *Applicant) { a.Info.Empty = false }, "has data"},
	} {
		a := Applicant{RunID: "a", Info: &replication.Info{RunID: "a", Role: replication.Replica, MasterHost: "127.0.0.1", MasterPort: 1, Empty: true}}
		tc.change(&a)
		require.Regexp(t, tc.want, a.Refusal(), name)
	}
}

// Rule: M-11.
func TestNotReady(t *testing.T) {
	a, b := Report{SentinelID: "a", Role: Member, Voters: 3}, Report{SentinelID: "b", Role: Member, Voters: 3}
	down, pending := Report{Reason: "refused"}, Report{SentinelID: "c", Role: Pending, Voters: 5, Reason: "loading"}
	require.Empty(t, NotReady([]Report{a, b, down}))
	require.Equal(t, "1 of 3 Sentinels count this server: refused", NotReady([]Report{a, a, down}))
	require.Equal(t, "2 of 5 Sentinels count this server: loading", NotReady([]Report{down, a, b, pending}))
	require.Equal(t, "no Sentinel has accepted the registration: refused", NotReady([]Report{down}))

	alone := Report{SentinelID: "a", Role: Master, Voters: 1, Quorum: 1}
	require.Empty(t, NotReady([]Report{alone}))
	alone.Quorum = 2
	require.Equal(t, "1 of 2 Sentinels count this server: refused", NotReady([]Report{alone, down}))
	// A high quorum must not make readiness depend on every Sentinel.
	a.Quorum = 3
	require.Empty(t, NotReady([]Report{a, b, down}))
}

// Rule: M-12.
func TestStopping(t *testing.T) {
	member, failover := []Report{{Role: Member}}, []Report{{Role: Replica, Failover: true}}
	require.Equal(t, MoveMaster, Stopping{IsMaster: true}.Next())
	require.Equal(t, KeepRunning, Stopping{IsMaster: true, Alone: time.Second}.Next())
	require.Equal(t, StopNow, Stopping{IsMaster: true, Alone: stopGrace}.Next())
	require.Equal(t, KeepRunning, Stopping{Reports: member}.Next())
	require.Equal(t, StopNow, Stopping{Reports: member, AsReplica: stopGrace}.Next())
	require.Equal(t, KeepRunning, Stopping{Reports: failover, AsReplica: time.Minute}.Next())
	require.Equal(t, StopNow, Stopping{}.Next())

	saving := []Report{{Role: Member, FinalOffset: 100}}
	require.Equal(t, StopNow, Stopping{Reports: saving, IsNeeded: true, Offset: 100}.Next())
	require.Equal(t, KeepRunning, Stopping{Reports: saving, IsNeeded: true, Offset: 99}.Next())
	require.Equal(t, KeepRunning, Stopping{Reports: saving, IsNeeded: true, Offset: 101}.Next(), "the master has resumed")
}
