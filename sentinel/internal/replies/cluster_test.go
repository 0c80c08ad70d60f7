package replies

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
)

// Rule: CL-80.
func TestClusterTotalsCountOnlyTheEpochsOfNodesThatAreUp(t *testing.T) {
	for name, test := range map[string]struct {
		other ClusterNode
		epoch int64
		full  string
	}{
		"up":               {ClusterNode{CurrentEpoch: 9}, 9, "yes"},
		"dead":             {ClusterNode{Sight: cluster.Dead, CurrentEpoch: 9}, 3, "yes"},
		"partial coverage": {ClusterNode{Sight: cluster.Silent, MayServePartially: true}, 3, "no"},
	} {
		c := Cluster{Nodes: []ClusterNode{{CurrentEpoch: 3}, test.other}}
		fields := map[string]resp.Value{}
		for pair := range slices.Chunk(c.Reply().Elems, 2) {
			fields[pair[0].Str] = pair[1]
		}
		require.Equal(t, resp.Int(test.epoch), fields["current-epoch"], name)
		require.Equal(t, test.full, fields["full-coverage"].Str, name)
		require.Len(t, fields["nodes"].Elems, 2, name)
	}
}
