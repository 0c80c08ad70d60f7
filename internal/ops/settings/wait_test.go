package settings

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
)

// Rule: O-111.
func TestLimitedWaitNeedsForceWhereNoWriteMayBeLost(t *testing.T) {
	for _, tc := range []struct {
		replicas, wait, line string
		isCluster, isRefused bool
	}{
		{"0", "default", "wait-for-best-copy 5m", false, false},
		{"1", "default", "wait-for-best-copy 5m", false, true},
		{"1", "default", "wait-for-best-copy 0", false, true},
		{"", "default", "wait-for-best-copy 5m", true, true},
		{"1", "default", "wait-for-best-copy forever", false, false},
		{"0", "300000", "sync-replicas 1", false, true},
		{"0", "300000", "sync-replicas 1 wait-for-best-copy default", false, false},
		{"1", "default", "sync-replicas 0 wait-for-best-copy 5m", false, false},
		{"1", "300000", "down-after 5s", false, false},
	} {
		c, err := parse(tc.line)
		require.NoError(t, err)
		m := &memberSettings{Member: &admin.Member{}, values: map[settingKey]settingValue{
			{"m", conf.SyncReplicasOption}: {value: tc.replicas, settable: true},
			{"m", waitOption}:              {value: tc.wait, settable: true},
		}}
		if tc.isCluster {
			m.Clusters = []string{"m"}
		}
		o := change{Change: c}
		require.Equal(t, tc.isRefused, o.validate(m) != nil, "%+v", tc)
		o.Force = true
		require.NoError(t, o.validate(m))
	}
}
