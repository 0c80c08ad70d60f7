package forwarding

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/refusal"
)

// Rule: G-61.
func TestPeerRemoval(t *testing.T) {
	running, minority := refusal.StillRunning{RunID: "id"}, refusal.NoMajority{Usable: 2, Voters: 4}
	for name, tc := range map[string]struct {
		change func(*PeerRemoval)
		want   refusal.Reason
	}{
		"gone":                       {func(*PeerRemoval) {}, nil},
		"replies":                    {func(r *PeerRemoval) { r.IsDown, r.IsForced = false, true }, running},
		"sends hellos":               {func(r *PeerRemoval) { r.SilentFor-- }, running},
		"failover":                   {func(r *PeerRemoval) { r.IsFailingOver, r.IsForced = true, true }, refusal.InProgress},
		"minority":                   {func(r *PeerRemoval) { r.Voters = 4 }, minority},
		"forced in a minority":       {func(r *PeerRemoval) { r.Voters, r.IsForced = 4, true }, nil},
		"all expected are usable":    {func(r *PeerRemoval) { r.Voters, r.Expected = 4, 2 }, nil},
		"an expected one is missing": {func(r *PeerRemoval) { r.Voters, r.Expected = 4, 3 }, minority},
	} {
		r := PeerRemoval{RunID: "id", IsDown: true, SilentFor: 30 * time.Second, Usable: 2, Voters: 3}
		tc.change(&r)
		require.Equal(t, tc.want, r.Refusal(), name)
	}
}
