package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Rule: E-11.
func TestVoteLockIsAFaultUntilItExpires(t *testing.T) {
	for _, tc := range []struct {
		vote Vote
		want []string
	}{
		{Vote{LockLeft: time.Second}, nil},
		{Vote{HasLock: true, LockLeft: 1}, []string{"bind"}},
		{Vote{HasLock: true}, nil},
		{Vote{HasLock: true, LockLeft: -1}, nil},
	} {
		assert.Equal(t, tc.want, failingSubCodes(tc.vote.Reason()), "%+v", tc.vote)
	}
}

// Rule: O-30.
func TestHoldsShowTheirDetails(t *testing.T) {
	for _, tc := range []struct {
		hold     quorum.HoldName
		election PendingElection
		want     string
	}{
		{quorum.HoldLock, PendingElection{VotedFor: "s:2"}, `voted for s:2$`},
		{quorum.HoldLock, PendingElection{VotedFor: "s:2", IsDiskFailing: true}, `cannot be saved$`},
		{quorum.HoldPolicy, PendingElection{Policy: refusal.Quoted("POLICY")}, `^blocked: POLICY$`},
		{quorum.HoldDiscovery, PendingElection{}, `in progress$`},
		{quorum.HoldDiscovery, PendingElection{WhyDiscovering: refusal.NoPeerList{Peer: "s:2"}}, `in progress: s:2 `},
		{quorum.HoldPause, PendingElection{Attempts: 3, Lost: 2}, `3 attempts, 2 lost`},
		{quorum.HoldPeersBusy, PendingElection{Queued: 7}, `7 queued`},
		{"unlisted", PendingElection{}, `^blocked: unlisted$`},
	} {
		tc.election.Holds = []ActiveHold{{Name: tc.hold, IsIndefinite: true}}
		r := tc.election.Reason()
		require.Len(t, r.Sub, 1)
		assert.Regexp(t, tc.want, r.Sub[0].Text)
	}
}

// Rule: E-30, E-31, CL-35.
func TestRunningAttemptReason(t *testing.T) {
	for _, tc := range []struct {
		attempt    RunningAttempt
		text, last string
	}{
		{RunningAttempt{Votes: 1, Voters: 5, Quorum: 2}, "1 of 5 votes, 3 needed", "own vote does not count"},
		{RunningAttempt{Votes: 1, Voters: 5, Quorum: 4, Peers: []PeerState{{Name: "s:2"}}}, "4 needed", "s:2: "},
		{RunningAttempt{Voters: 3, Quorum: 2, Kind: "manual", IsForced: true, PromotionSentAgo: "now"}, "(manual, forced)", "SLAVEOF NO ONE"},
		{RunningAttempt{Voters: 3, Quorum: 2, Kind: "manual", IsShard: true, PromotionSentAgo: "now"}, "(manual)", "CLUSTER FAILOVER"},
		{RunningAttempt{Voters: 3, Quorum: 2, Kind: "manual", ChangesMembers: true}, "(change of members)", "own vote"},
	} {
		r := tc.attempt.Reason()
		assert.Contains(t, r.Text, tc.text)
		require.NotEmpty(t, r.Sub)
		assert.Contains(t, r.Sub[len(r.Sub)-1].Text, tc.last)
	}
}

// Rule: O-31.
func TestEveryPhaseButIdleHasAVerdict(t *testing.T) {
	for _, tc := range []struct {
		phase Phase
		want  status.Verdict
		text  string
	}{
		{PhaseIdle, "", `^$`},
		{PhaseTilt, status.VerdictTilt, `^TILT`},
		{PhaseChangingMembers, status.VerdictVoting, `^up; .*epoch 7$`},
		{PhaseVoting, status.VerdictVoting, `epoch 7: 1 of 5, 3 needed$`},
		{PhaseSelecting, status.VerdictPromoting, `^selecting`},
		{PhasePromoting, status.VerdictPromoting, `^promoting b:1`},
		{PhaseReconfiguring, status.VerdictReconfiguring, `^b:1 .*1 of 2 replicas`},
		{PhaseDisputed, status.VerdictDisputed, `config epoch 7$`},
	} {
		a := Activity{Phase: tc.phase, Epoch: 7, Server: "b:1", Reconfigured: 1, Replicas: 2, Votes: 1, Voters: 5, Quorum: 2}
		verdict, text := a.Verdict()
		assert.Equal(t, tc.want, verdict)
		assert.Regexp(t, tc.text, text)
	}
}
