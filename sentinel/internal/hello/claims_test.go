package hello

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestClaimsNeedTwoSentinels(t *testing.T) {
	// Each letter is a hello of one Sentinel, at the times 1, 2, 3 and so on.
	for senders, want := range map[string]time.Duration{"": 0, "aaa": 0, "ab": 1, "abbb": 1, "abc": 2, "abcaa": 3, "abcdefghij": 9} {
		var claims Claims
		for k, sender := range senders {
			claims.Add(string(sender), time.Duration(k+1))
		}
		at, ok := claims.ConfirmedAt()
		require.Equal(t, want, at, "%s", senders)
		require.Equal(t, want != 0, ok, "%s", senders)
		require.True(t, len(claims) <= maxClaims)
	}
}
