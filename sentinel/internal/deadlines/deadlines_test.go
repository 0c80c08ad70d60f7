package deadlines

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

func TestOrder(t *testing.T) {
	const removed = -1
	for _, tc := range []struct {
		name string
		node int
		due  time.Duration
		want []int
	}{
		{"unchanged", 0, 10, []int{0, 2, 6, 3, 4, 1, 5}},
		{"earlier", 5, 1, []int{5, 0, 2, 6, 3, 4, 1}},
		{"later", 0, 99, []int{2, 6, 3, 4, 1, 5, 0}},
		{"root removed", 0, removed, []int{2, 6, 3, 4, 1, 5}},
		{"inner node removed", 3, removed, []int{0, 2, 6, 4, 1, 5}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var h Heap[int]
			var positions [7]Position
			for node, due := range []time.Duration{10, 60, 20, 40, 50, 70, 30} {
				h.Set(node, &positions[node], due)
			}
			if tc.due == removed {
				h.Remove(&positions[tc.node])
				h.Remove(&positions[tc.node])
			} else {
				h.Set(tc.node, &positions[tc.node], tc.due)
			}
			var got []int
			for h.Len() > 0 {
				got = append(got, h.Pop())
			}
			require.Equal(t, tc.want, got)
			require.Equal(t, quorum.DistantFuture, h.Next())
			require.Zero(t, positions)
		})
	}
}
