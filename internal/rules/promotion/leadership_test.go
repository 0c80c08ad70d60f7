package promotion

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Rule: E-34, E-42, E-60, E-64.
func TestLeadership(t *testing.T) {
	for _, tc := range []struct {
		name    string
		mandate Mandate
		want    Leadership
	}{
		{"fresh votes", Mandate{FreshVotes: 2, PossibleVotes: 2, HaveLocksEnded: true}, Held},
		{"stale votes", Mandate{FreshVotes: 1, PossibleVotes: 2}, Unproven},
		{"expired votes", Mandate{FreshVotes: 1, PossibleVotes: 2, HaveLocksEnded: true}, Expired},
		{"lost votes", Mandate{FreshVotes: 1, PossibleVotes: 1, HaveLocksEnded: true}, Superseded},
		{"forced", Mandate{IsForced: true}, Held},
		{"forced, then voted again", Mandate{IsForced: true, HasVotedAgain: true}, Superseded},
		{"stalled disk", Mandate{IsForced: true, HasVotedAgain: true, IsDiskStalled: true}, Unproven},
		{"newer configuration", Mandate{IsForced: true, IsDiskStalled: true, IsOutdated: true}, Superseded},
	} {
		tc.mandate.NeededVotes = 2
		assert.Equal(t, tc.want, tc.mandate.Check(), tc.name)
	}
}
