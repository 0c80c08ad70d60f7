package replication

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: G-27.
func TestMissingBytes(t *testing.T) {
	at := PositionOf(&Info{ReplID: "a", MasterOffset: 100})
	for name, tc := range map[string]struct {
		replica Info
		want    int64
	}{
		"behind":                {Info{ReplID: "a", Offset: 60}, 40},
		"level":                 {Info{ReplID: "a", Offset: 100}, 0},
		"ahead":                 {Info{ReplID: "a", Offset: 150}, 0},
		"another stream":        {Info{ReplID: "b", Offset: 150}, 100},
		"branched off later":    {Info{ReplID: "b", ReplID2: "a", SecondOffset: 101, Offset: 150}, 0},
		"branched off earlier":  {Info{ReplID: "b", ReplID2: "a", SecondOffset: 71, Offset: 150}, 30},
		"in a full sync":        {Info{ReplID: "a", Offset: 100, Syncing: true}, 100},
		"loading its snapshot":  {Info{ReplID: "a", Offset: 100, Loading: true}, 100},
		"reports no stream yet": {Info{}, 100},
	} {
		require.Equal(t, tc.want, at.Missing(&tc.replica), name)
	}
	require.Positive(t, Position{}.Missing(&Info{}), "no replica has reached an unknown position")
	require.Positive(t, Position{ReplID: "a"}.Missing(&Info{ReplID: "b"}))
}
