package roster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: E-72.
func TestPeerIsForgottenOnlyIfTheExpectedOthersAgree(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(b, c, d *Peer)
		want   bool
	}{
		"replaced":                   {func(_, _, _ *Peer) {}, true},
		"another process has its IP": {func(b, c, _ *Peer) { b.Reaches, c.IsDisplaced = []string{"c"}, true }, true},
		"not down for long":          {func(_, c, _ *Peer) { c.DeadFor = 59 * time.Second }, false},
		"no replacement":             {func(_, _, d *Peer) { d.IsHealthy = false }, false},
		"old or denied list":         {func(b, _, _ *Peer) { b.HasCurrentList = false }, false},
		"b reaches c":                {func(b, _, _ *Peer) { b.Reaches = []string{"c"} }, false},
	} {
		// This is the view of a, after d has replaced c.
		g := Group{Expected: 3, ForgetAfter: time.Minute, Peers: []Peer{
			{ID: "b", IsHealthy: true, HasCurrentList: true}, {ID: "c", DeadFor: time.Hour}, {ID: "d", IsHealthy: true, HasCurrentList: true},
		}}
		tc.change(&g.Peers[0], &g.Peers[1], &g.Peers[2])
		require.Equal(t, tc.want, g.MayForget(g.Peers[1]), name)
	}
}
