package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// The longest zone-of match gives an instance's zone. Without a match, its INFO does.
//
// Rule: G-85, G-87.
func TestZones(t *testing.T) {
	r := withReplica(t)
	x := r.c.byName["mm"].replicas[0] // 10.0.0.2:7000
	x.info.Zone = "Z9"
	for _, tc := range []struct {
		zones []conf.Pair
		want  string
	}{
		{nil, "Z9"},
		{[]conf.Pair{{Key: "10.1.0.0/16", Value: "a"}}, "Z9"},
		{[]conf.Pair{{Key: "10.0.0.0/8", Value: "a"}, {Key: "10.0.0.0/24", Value: "b"}, {Key: "10.0.0.0/16", Value: "c"}}, "b"},
		{[]conf.Pair{{Key: "10.0.0.0/24", Value: "b"}, {Key: "10.0.0.2", Value: "c"}}, "c"},
	} {
		r.c.globalConf.Zones = tc.zones
		require.Equal(t, tc.want, r.c.zone(&x.instance))
	}
	require.Zero(t, r.c.decision(x.of).reportOf(x).Candidate.Zone, "nothing is preferred")
	require.Equal(t, "+OK", r.line("sentinel", "set", "mm", "gosentinel-prefer-zone", "a,C"))
	require.Equal(t, 1, r.c.decision(x.of).reportOf(x).Candidate.Zone)
	r.c.globalConf.Zones = nil
	require.Equal(t, 2, r.c.decision(x.of).reportOf(x).Candidate.Zone, "behind all that are preferred")
}
