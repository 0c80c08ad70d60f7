package refusal

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Rule: B-440.
func TestEveryAckCauseHasItsOwnText(t *testing.T) {
	assert.Empty(t, Unacknowledged{}.String())
	seen := map[string]bool{"": true}
	for cause := NoAckCause + 1; cause <= AckEndsEarlier; cause++ {
		text := Unacknowledged{Cause: cause, Detail: "DETAIL"}.String()
		assert.False(t, seen[text], "cause %d: %q", cause, text)
		seen[text] = true
		if cause == AckInfoRefused || cause == AckDenied || cause == AckErrorReply {
			assert.Contains(t, text, "DETAIL")
		}
	}
}

// Clients branch on the error code, and operators need to know which value is at fault.
//
// Rule: K-2.5, K-2.10, G-60, G-61, SY-8, CL-2.
func TestErrorRepliesHaveACodeAndNameTheirSubject(t *testing.T) {
	for _, tc := range []struct {
		reason  Reason
		pattern string
	}{
		{InvalidTimeout{"-1"}, `^ERR Invalid argument '-1' for SENTINEL FAILOVER 'TIMEOUT'$`},
		{InvalidSetValue{Option: "quorum", Value: "0"}, `^ERR Invalid argument '0' for SENTINEL SET 'quorum'$`},
		{UnknownSetOption{"x"}, `^ERR Unknown option or number of arguments for SENTINEL SET 'x'$`},
		{NotForClusters{"sync-replicas"}, `^ERR .*'sync-replicas'`},
		{SyncBlocked{Quoted("a:1 is loading")}, `^NOGOODSLAVE .*: a:1 is loading$`},
		{CannotCoordinate{ProbeRejected{"NOPERM"}}, `^ERR .* replied NOPERM$`},
		{StillReplica{"a:1"}, `^ERR a:1 `},
		{MembersFrozen{"a:1"}, `^ERR a:1 .*FORCE`},
		{LastMembers{"a:1", 1}, `^ERR .* 1 member replica, and a:1 `},
		{LastMembers{"a:1", 2}, `^ERR .* 2 member replicas, and a:1 `},
		{StillRunning{"abc"}, `^ERR Sentinel abc `},
		{NoMajority{Usable: 1, Voters: 3}, `^NOQUORUM 1 of 3 .*FORCE`},
	} {
		assert.Regexp(t, tc.pattern, tc.reason.String())
	}
}

// An operator who waits for as long as the reply says must not be refused again.
//
// Rule: CL-40.
func TestRetryTimeIsNeverTooShort(t *testing.T) {
	for wait, want := range map[time.Duration]string{
		time.Nanosecond: "in 1 s",
		time.Second - 1: "in 1 s",
		time.Second + 1: "in 2 s",
	} {
		assert.Contains(t, RecentlyDemoted{"a:1", wait}.String(), want)
	}
}

// Rule: G-83.
func TestSuggestedAckQuotesTheMaster(t *testing.T) {
	for master, want := range map[string]string{
		"cache":    "`SENTINEL ACK cache`",
		"my cache": "`SENTINEL ACK 'my cache'`",
	} {
		assert.Contains(t, FailoverLimit{master, 2, time.Hour}.String(), want)
	}
}

// Rule: E-18, E-49, O-32.
func TestReasonsToWaitPutEachValueInItsPlace(t *testing.T) {
	for _, tc := range []struct {
		reason  Reason
		pattern string
	}{
		{NoPeerList{Peer: "s:2"}, `^s:2 is not connected`},
		{UndiscoveredPeer{Peer: "s:2", Reported: "s:3"}, `^s:2 knows s:3,`},
		{Retrying{Left: 500 * time.Millisecond}, `up to 500 ms more`},
		{SeedIsReplica{Source: "b:1"}, `replica of b:1$`},
		{NeverReplied{Master: "a:1"}, `^master a:1 `},
	} {
		assert.Regexp(t, tc.pattern, tc.reason.String())
	}
}

// Rule: K-2.5.
func TestForceIsSuggestedOnlyWhereItHelps(t *testing.T) {
	for _, tc := range []struct {
		reason        Reason
		suggestsForce bool
	}{
		{RejectedTarget{ForceAccepts: true}, true},
		{RejectedTarget{}, false},
		{ReplacedAlready{}, false},
		{NoQuorum{ForLeases: true}, true},
		{NoQuorum{}, false},
	} {
		assert.Equal(t, tc.suggestsForce, strings.Contains(tc.reason.String(), "FORCE"), "%#v", tc.reason)
	}
}
