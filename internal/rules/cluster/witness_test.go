package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A master went down at 10. Node a has reported cluster_state:fail at 11.
//
// Rule: CL-31.
func TestStateReplies(t *testing.T) {
	for name, tc := range map[string]struct {
		repliedAt, now                  time.Duration // of node b, which reports cluster_state:ok
		isResponsive, complete, witness bool
	}{
		"both have replied":    {12, 20, true, true, true},
		"b has not replied":    {10, 20, true, false, false},
		"b is not expected to": {10, 20, false, true, false},
		"the wait is over":     {10, 10 + time.Second, true, true, false},
	} {
		r := NewStateReplies()
		require.False(t, r.AreComplete(10, tc.now), name)
		r.Add(addrOf("b"), &Member{State: Info{OK: true}, StateAt: tc.repliedAt}, tc.isResponsive)
		r.Add(addrOf("a"), &Member{StateAt: 11}, true)
		require.Equal(t, tc.complete, r.AreComplete(10, tc.now), name)
		require.Equal(t, tc.witness, r.HasWitness(10), name)
		require.Equal(t, addrOf("b"), r.Witness, name)
	}
}
