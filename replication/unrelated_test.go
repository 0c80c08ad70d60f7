package replication

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnrelatedHistories(t *testing.T) {
	own := Info{ReplID: "b", ReplID2: "a"}
	for _, tc := range []struct {
		id, formerID string
		want         bool
	}{
		{"", "", false},
		{"b", "", false},
		{"a", "", false},
		{"c", "b", false},
		{"c", "a", true},
	} {
		other := Info{ReplID: tc.id, ReplID2: tc.formerID}
		require.Equal(t, tc.want, own.IsUnrelatedTo(&other), "%+v", tc)
		require.Equal(t, tc.want, other.IsUnrelatedTo(&own), "%+v", tc)
	}
}
