//go:build !poll

package epoll

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWaiterBlocksItsThreadOnlyWhileItIsBusy(t *testing.T) {
	a, b := pair(t)
	w := watching(t, a)
	// sample completes a sample whose waits seem to have taken the given time.
	sample := func(took time.Duration) {
		w.sampledAt = time.Now().Add(-took)
		for range rateSample {
			time.AfterFunc(100*time.Microsecond, func() { Write(uintptr(b), []byte{1}) })
			events := w.Wait(time.Now().Add(time.Minute), false)
			require.Len(t, events, 1)
			require.Equal(t, testTag, Tag(&events[0]))
			Read(uintptr(a), make([]byte, 8))
		}
	}
	require.True(t, w.isWatched)
	sample(-time.Hour)
	require.False(t, w.isWatched)
	sample(time.Hour)
	require.True(t, w.isWatched)
}
