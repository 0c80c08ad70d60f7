package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: CL-46.
func TestReplacementWasCopied(t *testing.T) {
	known := replication.Process{RunID: "run", ReplID: "own", Keys: 1}
	for name, test := range map[string]struct {
		owner   replication.Process
		replica replication.Info
		want    bool
	}{
		"the owner's ID":          {known, replication.Info{ReplID: "own"}, false},
		"another ID":              {known, replication.Info{ReplID: "third"}, true},
		"never linked":            {known, replication.Info{ReplID: "third", LinkDown: -1}, false},
		"nothing to lose":         {replication.Process{RunID: "run", ReplID: "own"}, replication.Info{ReplID: "other", Empty: true}, false},
		"unknown owner, other ID": {replication.Process{}, replication.Info{ReplID: "other"}, true},
		"unknown owner, third ID": {replication.Process{}, replication.Info{ReplID: "third"}, false},
	} {
		require.Equal(t, test.want, Replacement{Owner: test.owner, OtherReplID: "other"}.WasCopiedBy(&test.replica), name)
	}
}
