package diagnose

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Rule: E-16.
func TestUsableSentinelsMustReachMajorityAndQuorum(t *testing.T) {
	for _, tc := range []struct {
		electorate Electorate
		canElect   bool
	}{
		{Electorate{Voters: 3, Usable: 2, Quorum: 2}, true},
		{Electorate{Voters: 3, Usable: 2, Quorum: 3}, false},
		{Electorate{Voters: 4, Usable: 2, Quorum: 1}, false},
		{Electorate{Voters: 4, Usable: 3, Quorum: 1}, true},
	} {
		assert.Equal(t, goodIf(tc.canElect), ExplainUsable(tc.electorate, nil).OK, "%+v", tc.electorate)
	}
}

// Rule: O-30.
func TestUnusablePeerHasOneReason(t *testing.T) {
	for _, tc := range []struct {
		peer PeerState
		want string
	}{
		{PeerState{HasNoVote: true, IsDown: true}, "has no vote"},
		{PeerState{IsDown: true}, "has been down"},
		{PeerState{IsDown: true, IsConnected: true}, "has been down"},
		{PeerState{}, "is not connected"},
	} {
		r := ExplainUsable(Electorate{Voters: 3, Usable: 2, Quorum: 2}, []PeerState{{IsConnected: true}, tc.peer})
		require.Len(t, r.Sub, 1)
		assert.Contains(t, r.Sub[0].Text, tc.want)
	}
}

// Rule: O-31a.
func TestOnlyTheMastersConnectionErrorHasConsequences(t *testing.T) {
	for _, tc := range []struct {
		failure status.ConnectionError
		want    []string
	}{
		{status.ConnectionError{Role: "master", Advice: "ADVICE"}, []string{"as a result, EFFECT", "ADVICE"}},
		{status.ConnectionError{Role: "replica", Advice: "ADVICE"}, []string{"ADVICE"}},
	} {
		reasons := ExplainConnections([]status.ConnectionError{tc.failure}, []string{"EFFECT"})
		require.Len(t, reasons, 1)
		assert.Equal(t, tc.want, subTexts(reasons[0]))
	}
}

// Rule: O-32.
func TestImpairmentIsExplainedOnlyWhileTheMasterIsUp(t *testing.T) {
	for _, tc := range []struct {
		impairment refusal.Reason
		isDown     bool
		want       []any // the loading field of each reason
	}{
		{nil, false, nil},
		{refusal.Loading, false, []any{true}},
		{refusal.NoReplicas, false, []any{false}},
		{refusal.Loading, true, nil},
	} {
		var got []any
		for _, r := range ExplainHealth(tc.impairment, tc.isDown, nil) {
			got = append(got, r.Data["loading"])
		}
		assert.Equal(t, tc.want, got, "%+v", tc)
	}
}

func TestVerdictNamesTheFirstTLSFailureBesidesTheMaster(t *testing.T) {
	master := TLSFailure{Address: "a:1", Cause: "expired", IsMaster: true}
	for want, failures := range map[string][]TLSFailure{
		"up":                                    {master},
		"up; cannot connect to b:1: unknown CA": {master, {Address: "b:1", Cause: "unknown CA"}, {Address: "c:1"}},
	} {
		assert.Equal(t, want, WithTLSCause("up", failures))
	}
}
