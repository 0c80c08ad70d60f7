package pipeline

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRemovalKeepsTheOrder(t *testing.T) {
	var q Queue[string]
	for _, command := range []string{"a", "b", "c", "d"} {
		q.Push(command)
	}
	for _, tc := range []struct {
		index   int
		removed string
		rest    []string
	}{
		{2, "c", []string{"a", "b", "d"}},
		{0, "a", []string{"b", "d"}},
		{1, "d", []string{"b"}},
	} {
		require.Equal(t, tc.removed, q.Remove(tc.index))
		require.Equal(t, tc.rest, q.All())
	}
	q.Clear()
	require.Zero(t, q.Len())
}

func TestQueueThatNeverEmptiesDoesNotGrow(t *testing.T) {
	var q Queue[int]
	q.Push(0)
	for k := range 1000 {
		q.Push(k + 1)
		require.Equal(t, k, q.Remove(0))
	}
	require.LessOrEqual(t, cap(q.list), 8)
}
