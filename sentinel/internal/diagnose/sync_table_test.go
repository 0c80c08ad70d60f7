package diagnose

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Rule: O-121.
func TestFindingsOfAStuckGroup(t *testing.T) {
	for _, tc := range []struct {
		state status.SyncState
		group SyncGroup
		want  []string
	}{
		{status.SyncBlocked, SyncGroup{}, nil},
		{status.SyncActivating, SyncGroup{}, nil},
		{status.SyncActive, SyncGroup{IsStuck: true}, nil},
		{status.SyncBlocked, SyncGroup{IsStuck: true}, []string{"sync-blocked : proxies accept no writes…REASON"}},
		// Other hosts may be serving, so the finding must not claim an outage.
		{status.SyncBlocked, SyncGroup{IsStuck: true, IsPartitioned: true}, []string{"sync-blocked : REASON"}},
		{status.SyncActivating, SyncGroup{IsStuck: true}, []string{"sync-activating : proxies hold commands…REASON"}},
		{status.SyncActivating, SyncGroup{IsStuck: true, AllProxiesRefuse: true}, []string{"sync-blocked : …REFUSAL"}},
		{status.SyncActive, SyncGroup{IsStuck: true, AllProxiesRefuse: true}, []string{"sync-blocked : …REFUSAL"}},
	} {
		var found List
		tc.group.Status = &status.SyncStatus{State: tc.state, Reason: "REASON", Refusal: "REFUSAL"}
		tc.group.Find(&found)
		requireFindings(t, found, tc.want...)
	}
}

// Rule: O-121.
func TestMissingMemberIsReportedWhileTheMasterIsUp(t *testing.T) {
	for _, tc := range []struct {
		risk         string
		isMasterDown bool
		want         []string
	}{
		{"", false, []string{"sync-member-missing : member h:3 …tolerates fewer failures…"}},
		{"RISK", false, []string{"sync-at-risk : RISK", "sync-member-missing : member h:3 …may be blocked…"}},
		{"", true, nil},
	} {
		members := membersWith(syncrep.Valid, syncrep.Valid, syncrep.Loading).List()
		g := SyncGroup{IsMasterDown: tc.isMasterDown, Status: &status.SyncStatus{State: status.SyncActive, Risk: tc.risk, Members: members}}
		var found List
		g.Find(&found)
		requireFindings(t, found, tc.want...)
	}
}

func failingSubCodes(r status.Reason) (codes []string) {
	for _, sub := range r.Sub {
		if sub.OK == status.Bad {
			codes = append(codes, sub.Code)
		}
	}
	return codes
}

// Rule: O-120.
func TestSyncExplanationMarksOnlyFaults(t *testing.T) {
	for _, tc := range []struct {
		status status.SyncStatus
		peer   *UnsupportedPeer
		want   []string
	}{
		{status.SyncStatus{Members: membersWith(syncrep.Valid, syncrep.Valid).List()}, nil, nil},
		{status.SyncStatus{Members: membersWith(syncrep.Valid, syncrep.Loading).List()}, nil, []string{"sync_member"}},
		{status.SyncStatus{Refusal: "REFUSAL", Risk: "RISK"}, nil, []string{"sync_refusal", "sync_risk"}},
		{status.SyncStatus{}, &UnsupportedPeer{Address: "s:2"}, []string{"sync_peer"}},
	} {
		assert.Equal(t, tc.want, failingSubCodes(ExplainSync(&tc.status, tc.peer)), "%+v", tc.status)
	}
}

// Rule: SY-14.
func TestBlockedGroupSuggestsForceOnlyForABlockedFailover(t *testing.T) {
	blocked, hold := SyncWait{"CAUSE", "FORCE"}, refusal.Quoted("HOLD")
	for _, tc := range []struct {
		group BlockedGroup
		want  string
	}{
		{BlockedGroup{}, `^$`},
		{BlockedGroup{Blockage: syncrep.BlockedMasterDown}, `^the master is down$`},
		{BlockedGroup{Blockage: syncrep.BlockedMasterDown, Hold: hold}, `on hold: HOLD$`},
		{BlockedGroup{Blockage: syncrep.BlockedMasterDown, Hold: hold, Failover: blocked}, `blocked: CAUSE, or run FORCE$`},
		{BlockedGroup{Blockage: syncrep.BlockedMasterDown, Failover: blocked, IsPromoting: true}, `^the master is down$`},
		{BlockedGroup{Blockage: syncrep.BlockedPartitioned, Failover: blocked}, `Check the network$`},
		{BlockedGroup{Blockage: syncrep.BlockedTooFewSentinels, Electorate: Electorate{Voters: 5, Usable: 2, Quorum: 2}}, `2 of 5 .* 3 are needed$`},
		{BlockedGroup{Blockage: syncrep.BlockedTooFewOnline, Online: 1, Replicas: 2}, `1 member replica online.* needs 2$`},
		{BlockedGroup{Blockage: syncrep.BlockedLeasesWithheld, Withheld: WithheldLeases{Reason: syncrep.WithheldClusterNode}}, `Cluster node`},
	} {
		assert.Regexp(t, tc.want, tc.group.Wait().String())
	}
}

