package peermsg

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: E-6.
func TestNewestUnprovenConnectionHasTheVote(t *testing.T) {
	unproven := func(conn uint64, processID string) Identity {
		return Identity{Proof: ProofUnavailable, conn: conn, ProcessID: processID}
	}
	for _, tc := range []struct {
		name                string
		id, other           Identity
		isSameAddress, want bool
	}{
		{"one address", unproven(2, ""), unproven(1, ""), true, true},
		{"one run_id", unproven(2, "a"), unproven(1, "a"), false, true},
		{"two processes", unproven(2, "a"), unproven(1, "b"), false, false},
		{"no INFO", unproven(2, ""), unproven(1, ""), false, false},
		{"the same connection", unproven(1, ""), unproven(1, ""), true, false},
		{"a proven peer", unproven(2, ""), Identity{Proof: ProofConfirmed, conn: 1}, true, false},
	} {
		require.Equal(t, tc.want, tc.id.Supersedes(&tc.other, tc.isSameAddress), tc.name)
	}
}

// Rule: E-6, W-32.
func TestChangesOfIdentityAreLogged(t *testing.T) {
	own, other := strings.Repeat("a", 40), strings.Repeat("b", 40)
	warning := "p has no vote: Sentinel " + other + " replies at its address"
	var id Identity
	for k, tc := range []struct {
		at          time.Duration
		reply, want string
	}{
		{0, own, ""},
		{0, other, warning},
		{time.Minute - 1, other, ""},
		{time.Minute, other, warning},
		{time.Minute, own, "p replies with its own run ID again, so its vote counts"},
		{time.Minute, own, ""},
		{time.Minute, other, warning},
	} {
		previous := id.RecordReply(own, 1, resp.Str(tc.reply))
		_, line := id.NoteChange(tc.at, previous, "p", "me", resp.Str(tc.reply))
		require.Equal(t, tc.want, line, "step %d", k)
		require.Equal(t, tc.reply, id.RepliedID)
	}
}
