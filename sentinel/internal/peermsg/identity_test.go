package peermsg

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// Rule: E-6.
func TestRepliesToMYID(t *testing.T) {
	peer, other, own := strings.Repeat("a", 40), strings.Repeat("b", 40), strings.Repeat("c", 40)
	for _, tc := range []struct {
		reply            resp.Value
		want             Proof
		runID, responder string
	}{
		{resp.Str(peer), ProofConfirmed, peer, ""},
		{resp.Err("NOPERM x"), ProofUnavailable, "", ""},
		{resp.Err("ERR unknown command 'SENTINEL'"), ProofRefuted, "", "a process that is not a Sentinel"},
		{resp.Str(other), ProofRefuted, other, "Sentinel " + other},
		{resp.Status(own), ProofRefuted, own, "this Sentinel itself"},
	} {
		require.Equal(t, tc.want, ClassifyIdentity(peer, tc.reply), tc.reply.Str)
		require.Equal(t, tc.runID, RunIDInReply(tc.reply))
		if tc.want == ProofRefuted {
			require.Equal(t, "p has no vote: "+tc.responder+" replies at its address", RefutationWarning("p", own, tc.reply))
		}
	}
}
