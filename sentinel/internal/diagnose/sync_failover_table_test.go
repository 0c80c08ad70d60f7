package diagnose

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/sentinel/status"
)

// Rule: SY-11.
func TestColdStartIsRiskyWithoutAFileOrAMember(t *testing.T) {
	restarted := membersWith(syncrep.Restarted, syncrep.Restarted, syncrep.Restarted)
	oneAbsent := membersWith(syncrep.Restarted, syncrep.Restarted, syncrep.Unreachable)
	oneValid := membersWith(syncrep.Restarted, syncrep.Restarted, syncrep.Valid)
	for _, tc := range []struct {
		promotion  SyncPromotion
		risk, line string
	}{
		{SyncPromotion{Members: restarted, HasAOF: true}, `^$`, `^All members .* which has the most recent data;`},
		{SyncPromotion{Members: restarted, HasAOF: true, IsEstimate: true}, `^$`, `which probably has`},
		{SyncPromotion{Members: restarted}, `^all members had restarted, .* no append-only file`, `^All members`},
		{SyncPromotion{Members: oneAbsent, HasAOF: true}, `^2 of the 3 members had restarted. h:3 did not return`, `^2 of the 3 members .* of those that respond`},
		{SyncPromotion{Members: oneValid, HasAOF: true}, `^$`, `^2 of the 3 members`},
	} {
		risk, line := tc.promotion.ColdStart()
		assert.Regexp(t, tc.risk, risk)
		assert.Regexp(t, tc.line, line)
		assert.Equal(t, risk != "", tc.promotion.IsColdStartRisky(), line)
	}
}

// Rule: SY-12.
func TestForcedPromotionSaysWhoAcceptedWhichRisk(t *testing.T) {
	for _, tc := range []struct {
		promotion  SyncPromotion
		risk, line string
	}{
		{SyncPromotion{}, "2 of 3 members must report their data, and 1 can", "with FORCE"},
		{SyncPromotion{IsWaitOver: true}, "h:1", "after wait-for-best-copy"},
		{SyncPromotion{SkippedElection: true}, "proxies may still be writing", "with FORCE"},
		{SyncPromotion{IsEstimate: true}, "h:2", bestcopy.TextEstimate},
	} {
		tc.promotion.Members = membersWith(syncrep.Unreachable, syncrep.Unreachable, syncrep.Valid)
		risk, line := tc.promotion.Forced()
		assert.Contains(t, risk, tc.risk)
		assert.Contains(t, line, tc.line)
		assert.Contains(t, line, risk)
	}
}

// Rule: O-120.
func TestDryRunWarnsOfEachKindOfLoss(t *testing.T) {
	members := membersWith(syncrep.Unreachable, syncrep.Unreachable, syncrep.Valid)
	for _, tc := range []struct {
		basis        syncrep.Basis
		isMasterDown bool
		state, loss  string
	}{
		{syncrep.Forced, true, "sync: blocked", "2 of 3 members must report"},
		{syncrep.Forced, false, "sync: blocked: REASON", "does not wait for the replica"},
		{syncrep.ColdStart, true, "sync: blocked", "have restarted"},
	} {
		lines := SyncDryRun(&status.SyncStatus{State: status.SyncBlocked, Reason: "REASON"}, tc.isMasterDown, tc.basis, members)
		require.Len(t, lines, 2)
		assert.Equal(t, tc.state, lines[0])
		assert.Regexp(t, "^loss: .*"+tc.loss, lines[1])
	}
}
