package census

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: E-18.
func TestTake(t *testing.T) {
	up := func(id string) peermsg.Listed { return peermsg.Listed{RunID: id} }
	down := func(id string) peermsg.Listed { return peermsg.Listed{RunID: id, IsDown: true} }
	peer := func(id string, list ...peermsg.Listed) Peer { return Peer{RunID: id, HasList: true, Listed: list} }
	for _, tc := range []struct {
		name    string
		peers   []Peer
		total   int
		whyOpen refusal.Reason
	}{
		{"no peer", nil, 1, refusal.NoPeers},
		{"too many peers", make([]Peer, peermsg.MaxListed), peermsg.MaxListed + 1, refusal.TooManyPeers},
		{"closed", []Peer{peer("b", up("c")), peer("c", up("b"))}, 3, nil},
		{"missing list", []Peer{peer("b"), {RunID: "0123456789"}}, 3, refusal.NoPeerList{Peer: "01234567"}},
		{"unknown and up", []Peer{peer("b", up("c"))}, 2, refusal.UndiscoveredPeer{Peer: "b", Reported: "c"}},
		{"unknown and down", []Peer{peer("b", down("c"))}, 3, nil},
		{"known minority", []Peer{peer("b", down("c"), down("d"))}, 4, refusal.TooFewKnown{Known: 2, Reported: 4}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			total, whyOpen := Take(tc.peers, 2)
			require.Equal(t, tc.total, total)
			require.Equal(t, tc.whyOpen, whyOpen)
		})
	}
}
