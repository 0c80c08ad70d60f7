package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// A node of the first of two shards has reported the ID "x".
//
// Rule: CL-43.
func TestReplIDMayBeForeign(t *testing.T) {
	for name, tc := range map[string]struct {
		second  replication.Info
		foreign bool
	}{
		"the other shard has its own": {replication.Info{ReplID: "y"}, false},
		"it has the same":             {replication.Info{ReplID: "x"}, true},
		"it had the same":             {replication.Info{ReplID: "y", ReplID2: "x"}, true},
		"it has reported none":        {replication.Info{ReplID2: replication.NoReplID}, true},
	} {
		ids := NewReplIDs[string](2)
		ids.Add("second", &tc.second)
		ids.Add("first", &replication.Info{ReplID: "x"})
		require.Equal(t, tc.foreign, ids.MayBeForeign("x", "first"), name)
		require.False(t, ids.MayBeForeign("unseen", "first"), name)
	}
}