// With sync-replicas 1, a failover needs all members but one, and it cannot count on the master.
//
// Rule: SY-5, SY-18.
func TestWorstSyncRisk(t *testing.T) {
	whole := membersWith(syncrep.Valid, syncrep.Valid, syncrep.Valid)
	unfit := &UnfitServer{Address: "h:2", IsKillDenied: true}
	for _, tc := range []struct {
		risks       SyncRisks
		want        string
		isOnlySpare bool
	}{
		{SyncRisks{Members: whole}, `^$`, false},
		{SyncRisks{Members: membersWith(syncrep.Loading, syncrep.Valid, syncrep.Valid)}, `^$`, false},
		{SyncRisks{Members: membersWith(syncrep.Valid, syncrep.Valid, syncrep.Loading), Unfit: unfit}, `would be blocked, because h:3`, false},
		{SyncRisks{Members: whole, Unfit: unfit, NeverPromoted: "h:3"}, `could lose writes.*h:2 denies CLIENT KILL`, false},
		{SyncRisks{Members: whole, NeverPromoted: "h:3", LostSpare: "h:4"}, `could be blocked, because member h:3`, false},
		{SyncRisks{Members: whole, LostSpare: "h:4"}, `one more server.*h:4`, true},
	} {
		tc.risks.MasterInfo = new(replication.Info)
		risk, isOnlySpare := tc.risks.Worst()
		assert.Regexp(t, tc.want, risk)
		assert.Equal(t, tc.isOnlySpare, isOnlySpare, risk)
	}
}

// Rule: SY-14.
func TestSyncLogChangesWithTheStateButNotWithACountdown(t *testing.T) {
	blocked := func(reason string) status.SyncStatus {
		return status.SyncStatus{State: status.SyncBlocked, Reason: reason}
	}
	active := status.SyncStatus{State: status.SyncActive, Replicas: 1}
	for _, tc := range []struct {
		before, after    status.SyncStatus
		isHeld, isLogged bool
	}{
		{active, active, false, false},
		{active, status.SyncStatus{State: status.SyncActive, Replicas: 2}, false, true},
		{active, status.SyncStatus{State: status.SyncOff}, false, true},
		{active, blocked("9 s left"), true, true},
		{blocked("9 s left"), blocked("8 s left"), true, false},
		{blocked("one cause"), blocked("another"), false, true},
	} {
		before, after := NewSyncLogEntry(&tc.before, tc.isHeld), NewSyncLogEntry(&tc.after, tc.isHeld)
		assert.Equal(t, tc.isLogged, before != after, "%+v", tc)
		assert.Equal(t, tc.isLogged, before.Line("m") != after.Line("m"), "%+v", tc)
	}
}

// Rule: SY-1, SY-7, SY-18.
func TestRaisingSyncReplicas(t *testing.T) {
	for _, tc := range []struct {
		setting SyncSetting
		want    string
	}{
		{SyncSetting{Wanted: 2, Promotable: 2}, ""},
		{SyncSetting{Wanted: 2, Promotable: 1}, "has 1 promotable replica"},
		{SyncSetting{Wanted: 1, IsClusterNode: true}, "Cluster node"},
		{SyncSetting{Wanted: 1, Peer: &UnsupportedPeer{}}, "replace it"},
		{SyncSetting{Peer: &UnsupportedPeer{IsGosentinel: true}}, "upgrade it"},
		{SyncSetting{Peer: &UnsupportedPeer{IsGosentinel: true, IsDenied: true}}, "+sentinel|sync"},
		{SyncSetting{Unfit: &UnfitServer{IsKillDenied: true}}, "+client|kill"},
		{SyncSetting{Unfit: &UnfitServer{EarlyFlush: "flush-before-load"}}, "repl-diskless-load flush-before-load"},
		{SyncSetting{BarrierDenied: "h:2"}, "h:2 denies WAIT"},
	} {
		err := tc.setting.Check()
		if tc.want == "" {
			assert.NoError(t, err)
			continue
		}
		assert.ErrorContains(t, err, tc.want)
	}
}
