package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Rule: D-12.
func TestSeedClaims(t *testing.T) {
	for _, tc := range []struct {
		senders string // one hello each, at the times 0, 1, 2 and so on
		since   time.Duration
		want    int
	}{
		{"", -1, 0},
		{"aa", -1, 1},
		{"abb", -1, 2},
		{"abb", 0, 1},
		{"abc", 0, 2},
	} {
		var claims SeedClaims
		for at, sender := range tc.senders {
			claims.Record(string(sender), time.Duration(at))
		}
		assert.Equal(t, tc.want, claims.CountSince(tc.since), tc)
	}
}
