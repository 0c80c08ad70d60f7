package diagnose

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// membersWith returns a group with sync-replicas 1 whose members are at h:1, h:2 and so on.
func membersWith(standings ...syncrep.Standing) SyncMembers {
	m := SyncMembers{Record: &syncrep.Record{Replicas: 1}, Assessment: syncrep.Assessment{Required: -1}}
	for k, standing := range standings {
		m.Record.Members = append(m.Record.Members, syncrep.Member{Addr: replication.Addr{Host: "h", Port: k + 1}})
		m.Reports = append(m.Reports, syncrep.Report{Standing: standing, Server: k})
		if standing == syncrep.Valid {
			m.Valid++
		}
	}
	return m
}

// FORCE is suggested only where neither waiting nor a repair can save the writes.
//
// Rule: SY-5.
func TestBlockedFailoverWait(t *testing.T) {
	for _, tc := range []struct {
		first         syncrep.Standing
		change        func(*BlockedFailover)
		want          string
		suggestsForce bool
	}{
		{syncrep.Unreachable, func(*BlockedFailover) {}, "2 of 3 members must report their data, and 1 can: h:1 is not responding, h:2 has restarted", true},
		{syncrep.Unreachable, func(f *BlockedFailover) { f.Choice.IntactFiles = true }, "continues automatically", false},
		{syncrep.Unreachable, func(f *BlockedFailover) { f.Servers[0].IsMisconf = true }, "h:1 replies to PING with MISCONF", false},
		{syncrep.Loading, func(*BlockedFailover) {}, "h:1 is loading its data", false},
		{syncrep.Restarted, func(*BlockedFailover) {}, "even with FORCE", false},
		{syncrep.Restarted, func(f *BlockedFailover) { f.Forced = "h:3" }, "FORCE promotes h:3", false},
		{syncrep.Restarted, func(f *BlockedFailover) { f.IsImporting = true }, "an import", false},
		{syncrep.Restarted, func(f *BlockedFailover) { f.Choice.Awaited = 1 }, "cannot be promoted", true},
		{syncrep.Restarted, func(f *BlockedFailover) { f.Choice.Awaited, f.Servers[1].Info.RewritingAOF = 1, true }, "h:2 has the best copy", false},
	} {
		m := membersWith(tc.first, syncrep.Restarted, syncrep.Valid)
		f := BlockedFailover{Master: "m", Record: m.Record, Choice: syncrep.Choice{Awaited: bestcopy.None, Assessment: m.Assessment}}
		for _, member := range m.Record.Members {
			f.Servers = append(f.Servers, SyncServer{Address: member.Name(), Info: &replication.Info{}})
		}
		tc.change(&f)
		wait := f.Wait()
		require.Contains(t, wait.Cause, tc.want)
		require.Equal(t, tc.suggestsForce, wait.Alternative != "", tc.want)
	}
}

// Rule: SY-1.
func TestWithheldLeases(t *testing.T) {
	const tooFew = syncrep.WithheldTooFewReplicas
	require.Empty(t, WithheldLeases{}.String())
	for want, w := range map[string]WithheldLeases{
		"s:1 is not gosentinel":        {Reason: syncrep.WithheldUnsupportedPeer, Peer: &UnsupportedPeer{Address: "s:1"}},
		"the master is not available":  {Reason: tooFew, Wanted: 1},
		"h:1 denies CLIENT KILL":       {Reason: tooFew, Wanted: 1, Unfit: &UnfitServer{Address: "h:1", IsKillDenied: true}},
		"1 promotable replica in sync": {Reason: tooFew, Wanted: 2, InSync: 1, IsMasterAvailable: true},
		"agreeing on the members":      {Reason: tooFew, Wanted: 1, InSync: 1, IsMasterAvailable: true, Unfit: &UnfitServer{}},
		"member h:2 has rejected":      {Reason: syncrep.WithheldRejectingMember, Member: "h:2"},
	} {
		require.Contains(t, w.String(), want)
	}
}

// Rule: O-121.
func TestSyncFindings(t *testing.T) {
	blocked := &status.SyncStatus{State: status.SyncBlocked}
	degraded := &status.SyncStatus{State: status.SyncActive, Risk: "a risk", Members: membersWith(syncrep.Valid, syncrep.Unreachable).List()}
	for name, tc := range map[string]struct {
		group SyncGroup
		want  []Code
	}{
		"briefly blocked": {SyncGroup{Status: blocked}, nil},
		"stuck":           {SyncGroup{Status: blocked, IsStuck: true, HasOldProxy: true}, []Code{CodeSyncBlocked, CodeSyncOldProxy}},
		"member down":     {SyncGroup{Status: degraded}, []Code{CodeSyncAtRisk, CodeSyncMemberMissing}},
		"master down too": {SyncGroup{Status: degraded, IsMasterDown: true}, []Code{CodeSyncAtRisk}},
	} {
		var found List
		tc.group.Find(&found)
		require.Equal(t, tc.want, codesIn(found), name)
	}
}
