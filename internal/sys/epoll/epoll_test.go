//go:build linux && !poll

package epoll

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestEventsCarryTheirTagOnceForEachChange(t *testing.T) {
	for _, ownThread := range []bool{false, true} {
		eventsCarryTheirTag(t, ownThread)
	}
}

func eventsCarryTheirTag(t *testing.T, ownThread bool) {
	t.Helper()
	p, err := Open(4, ownThread)
	require.NoError(t, err)
	t.Cleanup(func() { p.Close() })
	a, b := pair(t)
	const tag = 0xfedcba9876543210
	require.NoError(t, p.Add(a, unix.EPOLLIN, tag))
	require.Empty(t, p.Take())
	for range 2 {
		_, errno := Write(uintptr(b), []byte("x"))
		require.Zero(t, errno)
		events, err := p.Wait()
		require.NoError(t, err)
		require.Len(t, events, 1)
		require.EqualValues(t, uint64(tag), Tag(&events[0]))
		require.NotZero(t, events[0].Events&unix.EPOLLIN)
		require.Empty(t, p.Take(), "what is still unread is no change")
	}
	require.Error(t, p.Add(-1, unix.EPOLLIN, 0))
}

func TestCloseEndsAWait(t *testing.T) {
	p, err := Open(4, false)
	require.NoError(t, err)
	ended := make(chan error)
	go func() {
		_, err := p.Wait()
		ended <- err
	}()
	require.NoError(t, p.Close())
	require.Error(t, <-ended)
	require.Error(t, p.Add(0, unix.EPOLLIN, 0))
}
