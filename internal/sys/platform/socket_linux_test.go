package platform

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// requireFlags checks that no script can inherit fd, and whether it blocks. It closes fd after the test.
func requireFlags(t *testing.T, fd int, blocks bool) {
	t.Helper()
	t.Cleanup(func() { require.NoError(t, unix.Close(fd)) })
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	require.NoError(t, err)
	require.NotZero(t, flags&unix.FD_CLOEXEC)
	flags, err = unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
	require.NoError(t, err)
	require.Equal(t, blocks, flags&unix.O_NONBLOCK == 0)
}

func TestSocketpairFlags(t *testing.T) {
	for blocks, create := range map[bool]func() ([2]int, error){true: Socketpair, false: NonblockingSocketpair} {
		pair, err := create()
		require.NoError(t, err)
		requireFlags(t, pair[0], blocks)
		requireFlags(t, pair[1], blocks)
	}
}

func TestAccept(t *testing.T) {
	newSocket := func() int {
		fd, err := Socket(unix.AF_UNIX, unix.SOCK_STREAM)
		require.NoError(t, err)
		requireFlags(t, fd, false)
		return fd
	}
	listener, client := newSocket(), newSocket()
	address := &unix.SockaddrUnix{Name: filepath.Join(t.TempDir(), "s")}
	require.NoError(t, unix.Bind(listener, address))
	require.NoError(t, unix.Listen(listener, 1))
	require.NoError(t, unix.Connect(client, address))
	accepted, err := Accept(listener)
	require.NoError(t, err)
	requireFlags(t, accepted, false)
	require.EqualValues(t, os.Getpid(), PeerPID(accepted))
	for _, fd := range []int{listener, client, accepted} {
		listens, err := IsListening(fd)
		require.NoError(t, err)
		require.Equal(t, fd == listener, listens)
	}
}

func TestListenUnixMode(t *testing.T) {
	previous := unix.Umask(0)
	defer unix.Umask(previous)
	for _, mode := range []fs.FileMode{0o600, 0o660} {
		path := filepath.Join(t.TempDir(), "s")
		listener, err := ListenUnix(path, mode)
		require.NoError(t, err)
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode().Perm())
		require.NoError(t, listener.Close())
	}
}
