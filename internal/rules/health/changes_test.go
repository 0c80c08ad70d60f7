package health

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestRejectionsAreCurrentOnlyWithTheSameReplicas(t *testing.T) {
	var r Rejections
	for k, step := range []struct {
		count, good int
		want        bool
	}{{0, 2, false}, {5, 1, false}, {9, 1, true}, {12, 2, false}, {12, 2, false}} {
		r.Observe(fmt.Sprintf("# Replication\r\nmin_slaves_good_slaves:%d\r\nerrorstat_NOREPLICAS:count=%d\r\n", step.good, step.count))
		require.Equal(t, step.want, r.AreCurrent, k)
	}
}
