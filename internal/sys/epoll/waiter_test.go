package epoll

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
)

func pair(t *testing.T) (a, b int) {
	fds, err := platform.NonblockingSocketpair()
	require.NoError(t, err)
	t.Cleanup(func() {
		unix.Close(fds[0])
		unix.Close(fds[1])
	})
	return fds[0], fds[1]
}

func TestReadAndWriteDoNotWait(t *testing.T) {
	a, b := pair(t)
	var buf [8]byte
	_, errno := Read(uintptr(a), buf[:])
	require.Equal(t, unix.EAGAIN, errno)
	n, errno := Write(uintptr(b), []byte("abc"))
	require.Equal(t, 3, n)
	require.Zero(t, errno)
	n, errno = Read(uintptr(a), buf[:])
	require.Equal(t, "abc", string(buf[:n]))
	require.Zero(t, errno)
	big := make([]byte, 1<<20)
	for errno = 0; errno == 0; {
		_, errno = Write(uintptr(b), big)
	}
	require.Equal(t, unix.EAGAIN, errno)
	require.NoError(t, unix.Shutdown(b, unix.SHUT_WR))
	for n = 1; n > 0; {
		n, errno = Read(uintptr(a), big)
	}
	require.Zero(t, errno, "the end")
}

const testTag uint64 = 0xfedcba9876543210

// watching returns a Waiter that has already reported fd as writable.
func watching(t *testing.T, fd int) *Waiter {
	w := new(Waiter)
	t.Cleanup(w.Close)
	require.NoError(t, w.Open(true))
	require.NoError(t, w.Add(fd, testTag))
	requireEvent(t, w, Writable)
	return w
}

func pending(w *Waiter) []Event { return w.Wait(time.Time{}, true) }

func requireEvent(t *testing.T, w *Waiter, condition uint32) {
	t.Helper()
	events := pending(w)
	require.Len(t, events, 1)
	require.Equal(t, testTag, Tag(&events[0]))
	require.NotZero(t, events[0].Events&condition)
	require.Empty(t, pending(w), "a condition is reported once")
}

func TestWaiterReportsInputAfterEachRead(t *testing.T) {
	local, remote := pair(t)
	w := watching(t, local)
	for range 2 {
		_, errno := Write(uintptr(remote), []byte("x"))
		require.Zero(t, errno)
		requireEvent(t, w, Readable)
		_, errno = Read(uintptr(local), make([]byte, 8))
		require.Zero(t, errno)
	}
}

func TestWaiterReportsRoomAfterAFullBuffer(t *testing.T) {
	local, remote := pair(t)
	w := watching(t, local)
	data := make([]byte, 1<<20)
	for errno := unix.Errno(0); errno == 0; {
		_, errno = Write(uintptr(local), data)
	}
	require.Empty(t, pending(w))
	for errno := unix.Errno(0); errno == 0; {
		_, errno = Read(uintptr(remote), data)
	}
	requireEvent(t, w, Writable)
}

func TestWaiterForgetsAClosedSocket(t *testing.T) {
	fds, err := platform.NonblockingSocketpair()
	require.NoError(t, err)
	defer unix.Close(fds[1])
	w := watching(t, fds[0])
	CloseSocket(fds[0])
	require.Empty(t, pending(w))
}

func TestWakeIsNeverLost(t *testing.T) {
	local, _ := pair(t)
	w := watching(t, local)
	deadline := time.Now().Add(time.Hour) // a lost Wake makes the test time out
	w.Wake()
	w.Wait(deadline, false)
	for range 100 {
		var waker sync.WaitGroup
		waker.Go(w.Wake)
		w.Wait(deadline, false)
		waker.Wait()
	}
}

// Rule: P-45.
func TestWaiterReportsHalfCloseBehindUnreadInput(t *testing.T) {
	if runtime.GOOS == "darwin" {
		t.Skip("macOS has no POLLRDHUP")
	}
	local, remote := pair(t)
	w := watching(t, local)
	_, errno := Write(uintptr(remote), []byte("x"))
	require.Zero(t, errno)
	requireEvent(t, w, Readable)
	require.NoError(t, unix.Shutdown(remote, unix.SHUT_WR))
	requireEvent(t, w, PeerClosed)
}
